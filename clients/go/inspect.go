package leasehold

// This file contains the calls for inspecting and administering keys.

import (
	"context"
	"encoding/json"
	"slices"
	"strconv"
	"time"

	"leasehold/internal/testhooks"
)

func init() {
	testhooks.Store = func(client any) string { return client.(*Client).store }
	testhooks.Call = func(client any, op string, fields map[string]any) (uint64, error) {
		r := newRequest(op)
		for name, value := range fields {
			r.set(name, value)
		}
		return query[uint64](context.Background(), client.(*Client), r)
	}
}

// Time is a timestamp from the store's clock. It is zero if the time is unknown or the event has
// not happened yet.
type Time struct{ time.Time }

// UnmarshalJSON decodes Unix milliseconds, or the JSON format of [time.Time].
func (t *Time) UnmarshalJSON(text []byte) error {
	ms, err := strconv.ParseInt(string(text), 10, 64)
	if err != nil {
		return t.Time.UnmarshalJSON(text)
	}
	t.Time = time.UnixMilli(ms)
	return nil
}

// Duration is a duration in a response. It is encoded in JSON as a number of milliseconds.
type Duration struct{ time.Duration }

// UnmarshalJSON decodes a number of milliseconds. A value that overflows [time.Duration] becomes
// [Forever].
func (d *Duration) UnmarshalJSON(text []byte) error {
	var ms uint64
	err := json.Unmarshal(text, &ms)
	if d.Duration = Forever; ms <= uint64(Forever.Milliseconds()) {
		d.Duration = time.Duration(ms) * time.Millisecond
	}
	return err
}

// MarshalJSON encodes the duration as a number of milliseconds.
func (d Duration) MarshalJSON() ([]byte, error) { return json.Marshal(d.Milliseconds()) }

// Inspect returns a key's holders and waiters. The result is a snapshot, and may already be out of
// date when the call returns.
//
//	status, err := client.Inspect(ctx, "orders/42")
//	if err != nil {
//		return err
//	}
//	log.Println(len(status.Holders), "holding,", len(status.Waiters), "waiting")
func (c *Client) Inspect(ctx context.Context, key string) (Status, error) {
	status, err := query[Status](ctx, c, onKey("inspect", key))
	status.InQuarantine = status.Quarantine != nil
	return status, err
}

// Jobs returns the status of the jobs whose keys start with prefix.
func (c *Client) Jobs(ctx context.Context, prefix string) ([]Job, error) {
	return query[[]Job](ctx, c, newRequest("jobs", field{"prefix", prefix}))
}

// RetryJob lets the next caller run a failed job again, for its last period or version, or for an
// earlier [Version]. It does not start the job. If the job is running or has succeeded, or the failed
// period is over, nothing changes and IsAllowed is false.
func (c *Client) RetryJob(ctx context.Context, key, reason string, options ...Option) (Retry, error) {
	return query[Retry](ctx, c, onKey("retry", key, field{"reason", reason}), options...)
}

// PauseJob keeps a job from starting and from raising alarms until [Client.ResumeJob] is called, or
// until the time set by [For] or [Until]. A run in progress continues. It returns [ErrInvalid] if the
// job has never been called.
func (c *Client) PauseJob(ctx context.Context, key, reason string, options ...Option) (Pause, error) {
	change, err := query[struct{ Pause Pause }](ctx, c, onKey("pause", key, field{"reason", reason}), options...)
	return change.Pause, err
}

// ResumeJob lifts a pause, and reports whether the job was paused.
func (c *Client) ResumeJob(ctx context.Context, key string) (bool, error) {
	change, err := query[struct{ Pause *Pause }](ctx, c, onKey("resume", key))
	return change.Pause != nil, err
}

// History returns a key's recorded holds and job runs. Filter them with [At], [Since] and [Until].
func (c *Client) History(ctx context.Context, key string, options ...Option) (History, error) {
	return query[History](ctx, c, onKey("history", key), options...)
}

// Break forcibly releases all holds on a key, and returns their holders. This client's own holds
// are lost by the time it returns. Other holders find out at their next renewal, and may keep
// working until then.
func (c *Client) Break(ctx context.Context, key, reason string) ([]Party, error) {
	broken, err := query[[]Party](ctx, c, onKey("break", key, field{"reason", reason}))
	// A child reports its own lost holds before it responds, but it does not know about a retired
	// child's holds, so mark those as lost here.
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, p := range c.pipes[:max(len(c.pipes)-1, 0)] {
		p.mu.Lock()
		for _, h := range p.holds {
			at := slices.Index(h.keys, key)
			mayBeIt := func(holder Party) bool { return holder.Fence == 0 || holder.Fence == h.fences[at] }
			if at >= 0 && slices.ContainsFunc(broken, mayBeIt) {
				h.lose(errNoLongerHeld)
			}
		}
		p.mu.Unlock()
	}
	return broken, err
}

// Freeze blocks new acquisitions of a key until [Client.Unfreeze] is called or the [For] duration
// elapses. Current holders keep their locks, and waiters see the reason. The freeze outlives this
// process.
//
// If the call returns the context's error or [ErrUnavailable], the freeze may still have taken
// effect.
//
//	_, err := client.Freeze(ctx, "deploy", "incident 17", leasehold.For(time.Hour))
func (c *Client) Freeze(ctx context.Context, key, reason string, options ...Option) (Frozen, error) {
	return query[Frozen](ctx, c, onKey("freeze", key, field{"reason", reason}), options...)
}

// Unfreeze lifts a freeze, and reports whether the key was frozen.
func (c *Client) Unfreeze(ctx context.Context, key string) (bool, error) {
	return query[bool](ctx, c, onKey("unfreeze", key))
}

// Watch calls handle for a key's current holders and waiters, and then for every change. It blocks
// until ctx is done, handle returns an error, or the child process dies, and returns the
// corresponding error.
//
//	err := client.Watch(ctx, "orders/42", func(event leasehold.Event) error {
//		log.Println(event.Kind, event.Owner)
//		return nil
//	})
func (c *Client) Watch(ctx context.Context, key string, handle func(Event) error) error {
	return c.follow(ctx, onKey("events", key), handle)
}

func (c *Client) follow(ctx context.Context, r *request, handle func(Event) error) error {
	if err := r.apply(nil); err != nil {
		return err
	}
	p, err := c.connect(ctx)
	if err != nil {
		return err
	}
	var stream int64
	if err := p.call(ctx, r, into(&stream)); err != nil {
		return err
	}
	defer p.notify(newRequest("unfollow", field{"stream", stream}))
	for err == nil {
		var event Event
		if err = p.call(ctx, newRequest("next", field{"stream", stream}), into(&event)); err == nil {
			err = handle(event)
		}
	}
	return err
}
