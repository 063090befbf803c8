package leasehold

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"
)

var errWork = errors.New("the work failed")

func TestGoroutinesExcludeEachOther(t *testing.T) {
	t.Parallel()
	c, last := open(t, redisURL), uint64(0)
	var inside sync.Mutex
	var results []<-chan error
	for i := 0; i < 50; i++ {
		results = append(results, later(func() error {
			return c.WithLock(background, t.Name(), func(_ context.Context, fence uint64) error {
				if !inside.TryLock() || fence <= last {
					return errWork
				}
				defer inside.Unlock()
				last = fence
				time.Sleep(time.Millisecond)
				return nil
			}, long)
		}))
	}
	for _, result := range results {
		want(t, receive(t, result), nil)
	}
}

func TestReadersSemaphoresAndSeveralKeys(t *testing.T) {
	t.Parallel()
	c := open(t, "memory:")
	reader := acquire(t, c, "read", Shared())
	want(t, c.WithLock(reader.Context(), "read", nothing, Shared()), nil)
	want(t, c.WithLock(reader.Context(), "read", nothing), ErrNested)
	want(t, errOf(c.TryAcquire(background, "read")), ErrNotAcquired)

	acquire(t, c, "pool", Slots(3), Units(2))
	want(t, errOf(c.TryAcquire(background, "pool", Slots(4))), ErrDisagrees)
	acquire(t, c, "pool", Slots(3))
	want(t, errOf(c.TryAcquire(background, "pool", Slots(3))), ErrNotAcquired)

	want(t, errOf(c.AcquireAll(background, []string{"a", "read"}, Wait(0))), ErrNotAcquired)
	want(t, acquire(t, c, "b").Release(), nil)
	want(t, c.WithLocks(background, []string{"b", "a"}, func(ctx context.Context, fences map[string]uint64) error {
		for _, key := range []string{"a", "b"} {
			if fences[key] != status(c, key).Holders[0].Fence {
				t.Errorf("got the tokens %v", fences)
			}
		}
		check(c.Break(ctx, "a", ""))
		receive(t, ctx.Done())
		return nil
	}, TTL(9*time.Second)), ErrLost)
	acquire(t, c, "b")
}

func TestAReleaseIsNoLossAndMayBeRepeated(t *testing.T) {
	t.Parallel()
	c := open(t, "memory:")
	h := acquire(t, c, "k", long) // the context of this call has ended
	want(t, h.Context().Err(), nil)
	want(t, h.Release(), nil)
	if cause := context.Cause(h.Context()); cause != context.Canceled {
		t.Fatalf("the cause is %v", cause)
	}
	next := acquire(t, c, "k", long)
	want(t, h.Release(), nil)
	want(t, errOf(c.TryAcquire(background, "k")), ErrNotAcquired)
	check(c.Break(background, "k", ""))
	want(t, next.Release(), ErrLost)
}

func TestAPanicReleasesALockAndFailsAJob(t *testing.T) {
	t.Parallel()
	c := open(t, "memory:")
	panics := func(context.Context, uint64) error { panic(errWork) }
	recovered := func(call func()) (err error) {
		defer func() { err, _ = recover().(error) }()
		call()
		return nil
	}
	want(t, recovered(func() { c.WithLock(background, "lock", panics, long) }), errWork)
	want(t, errOf(c.TryAcquire(background, "lock")), nil)
	want(t, recovered(func() { c.RunJob(background, "job", Version("1"), panics, long) }), errWork)
	want(t, errOf(c.RunJob(background, "job", Version("1"), nothing)), ErrJobFailed)
}

func TestAJobIsRepeatedAfterAShutdownOrAFailure(t *testing.T) {
	t.Parallel()
	c := open(t, "memory:")
	ctx, shutDown := context.WithCancel(background)
	want(t, errOf(c.RunJob(ctx, "k", Version("1"), func(ctx context.Context, _ uint64) error {
		shutDown()
		return ctx.Err()
	})), context.Canceled)
	if _, err := c.RunJob(background, "k", Version("1"), func(context.Context, uint64) error { return errWork }); err != errWork {
		t.Fatalf("got %v", err)
	}
	want(t, errOf(c.RunJob(background, "k", Version("1"), nothing)), ErrJobFailed)
	for _, wanted := range []bool{true, false} {
		if check(c.RunJob(background, "k", Version("1"), nothing, Retries(1))) != wanted {
			t.Fatalf("want %v", wanted)
		}
	}
}

// A shutdown may give a run back just before its work reports the success.
func TestARunThatHasEndedRecordsNoOtherResult(t *testing.T) {
	t.Parallel()
	c := open(t, "memory:")
	begin := func(key string) *Run { return check(c.BeginJob(background, key, Version("1"), long)) }
	givenBack, failed, done := begin("given back"), begin("failed"), begin("done")
	want(t, errors.Join(givenBack.Release(), failed.Fail(1), done.Succeed()), nil)
	for _, err := range []error{givenBack.Succeed(), givenBack.Fail(1), failed.Succeed(), done.Fail(1)} {
		want(t, err, ErrLost)
	}
	want(t, errors.Join(done.Succeed(), done.Release()), nil)
}

func TestALeaderResignsAfterItsWorkHasReturned(t *testing.T) {
	t.Parallel()
	c, other := open(t, redisURL), open(t, redisURL)
	ctx, cancel := context.WithCancel(background)
	want(t, c.Lead(ctx, t.Name(), "one", func(context.Context, uint64) error {
		cancel()
		return errOf(other.Campaign(background, t.Name(), "two", Wait(100*time.Millisecond)))
	}, long), ErrNotAcquired)
	want(t, errOf(other.Campaign(background, t.Name(), "two", Wait(0))), nil)
}

