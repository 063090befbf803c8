package leasehold

// This file contains leader election. The leader holds a lock with a note that followers can read.

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"
)

// The backoff between campaigns doubles from minBackoff up to maxBackoff.
const minBackoff, maxBackoff = 100 * time.Millisecond, 5 * time.Second

// A Leadership is an elected leader's [Hold]. Call Release to resign.
type Leadership struct{ *Hold }

// Lead waits until this client is elected leader, calls work, and resigns when work returns. The
// context passed to work is canceled if leadership is lost. Followers can read note, such as the
// leader's address, with [Client.Leader].
//
// Lead serves a single term, and returns the same errors as [Client.WithLock]. To campaign again
// after losing leadership, use [Client.KeepLeading].
//
//	err := client.Lead(ctx, "scheduler", "10.0.0.7:8080", func(ctx context.Context, term uint64) error {
//		return schedule(ctx, term)
//	})
func (c *Client) Lead(ctx context.Context, key, note string, work func(ctx context.Context, fence uint64) error, options ...Option) error {
	return c.withHold(ctx, onKey("campaign", key, field{"note", note}), options, func(h *Hold) error {
		return work(h.Context(), h.Fence())
	})
}

// KeepLeading runs work whenever this client is the leader, and campaigns again each time
// leadership is lost. It waits for work to return first, so work is called once per term and never
// concurrently. If the store or the child process is unavailable, it logs the error and retries.
//
//	err := client.KeepLeading(ctx, "scheduler", "10.0.0.7:8080", func(ctx context.Context, term uint64) error {
//		return schedule(ctx, term) // ctx is canceled if leadership is lost
//	})
//
// If work returns while this client is still the leader, KeepLeading resigns and returns work's
// result. Otherwise it returns:
//   - The context's error when ctx is done.
//   - [ErrClosed] when the client is closed.
//   - Any error that a retry would not fix, such as [ErrInvalid] or [ErrDenied].
func (c *Client) KeepLeading(ctx context.Context, key, note string, work func(ctx context.Context, fence uint64) error, options ...Option) error {
	return c.keepLeading(ctx, key, note, options, func(h *Hold) error { return work(h.Context(), h.Fence()) })
}

func (c *Client) keepLeading(ctx context.Context, key, note string, options []Option, work func(*Hold) error) error {
	for backoff := minBackoff; ; backoff = min(2*backoff, maxBackoff) {
		var term *Hold
		var began time.Time
		err := c.withHold(ctx, onKey("campaign", key, field{"note", note}), options, func(h *Hold) error {
			term, began = h, time.Now()
			return work(h)
		})
		// work can return any error, so only the hold shows whether leadership was lost.
		isLost := term != nil && term.Release() != nil
		switch {
		case ctx.Err() != nil:
			return joinCause(err, ctx.Err())
		case !isLost && (term != nil || !isTransient(err)):
			return err
		case c.isClosed():
			return joinCause(err, ErrClosed)
		case isLost && time.Since(began) > maxBackoff:
			backoff = minBackoff
		}
		c.log(slog.LevelWarn, fmt.Sprintf("retrying the election for %q in %v: %v", key, backoff, err))
		c.sleep(ctx, backoff)
	}
}

// joinCause returns an error that matches both err, which may be nil, and cause.
func joinCause(err, cause error) error {
	switch {
	case err == nil:
		return cause
	case errors.Is(err, cause):
		return err
	}
	return errors.Join(err, cause)
}

// Campaign waits until this client is elected leader, and returns its [Leadership]. The context
// applies only to the wait, so you must call Release to resign. It returns the same errors as
// [Client.Acquire].
//
//	leader, err := client.Campaign(ctx, "scheduler", "10.0.0.7:8080")
//	if err != nil {
//		return err
//	}
//	defer leader.Release()
//	return schedule(leader.Context(), leader.Fence())
func (c *Client) Campaign(ctx context.Context, key, note string, options ...Option) (*Leadership, error) {
	h, err := c.acquire(ctx, onKey("campaign", key, field{"note", note}), options)
	if err != nil {
		return nil, err
	}
	return &Leadership{h}, nil
}

// Proclaim updates the note that followers see. It returns [ErrLost] if this client is no longer
// the leader.
func (l *Leadership) Proclaim(ctx context.Context, note string) error {
	if err := l.Err(); err != nil {
		return err
	}
	return l.pipe.call(ctx, onHold("proclaim", l.numbers[0], field{"note", note}), into(new(any)))
}

// Leader returns the election's current leader, or nil if there is none.
//
//	leader, err := client.Leader(ctx, "scheduler")
//	if err == nil && leader != nil {
//		log.Println("the leader is at", leader.Note)
//	}
func (c *Client) Leader(ctx context.Context, key string) (*Party, error) {
	return query[*Party](ctx, c, onKey("leader", key))
}

// Observe calls handle for each event in an election: "leads", "vacant", "missed" or "trouble". It
// blocks and returns like [Client.Watch].
//
//	err := client.Observe(ctx, "scheduler", func(event leasehold.Event) error {
//		log.Println(event.Kind, event.Note)
//		return nil
//	})
func (c *Client) Observe(ctx context.Context, key string, handle func(Event) error) error {
	return c.follow(ctx, onKey("observe", key), handle)
}
