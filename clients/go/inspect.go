package leasehold

import (
	"context"
	"strconv"
	"time"
)

// A Party is a holder, a waiter or a leader.
type Party struct {
	Owner string `json:"owner"`
	Note  string `json:"note"`
	Fence uint64 `json:"fence"` // zero if it has no fencing token
}

// Status lists the holders of a key, and its waiters in the order of the queue.
type Status struct {
	Holders []Party `json:"holders"`
	Waiters []Party `json:"waiters"`
	// InQuarantine says that the store may have forgotten holders, so the key is not known to be free.
	InQuarantine bool `json:"in_quarantine"`
}

// An Event is a change of a lock or of an election.
type Event struct {
	// Kind is "held", "ended", "waiting", "gave_up" or "free" for a lock. "trouble" means that the
	// store does not answer for the moment.
	Kind string `json:"event"`
	Key  string `json:"key"`
	Party
}

// Time is a time of the store. It is zero if it is unknown or has not come.
type Time struct{ time.Time }

// UnmarshalJSON reads the milliseconds since 1970, or the form of [time.Time].
func (t *Time) UnmarshalJSON(text []byte) error {
	ms, err := strconv.ParseInt(string(text), 10, 64)
	if err != nil {
		return t.Time.UnmarshalJSON(text)
	}
	t.Time = time.UnixMilli(ms)
	return nil
}

// A PastRun is a run of a job.
type PastRun struct {
	Party
	State   string `json:"state"` // such as "running", "succeeded" or "failed"
	Code    int    `json:"code"`
	Tries   int    `json:"tries"`
	Started Time   `json:"started_unix_ms"`
	Ended   Time   `json:"ended_unix_ms"`
}

// A PastHold is a hold in a history.
type PastHold struct {
	Party
	State  string `json:"state"`  // such as "held", "released", "lost" or "broken"
	Reason string `json:"reason"` // why it was broken
	Began  Time   `json:"began_unix_ms"`
	Ended  Time   `json:"ended_unix_ms"`
}

// A Job is the last run of a job, with its health and the runs before.
type Job struct {
	Key string `json:"key"`
	PastRun
	Health string    `json:"health"` // such as "fine", "failed" or "overdue"
	Runs   []PastRun `json:"runs"`
	// HealthReason is one sentence that says why the job has its health.
	HealthReason string `json:"health_reason"`
}

// History has the last holds of a lock, or the last runs of a job.
type History struct {
	Kind    string     `json:"kind"`
	Holds   []PastHold `json:"holds"`
	Runs    []PastRun  `json:"runs"`
	LeftOut int        `json:"left_out"`
}

// Inspect returns the holders and the waiters of a key. The answer may be out of date at once.
func (c *Client) Inspect(ctx context.Context, key string) (Status, error) {
	answer, err := query[struct {
		Status
		QuarantineMs *int64 `json:"quarantine_ms"`
	}](ctx, c, request{"op": "inspect", "key": key})
	answer.InQuarantine = answer.QuarantineMs != nil
	return answer.Status, err
}

// Jobs returns the jobs whose keys begin with prefix.
func (c *Client) Jobs(ctx context.Context, prefix string) ([]Job, error) {
	return query[[]Job](ctx, c, request{"op": "jobs", "prefix": prefix})
}

// History returns the past of a key. Its options are [At] and [Since].
func (c *Client) History(ctx context.Context, key string, options ...Option) (History, error) {
	return query[History](ctx, c, request{"op": "history", "key": key}, options...)
}

// Break ends all holds of a key, and returns their holders. These learn of it at their next
// renewal, and may work until then.
func (c *Client) Break(ctx context.Context, key, reason string) ([]Party, error) {
	return query[[]Party](ctx, c, request{"op": "break", "key": key, "reason": reason})
}

// Watch calls handle with the present holders and waiters of a key, and then with each change. It
// returns when ctx ends, handle returns an error, or the child dies.
func (c *Client) Watch(ctx context.Context, key string, handle func(Event) error) error {
	return c.follow(ctx, request{"op": "events", "key": key}, handle)
}

func (c *Client) follow(ctx context.Context, r request, handle func(Event) error) error {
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
	defer func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.send(request{"op": "unfollow", "stream": stream}, nil)
	}()
	for err == nil {
		var event Event
		if err = p.call(ctx, request{"op": "next", "stream": stream}, into(&event)); err == nil {
			err = handle(event)
		}
	}
	return err
}
