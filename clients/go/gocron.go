package leasehold

import (
	"context"
	"slices"
	"sync"
)

// An Unlocker is the method set of gocron.Lock.
type Unlocker interface{ Unlock(context.Context) error }

// A JobLocker implements gocron.Locker if L is gocron.Lock. The type parameter avoids an import.
type JobLocker[L Unlocker] struct {
	client  *Client
	options []Option
}

// Locker returns a locker for gocron. L must be an interface such as gocron.Lock.
//
// With the option [Every] or [Cron], a job runs once in each period. Without, the locker only keeps
// runs from overlapping, and an instance that is a moment late repeats a short job.
//
// gocron tells a locker no result, so each run counts as a success. It tells a job of no loss, and
// gives it no fencing token. [Client.RunJob] in place of the locker has none of these limits.
func Locker[L Unlocker](client *Client, options ...Option) *JobLocker[L] {
	_ = any(unlockFunc(nil)).(L) // a wrong L panics here, and not with a lock held
	return &JobLocker[L]{client, slices.Clone(options)}
}

// Lock takes the lock, or returns an error at once, so that gocron skips the run.
func (l *JobLocker[L]) Lock(ctx context.Context, key string) (lock L, err error) {
	if err := l.client.enter(); err != nil {
		return lock, err
	}
	end, err := l.begin(ctx, key)
	if err != nil {
		l.client.blocks.Done()
		return lock, err
	}
	task := new(int)
	l.client.tasks.Store(key, task)
	return any(unlockFunc(sync.OnceValue(func() error {
		defer l.client.blocks.Done()
		l.client.tasks.CompareAndDelete(key, task)
		return end()
	}))).(L), nil
}

func (l *JobLocker[L]) begin(ctx context.Context, key string) (end func() error, err error) {
	if slices.ContainsFunc(l.options, func(option Option) bool { return option.ops == "begin" }) {
		run, err := l.client.beginJob(ctx, key, l.options)
		return run.Succeed, err
	}
	hold, err := l.client.TryAcquire(ctx, key, l.options...)
	return hold.Release, err
}

// refuseOwnTask refuses a job whose key a locker holds. gocron gives its task no context of the hold.
func (c *Client) refuseOwnTask(key string) error {
	if _, isHeld := c.tasks.Load(key); isHeld {
		return nestedJob(key)
	}
	return nil
}

type unlockFunc func() error

// Unlock ignores its context, which has ended if the scheduler is shutting down.
func (unlock unlockFunc) Unlock(context.Context) error { return unlock() }
