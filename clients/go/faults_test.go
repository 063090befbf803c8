//go:build linux

package leasehold

// Faults of the real child, and of the program around the client.

import (
	"context"
	"errors"
	"fmt"
	"os"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"
)

func TestAStoppedChildCausesALossInTime(t *testing.T) {
	t.Parallel()
	c := open(t, redisURL)
	h := acquire(t, c, t.Name(), TTL(3*time.Second))
	child := childOf(c)
	stop(t, child)
	acquire(t, open(t, redisURL), t.Name())
	want(t, h.Err(), ErrLost)
	child.Signal(syscall.SIGCONT)
	want(t, h.Release(), ErrLost)
}

func TestAStatusNamesAQuarantine(t *testing.T) {
	t.Parallel()
	c := open(t, "redis://"+redisAddr+"/9?quarantine=1h&timeout=8s")
	if hidden, free := status(c, t.Name()), status(open(t, redisURL), t.Name()); !hidden.InQuarantine || free.InQuarantine {
		t.Fatalf("in quarantine: %+v; otherwise: %+v", hidden, free)
	}
}

func TestAKilledChildLosesAllAndFreesNothing(t *testing.T) {
	t.Parallel()
	for _, store := range []string{redisURL, "sqlite:" + t.TempDir() + "/locks.db"} {
		c, key := open(t, store), t.Name()
		h := acquire(t, c, key, long)
		waiting := later(func() error { return errOf(c.Acquire(background, key)) })
		eventually(t, func() bool { return len(status(c, key).Waiters) == 1 })
		childOf(c).Kill()
		receive(t, h.ctx.Done())
		want(t, context.Cause(h.Context()), ErrLost)
		want(t, receive(t, waiting), ErrUnavailable)
		want(t, acquire(t, c, key+"/other").Release(), nil)
		time.Sleep(2 * time.Second) // time for a store that would free the lock
		want(t, errOf(c.TryAcquire(background, key)), ErrNotAcquired)
		want(t, h.Release(), ErrLost)
	}
}

func TestANewChildOpensTheSameStore(t *testing.T) {
	defer os.Chdir(check(os.Getwd()))
	want(t, os.Chdir(t.TempDir()), nil)
	t.Setenv("LEASEHOLD_STORE", "sqlite:"+check(os.Getwd())+"/locks.db")
	clients := []*Client{openWith(t, Config{DefaultStore: true}), open(t, "sqlite:locks.db")}
	acquire(t, openWith(t, Config{DefaultStore: true}), "k", long)
	want(t, os.Chdir(t.TempDir()), nil)
	t.Setenv("LEASEHOLD_STORE", "memory:")
	for i, c := range clients {
		h := acquire(t, c, fmt.Sprint(i), long)
		childOf(c).Kill()
		receive(t, h.ctx.Done())
		want(t, errOf(c.TryAcquire(background, "k")), ErrNotAcquired)
	}
}

func TestAPausedParentLosesItsLock(t *testing.T) {
	t.Parallel()
	parent := startScene(t, "pause", redisURL, t.Name(), 0)
	parent.expect(t, "holds")
	stop(t, parent.Process)
	acquire(t, open(t, redisURL), t.Name())
	fmt.Fprintln(parent.input)
	parent.Process.Signal(syscall.SIGCONT)
	parent.expect(t, "context canceled")
}

func TestASignalToTheGroupLeavesTheLockToTheWork(t *testing.T) {
	t.Parallel()
	c := open(t, redisURL)
	for _, signal := range []syscall.Signal{syscall.SIGTERM, syscall.SIGINT} {
		parent := startScene(t, "shut down", redisURL, t.Name(), 0)
		parent.expect(t, "holds")
		want(t, syscall.Kill(-parent.Process.Pid, signal), nil)
		parent.expect(t, "cleans up")
		want(t, errOf(c.Acquire(background, t.Name(), Wait(100*time.Millisecond))), ErrNotAcquired)
		fmt.Fprintln(parent.input)
		parent.expect(t, "<nil>")
		parent.expect(t, "<nil> <nil>")
	}
}

func TestAnExitInAJobCountsAsADeath(t *testing.T) {
	t.Parallel()
	receive(t, startScene(t, "exit in a job", redisURL, t.Name(), 0).gone)
	c := open(t, redisURL)
	if jobs := check(c.Jobs(background, t.Name())); len(jobs) != 1 || jobs[0].State != "died" {
		t.Fatalf("got %+v", jobs)
	}
	want(t, errOf(c.BeginJob(background, t.Name(), Version("1"))), nil)
}

func TestCloseGivesARunBack(t *testing.T) {
	t.Parallel()
	c := open(t, redisURL)
	check(c.BeginJob(background, t.Name(), Version("1"), long))
	want(t, c.Close(), nil)
	if jobs := check(open(t, redisURL).Jobs(background, t.Name())); len(jobs) != 1 || jobs[0].State != "interrupted" {
		t.Fatalf("got %+v", jobs)
	}
}