func TestMaxHoldEndsWorkThatHangs(t *testing.T) {
	t.Parallel()
	want(t, open(t, "memory:").WithLock(background, "k", func(ctx context.Context, _ uint64) error {
		receive(t, ctx.Done())
		return nil
	}, MaxHold(5*time.Second)), ErrLost)
}

func TestALockerSkipsABusyOrDoneJob(t *testing.T) {
	t.Parallel()
	c := open(t, "memory:")
	ended, cancel := context.WithCancel(background)
	cancel()
	for key, second := range map[string]error{"plain": nil, "scheduled": ErrSkipped} {
		locker := Locker[Unlocker](c, long)
		if key == "scheduled" {
			locker = Locker[Unlocker](c, long, Cron("0 0 0 1 1 ? 2020,2999"))
		}
		lock := check(locker.Lock(background, key))
		if busy, err := locker.Lock(background, key); err == nil || busy != nil {
			t.Fatalf("%s: a busy job is not skipped", key)
		}
		want(t, lock.Unlock(ended), nil)
		want(t, errOf(locker.Lock(background, key)), second)
	}
}

func TestBadInputIsRefusedAndEndsNoHold(t *testing.T) {
	t.Parallel()
	c := open(t, "memory:")
	h := acquire(t, c, "held", long)
	for i, err := range []error{
		errOf(Open(background, "")),
		errOf(Config{History: true}.Open(background)),
		errOf(c.Acquire(background, "")),
		errOf(c.Acquire(background, "\xff")),
		errOf(c.Acquire(background, strings.Repeat("k", 2<<20))),
		errOf(c.Acquire(background, "k", Retries(1))),
		errOf(c.Acquire(background, "k", Option{})),
		errOf(c.Acquire(background, "k", TTL(-time.Second))),
		errOf(c.Acquire(background, "k", Slots(-1))),
		errOf(c.AcquireAll(background, nil)),
		errOf(c.AcquireAll(background, []string{})),
		errOf(c.AcquireAll(background, []string{"k", "k"})),
		errOf(c.AcquireAll(background, []string{"k", "\xfe"})),
		errOf(c.RunJob(background, "k", Retries(1), nothing)),
		errOf(h.Detach(background)),
	} {
		if !errors.Is(err, ErrInvalid) {
			t.Errorf("call %d: got %v", i, err)
		}
	}
	want(t, errOf(Open(background, "gopher://"+redisAddr)), errors.ErrUnsupported)
	want(t, h.Release(), nil)
}

func TestADurationWithoutAUnitMentionsNanoseconds(t *testing.T) {
	t.Parallel()
	c := open(t, "memory:")
	errs := []error{
		errOf(Config{Store: "memory:", ResponseTimeout: 5}.Open(background)),
		errOf(Config{Store: "memory:", Linger: 500}.Open(background)),
		errOf(c.Freeze(background, "k", "a test", For(3600))),
		errOf(Idempotent(background, c, "k", returning(1), Keep(604800))),
		c.OwnPartitions(background, "k", Numbered(1), nil, TTL(30)),
	}
	for _, option := range []Option{TTL(30), TTL(30000), Wait(10), Wait(60000), Wait(-1), MaxHold(60)} {
		errs = append(errs, errOf(c.Acquire(background, "k", option)))
	}
	for _, option := range []Option{Every(60), AtLeast(60), NoLaterThan(60), AlarmAfter(60), TooLongAfter(60)} {
		errs = append(errs, errOf(c.RunJob(background, "k", Every(time.Hour), nothing, option)))
	}
	for i, err := range errs {
		if !errors.Is(err, ErrInvalid) || !strings.Contains(err.Error(), "nanoseconds") {
			t.Errorf("call %d: got %v", i, err)
		}
	}
	for _, wait := range []time.Duration{0, -time.Second, 500 * time.Microsecond, time.Second / 3} {
		want(t, c.WithLock(background, "k", nothing, Wait(wait), long), nil)
	}
}

func TestAMigrationIsRepeatedAsOftenAsAllowed(t *testing.T) {
	t.Parallel()
	c, runs := open(t, "memory:"), 0
	failsOnce := func(context.Context, uint64) error {
		if runs++; runs == 1 {
			return errWork
		}
		return nil
	}
	want(t, c.Migrate(background, "k", "1", failsOnce, Retries(1)), nil)
	want(t, c.Migrate(background, "k", "2", func(context.Context, uint64) error { return errWork }, Retries(1)), errWork)
	want(t, c.Migrate(background, "k", "2", nothing, Retries(1)), ErrJobFailed)
}

// The job took the hold of its own task for the run of another instance, and never ran.
func TestAJobInsideATaskOfGocronIsNested(t *testing.T) {
	t.Parallel()
	c := open(t, "memory:")
	locker := Locker[Unlocker](c)
	task := check(locker.Lock(background, "k"))
	want(t, errOf(c.RunJob(background, "k", Version("1"), nothing)), ErrNested)
	want(t, errOf(locker.Lock(background, "k")), ErrNotAcquired)
	want(t, task.Unlock(background), nil)
	want(t, errOf(c.RunJob(background, "k", Version("1"), nothing)), nil)
}

func TestAHoldIsLostWhenItsOwnBreakReturns(t *testing.T) {
	t.Parallel()
	c := open(t, "memory:")
	for i := 0; i < 300; i++ {
		h := acquire(t, c, fmt.Sprint(i), long)
		check(c.Break(background, h.Key(), "a test"))
		want(t, context.Cause(h.Context()), ErrLost)
		want(t, h.Err(), ErrLost)
		want(t, h.Release(), ErrLost)
	}
}
