package leasehold

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"
)

// rareEvening is already the next day in UTC.
var rareEvening = Cron("CRON_TZ=America/New_York 0 30 23 1 7 ? 2020,2999")

func describeRun(run *Run) string {
	return fmt.Sprint(run.ScheduledAt().Format(time.RFC3339), " #", run.Attempt())
}

func TestARetriedJobKeepsItsScheduledTime(t *testing.T) {
	t.Parallel()
	c, broken := open(t, "memory:"), errors.New("broken")
	var runs []string
	call := func(outcome error) (bool, error) {
		return c.RunJob(background, "report", rareEvening, func(ctx context.Context, _ uint64) error {
			return c.WithLock(ctx, "inner", func(ctx context.Context, _ uint64) error {
				runs = append(runs, describeRun(CurrentRun(ctx)))
				return outcome
			}, long)
		}, long)
	}
	want(t, errOf(c.RetryJob(background, "report", "")), ErrInvalid)
	want(t, errOf(call(broken)), broken)
	want(t, errOf(call(nil)), ErrJobFailed)
	if !check(c.RetryJob(background, "report", "fixed")).IsAllowed || !check(call(nil)) {
		t.Error("the retry did not run")
	}
	if retry := check(c.RetryJob(background, "report", "")); retry.IsAllowed {
		t.Errorf("a success was retried: %s", retry.Detail)
	}
	if !slices.Equal(runs, []string{"2020-07-01T23:30:00-04:00 #1", "2020-07-01T23:30:00-04:00 #2"}) {
		t.Errorf("got %q", runs)
	}
	if CurrentRun(acquire(t, c, "plain").Context()) != nil {
		t.Error("a plain lock is a run")
	}
}

func TestAVersionIsPausedResumedAndRetried(t *testing.T) {
	t.Parallel()
	c := open(t, "memory:")
	begin := func(version string) (*Run, error) { return c.BeginJob(background, "schema", Version(version), long) }
	first := check(begin("v1"))
	if !first.ScheduledAt().IsZero() || first.Attempt() != 1 {
		t.Errorf("got %s", describeRun(first))
	}
	want(t, first.Fail(1), nil)
	until := time.Now().Add(time.Hour).Truncate(time.Second)
	if pause := check(c.PauseJob(background, "schema", "audit", Until(until))); pause.Reason != "audit" || !pause.Until.Equal(until) {
		t.Errorf("got %+v", pause)
	}
	want(t, errOf(c.PauseJob(background, "schema", "audit", Until(until), For(time.Hour))), ErrInvalid)
	want(t, errOf(begin("v2")), ErrJobMissed)
	if !check(c.ResumeJob(background, "schema")) || check(c.ResumeJob(background, "schema")) {
		t.Error("only the first call lifts the pause")
	}
	want(t, check(begin("v2")).Succeed(), nil)
	if !check(c.RetryJob(background, "schema", "", Version("v1"))).IsAllowed {
		t.Error("an earlier version was not retried")
	}
	want(t, check(begin("v1")).Succeed(), nil)
}

func TestAGocronTaskGetsItsRun(t *testing.T) {
	t.Parallel()
	locker := Locker[Unlocker](open(t, "memory:"), rareEvening, long)
	lock := check(locker.Lock(background, "report"))
	if got := describeRun(locker.Run("report")); got != "2020-07-01T23:30:00-04:00 #1" {
		t.Errorf("got %s", got)
	}
	want(t, lock.Unlock(background), nil)
	if locker.Run("report") != nil {
		t.Error("the run outlived its task")
	}
}