func TestCloseCancelsABlockBeforeItReleases(t *testing.T) {
	t.Parallel()
	c, other, key := open(t, redisURL), open(t, redisURL), t.Name()
	plain, begun := acquire(t, c, key+"/plain", long), make(chan bool)
	waiting := later(func() error { return errOf(c.Acquire(background, key+"/plain")) })
	block := later(func() error {
		return errOf(c.RunJob(background, key, Version("1"), func(ctx context.Context, _ uint64) error {
			close(begun)
			<-ctx.Done()
			return errOf(other.Acquire(background, key, Wait(100*time.Millisecond)))
		}, long))
	})
	receive(t, begun)
	closed := later(c.Close)
	err := receive(t, block)
	for _, target := range []error{ErrNotAcquired, ErrLost, ErrClosed} {
		want(t, err, target)
	}
	want(t, receive(t, waiting), ErrClosed)
	want(t, plain.Err(), ErrLost)
	receive(t, closed)
	acquire(t, other, key+"/plain")
	want(t, errOf(other.BeginJob(background, key, Version("1"), Wait(patience))), nil)
	want(t, c.WithLock(background, key, nothing), ErrClosed)
}

func TestCloseInsideABlockKeepsTheLockUntilItsEnd(t *testing.T) {
	t.Parallel()
	c, other := open(t, redisURL), open(t, redisURL)
	want(t, c.WithLock(background, t.Name(), func(ctx context.Context, _ uint64) error {
		if c.Close() == nil || ctx.Err() == nil {
			t.Error("Close gave no error, or left the context open")
		}
		want(t, errOf(other.Acquire(background, t.Name(), Wait(100*time.Millisecond))), ErrNotAcquired)
		return nil
	}, long), ErrLost)
	acquire(t, other, t.Name())
}

// A task of gocron has no context that Close could cancel.
func TestCloseKeepsTheLockOfATaskOfGocron(t *testing.T) {
	t.Parallel()
	c, other := open(t, redisURL), open(t, redisURL)
	locker := Locker[Unlocker](c, long)
	lock := check(locker.Lock(background, t.Name()))
	want(t, errOf(locker.Lock(background, t.Name())), ErrNotAcquired)
	c.Close()
	want(t, errOf(other.TryAcquire(background, t.Name())), ErrNotAcquired)
	want(t, lock.Unlock(background), ErrLost)
	want(t, lock.Unlock(background), ErrLost)
	receive(t, c.closed)
	acquire(t, other, t.Name())
}

// Middleware puts its own contexts between a block and its work.
func TestAWrappedContextKnowsItsHold(t *testing.T) {
	t.Parallel()
	type name struct{}
	c := open(t, "memory:")
	err := c.WithLock(context.WithValue(background, name{}, 1), "k", func(ctx context.Context, _ uint64) error {
		ctx, cancel := context.WithTimeout(struct{ context.Context }{ctx}, patience)
		defer cancel()
		want(t, c.WithLock(ctx, "k", nothing), ErrNested)
		return c.WithLock(ctx, "inner", func(ctx context.Context, _ uint64) error {
			check(c.Break(ctx, "k", ""))
			receive(t, ctx.Done())
			want(t, context.Cause(ctx), ErrLost)
			if ctx.Value(name{}) != 1 {
				t.Error("the value of the context is gone")
			}
			return ctx.Err()
		}, long)
	}, TTL(9*time.Second))
	want(t, err, ErrLost)
}

func TestTenThousandHoldsNeedNoMoreGoroutines(t *testing.T) {
	c, before := open(t, "memory:"), runtime.NumGoroutine()
	var holds []*Hold
	for i := 0; i < 100; i++ {
		keys := make([]string, 100)
		for j := range keys {
			keys[j] = fmt.Sprint(i, "/", j)
		}
		results := make(chan *Hold)
		for _, key := range keys {
			go func(key string) { results <- check(c.Acquire(background, key, long)) }(key)
		}
		for range keys {
			holds = append(holds, receive(t, results))
		}
	}
	for _, h := range holds {
		moveDeadline(h, 30*time.Minute, 30*time.Minute)
	}
	for _, h := range holds {
		eventually(t, func() bool { return h.Remaining() > 30*time.Minute })
	}
	eventually(t, func() bool { return runtime.NumGoroutine() <= before+2 })
	c.Close()
	eventually(t, func() bool { return runtime.NumGoroutine() <= before-4 })
}

func TestAMissingOrBrokenProgramSaysHowToInstall(t *testing.T) {
	t.Parallel()
	for part, command := range map[string][]string{
		"no such file":            {t.TempDir() + "/leasehold"},
		"unrecognized subcommand": {"sh", "-c", "echo unrecognized subcommand >&2; exit 64"},
	} {
		_, err := Config{Store: "memory:", Command: command}.Open(background)
		want(t, err, ErrProgram)
		if !strings.Contains(err.Error(), "cargo install") || !strings.Contains(err.Error(), "/embedded") || !strings.Contains(err.Error(), part) {
			t.Errorf("got %v", err)
		}
	}
}

func TestAPasswordIsInNoArgumentAndNoError(t *testing.T) {
	t.Parallel()
	c := open(t, strings.Replace(redisURL, "//", "//user:sesame@", 1))
	_, refused := c.TryAcquire(background, "k")
	want(t, refused, ErrDenied)
	_, invalid := Open(background, "redis://user:sesame@"+redisAddr+"/no-number")
	want(t, invalid, ErrInvalid)
	said := errors.Join(refused, invalid).Error() + fmt.Sprintf("%v %+v %#v", c, c, c)
	for _, file := range []string{"cmdline", "environ"} {
		said += string(check(os.ReadFile(fmt.Sprintf("/proc/%d/%s", childOf(c).Pid, file))))
	}
	if strings.Contains(said, "sesame") {
		t.Fatal("the password is visible")
	}
}
