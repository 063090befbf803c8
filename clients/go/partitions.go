package leasehold

// This file contains the partition worker. It periodically sends its state to the child, which
// decides which partitions to acquire and release.

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"log/slog"
	"runtime/debug"
	"slices"
	"strconv"
	"time"
)

// rebalanceRetryDelay is the delay before a worker retries after a transient error.
const rebalanceRetryDelay = 500 * time.Millisecond

// A Partition is a worker's [Hold] on one partition. The hold's context stays active during a
// handover and is canceled if the partition is lost, so use it for final steps such as saving an
// offset.
type Partition struct {
	*Hold
	Name string // without the group prefix
}

// Numbered returns count partition names: "0", "1" and so on. These are the same names that
// "leasehold partitions --count" uses.
func Numbered(count int) (names []string) {
	for n := 0; n < count; n++ {
		names = append(names, strconv.Itoa(n))
	}
	return names
}

// OwnPartitions joins a group of workers, and runs work for each partition that this worker owns.
// The partitions are spread evenly across the group's live workers, which must all pass the same
// names. The only supported options are [TTL] and [Owner].
//
//	err := client.OwnPartitions(ctx, "orders", leasehold.Numbered(4),
//		func(ctx context.Context, partition *leasehold.Partition) error {
//			return consume(ctx, partition.Name, partition.Fence()) // until ctx is canceled
//		})
//
// Each partition's work runs in its own goroutine, and never concurrently for the same partition.
// When its context is canceled, check [context.Cause]: [ErrHandOver] means that the work should
// finish, and an error that matches [ErrLost] means that it must stop immediately. The partition is
// released when work returns or panics. Any error is logged, and the work restarts on this worker
// or another.
//
// OwnPartitions keeps retrying while the store or the child process is unavailable. It stops when
// ctx is done, when the client is closed ([ErrClosed]), or on an error that a retry would not fix,
// such as [ErrInvalid] or [ErrDenied]. It then leaves the group, waits for all work to return, and
// returns that error.
func (c *Client) OwnPartitions(ctx context.Context, group string, names []string, work func(ctx context.Context, partition *Partition) error, options ...Option) error {
	for _, option := range options {
		if option.name != "ttl_ms" && option.name != "owner" {
			return fmt.Errorf("%w: OwnPartitions does not support the option %q. Only TTL and Owner are allowed", ErrInvalid, option.name)
		}
	}
	id := make([]byte, 16)
	if _, err := rand.Read(id); err != nil {
		return fmt.Errorf("%w: cannot generate a worker id for %q: %w", ErrUnavailable, group, err)
	}
	if err := c.registerCallback(); err != nil {
		return err
	}
	defer c.callbacks.Done()
	w := &worker{
		client: c, group: group, member: hex.EncodeToString(id), names: slices.Clone(names),
		options: slices.Clone(options), work: work, tasks: map[string]*task{},
	}
	defer w.leave()
	for wasFailing := false; ; {
		delay, err := w.step(ctx)
		switch {
		case ctx.Err() != nil:
			return ctx.Err()
		case c.isClosed():
			return ErrClosed
		case err != nil && !isTransient(err):
			return err
		case err != nil && !wasFailing:
			c.log(slog.LevelWarn, fmt.Sprintf("failed to rebalance the partitions of %q, retrying: %v", group, err))
		}
		if wasFailing = err != nil; wasFailing {
			delay = rebalanceRetryDelay
		}
		c.sleep(ctx, delay)
	}
}

// A worker carries out the child's rebalancing plan. Only the OwnPartitions goroutine modifies it.
type worker struct {
	client        *Client
	group, member string
	names         []string
	options       []Option
	work          func(context.Context, *Partition) error
	state         string
	membership    *Hold
	tasks         map[string]*task
}

// A task is the work for one partition.
type task struct {
	ctx  context.Context
	stop context.CancelCauseFunc
	done chan struct{} // closed once the work has returned and the partition is released
}

// step performs one round of rebalancing, and returns the delay before the next.
func (w *worker) step(ctx context.Context) (time.Duration, error) {
	owned, stopping := []string{}, []string{}
	for name, t := range w.tasks {
		if isDone(t.done) {
			delete(w.tasks, name)
		} else if t.ctx.Err() == nil {
			owned = append(owned, name)
		} else {
			stopping = append(stopping, name)
		}
	}
	slices.Sort(owned)
	r := onKey("rebalance", w.group, field{"member", w.member}, field{"names", w.names}, field{"state", w.state},
		field{"owned", owned}, field{"stopping", stopping}, field{"joined", w.membership != nil && w.membership.Err() == nil})
	plan, err := query[rebalance](ctx, w.client, r)
	if err != nil {
		return 0, err
	}
	w.state = plan.State
	for _, warning := range plan.Warnings { // Client.log would drop all but the first
		go w.client.config.Logger.Warn("leasehold: " + warning)
	}
	for _, name := range plan.Release {
		if t := w.tasks[name]; t != nil {
			t.stop(ErrHandOver)
		}
	}
	for _, name := range plan.Acquire {
		if plan.Wanted == 0 {
			break
		}
		h, err := w.client.TryAcquire(ctx, w.group+"/"+name, w.options...)
		if err == nil {
			plan.Wanted--
			ctx, stop := context.WithCancelCause(h.ctx)
			w.tasks[name] = &task{holdContext{ctx, h}, stop, make(chan struct{})}
			go w.run(w.tasks[name], &Partition{h, name})
		} else if !errors.Is(err, ErrNotAcquired) {
			return 0, err
		}
	}
	if plan.Join != "" {
		h, err := w.client.TryAcquire(ctx, w.group, append([]Option{Shared(), Note(plan.Join)}, w.options...)...)
		if err != nil && !errors.Is(err, ErrNotAcquired) {
			return 0, err
		}
		if w.membership != nil {
			_ = w.membership.Release()
		}
		w.membership = h
	}
	return plan.Again.Duration, nil
}

func (w *worker) run(t *task, p *Partition) {
	defer close(t.done)
	var err error
	key, hold := p.Key(), p.Hold
	defer func() {
		if value := recover(); value != nil {
			err = fmt.Errorf("panic: %v\n%s", value, debug.Stack())
		}
		if t.ctx.Err() != nil && (errors.Is(err, context.Canceled) || errors.Is(err, context.Cause(t.ctx))) {
			err = nil
		}
		if lost := hold.Release(); !errors.Is(lost, ErrClosed) {
			err = errors.Join(err, lost)
		}
		if err != nil { // Client.log would drop messages if several partitions fail at once
			w.client.config.Logger.Error(fmt.Sprintf("leasehold: the work for partition %q failed: %v", key, err))
		}
	}()
	err = w.work(t.ctx, p)
}

func (w *worker) leave() {
	// Close marks all holds as lost under this mutex. Taking it ensures that their work sees the loss
	// as the cause, rather than a handover.
	w.client.mu.Lock()
	for _, t := range w.tasks {
		t.stop(ErrHandOver)
	}
	w.client.mu.Unlock()
	if w.membership != nil {
		_ = w.membership.Release() // the membership lock protects no work, so losing it is harmless
	}
	for _, t := range w.tasks {
		<-t.done
	}
}
