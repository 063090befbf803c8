package leasehold

// This file contains the locker and the elector for gocron. They do not import gocron.

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
)

// An Unlocker has the same method set as gocron.Lock.
type Unlocker interface{ Unlock(context.Context) error }

// A JobLocker implements gocron.Locker when L is gocron.Lock. The type parameter avoids a
// dependency on gocron.
type JobLocker[L Unlocker] struct {
	client  *Client
	options []Option
}

// Locker returns a distributed locker for gocron. It panics unless L is an interface such as
// gocron.Lock.
//
//	gocron.WithDistributedJobLocker(leasehold.Locker[gocron.Lock](client, leasehold.Every(time.Hour)))
//
// With [Every] or [Cron], a job runs once per period. Without a schedule, the locker only prevents
// overlapping runs, so an instance that starts slightly late repeats a short job.
//
// gocron does not report results to a locker or pass its context to the task, so every run is
// recorded as a success, and the task must get its run from [JobLocker.Run]. To avoid these limits,
// call [Client.RunJob] inside the task instead of using a locker.
func Locker[L Unlocker](client *Client, options ...Option) *JobLocker[L] {
	_ = any(unlockFunc(nil)).(L) // panic on a wrong L now, rather than with a lock held
	return &JobLocker[L]{client, slices.Clone(options)}
}

// Lock acquires the lock on key, or returns an error so that gocron skips the run. By default it
// does not wait for a busy lock.
func (l *JobLocker[L]) Lock(ctx context.Context, key string) (lock L, err error) {
	if err := l.client.registerCallback(); err != nil {
		return lock, err
	}
	hold, err := l.begin(ctx, key)
	if err != nil {
		l.client.callbacks.Done()
		return lock, err
	}
	l.client.lockerKeys.Store(key, hold)
	return any(unlockFunc(sync.OnceValue(func() error {
		defer l.client.callbacks.Done()
		l.client.lockerKeys.CompareAndDelete(key, hold)
		if hold.isRun {
			return (&Run{hold}).Succeed()
		}
		return hold.Release()
	}))).(L), nil
}

func (l *JobLocker[L]) begin(ctx context.Context, key string) (*Hold, error) {
	isForJob := func(option Option) bool { return option.ops == "begin" || option.name == "version" }
	if !slices.ContainsFunc(l.options, isForJob) {
		return l.client.TryAcquire(ctx, key, l.options...)
	}
	run, err := l.client.beginJob(ctx, key, l.options)
	if err != nil {
		return nil, err
	}
	return run.Hold, nil
}

// Run returns the run of the gocron job with this name, which has its scheduled time, attempt,
// fencing token and context. It returns nil if the task is not running or its locker has no schedule.
//
//	gocron.NewTask(func() { report(locker.Run("report").ScheduledAt()) })
func (l *JobLocker[L]) Run(name string) *Run {
	if hold, isHeld := l.client.lockerKeys.Load(name); isHeld && hold.(*Hold).isRun {
		return &Run{hold.(*Hold)}
	}
	return nil
}

// checkNotHeldByLocker rejects a job whose key is held by this client's Locker. The usual nesting
// check misses this case, because gocron does not pass the hold's context to the task.
func (c *Client) checkNotHeldByLocker(key string) error {
	if _, isHeld := c.lockerKeys.Load(key); isHeld {
		return nestedJobError(key)
	}
	return nil
}

type unlockFunc func() error

// Unlock ignores its context, which is already canceled if the scheduler is shutting down.
func (unlock unlockFunc) Unlock(context.Context) error { return unlock() }

// An Elector campaigns for leadership in the background, and implements gocron.Elector. Its methods
// are safe for concurrent use.
//
// gocron checks leadership only before it starts a task. A task can therefore keep running after
// leadership is lost and overlap with the next leader's task, and a leader change can skip or
// repeat a period. Call [Client.RunJob] inside the task to record each period and be notified of a
// lost lock.
type Elector struct {
	key    string
	term   atomic.Pointer[Hold] // the most recent term
	resign context.CancelFunc
	done   chan struct{}
	err    error // why campaigning stopped; set before done is closed
}

// NewElector starts campaigning in the background, like [Client.KeepLeading], and returns
// immediately. It takes no context, because the leader must not resign while its tasks are running.
// Stop the scheduler first, and then call [Elector.Close].
//
//	elector := leasehold.NewElector(client, "scheduler")
//	defer elector.Close() // after scheduler.Shutdown()
//	scheduler, err := gocron.NewScheduler(gocron.WithDistributedElector(elector))
func NewElector(client *Client, key string, options ...Option) *Elector {
	ctx, resign := context.WithCancel(context.Background())
	e, options := &Elector{key: key, resign: resign, done: make(chan struct{})}, slices.Clone(options)
	go func() {
		defer close(e.done)
		e.err = client.keepLeading(ctx, key, "", options, func(h *Hold) error {
			e.term.Store(h)
			<-h.ctx.Done()
			return nil
		})
		if e.failure() != nil { // log it, because gocron discards IsLeader's error
			client.log(slog.LevelError, fmt.Sprintf("stopped campaigning for %q, so this instance will not run any tasks: %v", key, e.err))
		}
	}()
	return e
}

// IsLeader returns nil if this process is the leader, and otherwise an error that matches
// [ErrNotLeader]. Like [Hold.Err], it checks the clock and does not send a request.
func (e *Elector) IsLeader(context.Context) error {
	if h := e.term.Load(); h != nil && h.Err() == nil && h.ctx.Err() == nil {
		return nil
	}
	if isDone(e.done) {
		return fmt.Errorf("%w of %q, and no longer campaigning: %w", ErrNotLeader, e.key, e.err)
	}
	return fmt.Errorf("%w of %q", ErrNotLeader, e.key)
}

// Done returns a channel that is closed when the elector stops campaigning. That happens after
// [Elector.Close], after [Client.Close], or on an error that a retry would not fix, such as a
// rejected login.
func (e *Elector) Done() <-chan struct{} { return e.done }

// Close resigns and stops campaigning. If an error had already stopped the elector, Close returns
// it.
func (e *Elector) Close() error {
	e.resign()
	<-e.done
	return e.failure()
}

func (e *Elector) failure() error {
	if errors.Is(e.err, context.Canceled) || errors.Is(e.err, ErrClosed) {
		return nil
	}
	return e.err
}
