package leasehold

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"
)

// A Run is the hold of the client that runs a job. Release gives the job back without a result.
type Run struct{ *Hold }

// RunJob calls work unless the job is done or runs elsewhere, and reports whether it called it.
// The schedule is [Every], [Cron] or [Version].
//
// An error or a panic of work is recorded as a failure. But if the context of work has ended, an
// error gives the job back, so that another client runs it. The rest is as for [Client.WithLock].
func (c *Client) RunJob(ctx context.Context, key string, schedule Option, work func(ctx context.Context, fence uint64) error, options ...Option) (ran bool, err error) {
	err = c.block(ctx, begin(key), append([]Option{schedule}, options...), func(h *Hold) error {
		ran = true
		defer (&Run{h}).Fail(1) // it has an effect after a panic
		// Release repeats the result of these calls, and block returns it.
		switch err := work(h.Context(), h.Fence()); {
		case err == nil:
			return (&Run{h}).Succeed()
		case h.Context().Err() != nil:
			_ = h.Release()
			return err
		default:
			return err
		}
	})
	if !ran && errors.Is(err, ErrSkipped) {
		return false, nil
	}
	return ran, err
}

// BeginJob begins a run of the job, or returns [ErrSkipped]. The context limits only the wait.
func (c *Client) BeginJob(ctx context.Context, key string, schedule Option, options ...Option) (*Run, error) {
	h, err := c.acquire(ctx, begin(key), append([]Option{schedule}, options...))
	if err != nil {
		return nil, err
	}
	return &Run{h}, nil
}

func begin(key string) request { return request{"op": "begin", "key": key, "wait_ms": millis(0)} }

// Succeed records the success and releases the hold. It returns [ErrLost] if the result may not be
// recorded, so that another client may run the job too.
func (r *Run) Succeed() error { return r.record(request{"ok": true}) }

// Fail is [Run.Succeed] for a failure with this exit code.
func (r *Run) Fail(code int) error { return r.record(request{"ok": false, "code": int32(code)}) }

func (r *Run) record(result request) error {
	result["op"], result["hold"] = "end", r.numbers[0]
	err := r.end(func(ctx context.Context) error {
		r.recorded = result["ok"]
		if err := r.pipe.call(ctx, result, into(new(any))); err != nil {
			return &lostError{r.keys, fmt.Errorf("its result was not recorded: %w", err)}
		}
		return nil
	})
	if err == nil && r.recorded != result["ok"] {
		return &lostError{r.keys, errors.New("it had ended, so this result was not recorded")}
	}
	return err
}

// notBegun says why a job did not begin.
type notBegun struct {
	Outcome string
	Pause   *struct{ Reason string }
	Times   *struct {
		Previous   Time `json:"previous_unix_ms"`
		Next       Time `json:"next_unix_ms"`
		Zone, Note string
	}
}

func (n notBegun) err(key string) error {
	switch {
	case slices.Contains([]string{"ran", "running", "too_soon", "paused"}, n.Outcome):
		return fmt.Errorf("%w: %q: %s", ErrSkipped, key, n.Outcome)
	case n.Outcome == "failed":
		return fmt.Errorf("%w: %q: to run it again, use more retries or a new version; `leasehold forget KEY` deletes all its runs", ErrJobFailed, key)
	case n.Pause != nil:
		return fmt.Errorf("%w: %q is paused: %q", ErrJobMissed, key, n.Pause.Reason)
	case n.Times == nil:
		return fmt.Errorf("%w: %q: its period began too long ago", ErrJobMissed, key)
	}
	show := func(t Time) string {
		if t.IsZero() {
			return "none"
		}
		return t.UTC().Format(time.RFC3339)
	}
	return fmt.Errorf("%w: %q: this is not its time. Previous time: %s; next time: %s (its time zone is %s). %s",
		ErrJobMissed, key, show(n.Times.Previous), show(n.Times.Next), n.Times.Zone, n.Times.Note)
}
