package leasehold

// This file contains jobs and migrations, which run once per period or version and record the
// outcome.

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"leasehold/internal/reasons"
)

// A Run is the [Hold] on a running job. Finish it with [Run.Succeed], [Run.Fail] or [Run.FailWith].
// Release gives up the job without a result, so that another client can run it.
type Run struct{ *Hold }

// runInfo is the part of a grant that describes a job run.
type runInfo struct {
	Attempt     int
	ScheduledAt *time.Time `json:"scheduled_at"`
}

// CurrentRun returns the innermost job run whose context ctx is derived from, or nil.
//
//	day := leasehold.CurrentRun(ctx).ScheduledAt().Format(time.DateOnly)
func CurrentRun(ctx context.Context) *Run {
	for h, _ := ctx.Value(holdKey{}).(*Hold); h != nil; h, _ = h.ctx.Value(holdKey{}).(*Hold) {
		if h.isRun {
			return &Run{h}
		}
	}
	return nil
}

// ScheduledAt returns the start of the run's period, with the offset of the job's time zone. It is
// the same for a late start and for every retry, even after midnight. It is zero for a version.
func (r *Run) ScheduledAt() time.Time {
	if r.run.ScheduledAt == nil {
		return time.Time{}
	}
	return *r.run.ScheduledAt
}

// Attempt returns which attempt this is for the period or version, starting at 1.
func (r *Run) Attempt() int { return r.run.Attempt }

// A Skip explains why a job was skipped. As an error, it matches [ErrSkipped].
type Skip struct {
	// Reason is "done", "running", "too_soon" or "paused". Only "done" means that the work is done.
	Reason  string
	Message string
}

func (s *Skip) Error() string { return fmt.Sprintf("%v: %s", ErrSkipped, s.Message) }

func (s *Skip) Unwrap() error { return ErrSkipped }

// RunJob runs work if the job is due, records the outcome, and reports whether work was called. The
// schedule is [Every], [Cron] or [Version]. RunJob does not schedule future runs, so call it from
// your scheduler on every instance. In work, [CurrentRun] gives the scheduled time and the attempt.
//
//	ran, err := client.RunJob(ctx, "report", leasehold.Cron("CRON_TZ=UTC 0 3 * * *"),
//		func(ctx context.Context, fence uint64) error {
//			return sendReport(ctx, fence)
//		})
//
// A skipped job returns false and a nil error, and [OnSkip] reports the reason. A skip does not
// always mean that the work is done, so use [Client.Migrate] if your code depends on a version.
//
// If work returns an error or panics, the run is recorded as failed, with the reason described
// for [Run.FailWith]. However, if work returns after its context was canceled, the job is
// released so that another client can run it. This applies even if work returns nil, unless it
// never used the context. A run that reaches [MaxHold] is always recorded as failed.
//
// In addition to the errors of [Client.WithLock], RunJob returns:
//   - [ErrJobFailed] if the job has already failed and has no [Retries] left.
//   - [ErrJobMissed] if the job is not done and is not allowed to start, as with [NoLaterThan].
//   - [ErrNested] if the caller already holds key.
//   - [ErrTransaction] inside a [Transaction], unless you pass [OutsideEffect].
//   - [ErrLost] if the outcome may not have been recorded, so another client may run the job again.
func (c *Client) RunJob(ctx context.Context, key string, schedule Option, work func(ctx context.Context, fence uint64) error, options ...Option) (ran bool, err error) {
	ran, err = c.runJob(ctx, begin(key), append([]Option{schedule}, options...), work)
	if !ran && errors.Is(err, ErrSkipped) {
		return false, nil
	}
	return ran, err
}

// Migrate runs work once for a version, or waits while another client runs it. It returns nil only
// if the version is done. With [Retries], it repeats work that fails.
//
//	err := client.Migrate(ctx, "schema", "v42", func(ctx context.Context, fence uint64) error {
//		return applyMigrations(ctx)
//	})
//
// By default it waits until ctx is done. With [Wait], it returns [ErrNotAcquired] if another client
// is still running the job when the timeout elapses. Outcomes and other errors are the same as for
// [Client.RunJob].
func (c *Client) Migrate(ctx context.Context, key, version string, work func(ctx context.Context, fence uint64) error, options ...Option) error {
	r := onKey("begin", key, field{"version", version}, field{"migration", true})
	var failure error
	for failures := 0; ; failures++ {
		ran, err := c.runJob(ctx, r, options, work)
		retries, _ := r.get("retries").(int)
		switch {
		case !ran && errors.Is(err, ErrSkipped):
			return nil
		case !ran:
			return errors.Join(failure, err)
		case err == nil || failures >= retries || ctx.Err() != nil || errors.Is(err, ErrLost):
			return err
		}
		failure = err
	}
}

func (c *Client) runJob(ctx context.Context, r *request, options []Option, work func(context.Context, uint64) error) (ran bool, err error) {
	if err := c.checkNotHeldByLocker(r.key); err != nil {
		return false, err
	}
	err = c.withHold(ctx, r, options, func(h *Hold) error {
		ran = true
		var err error
		// Record a failure after an error or a panic. This is a no-op if the run has already finished.
		// Any error from recording is returned again by withHold's call to Release.
		defer func() {
			if cause := recover(); cause != nil {
				_ = (&Run{h}).record(false, int32(1), reasons.OfPanic(cause, h.storesMessages))
				panic(cause)
			}
			_ = (&Run{h}).record(false, int32(1), reasons.OfError(err, h.storesMessages))
		}()
		err = work(h.Context(), h.Fence())
		mayHaveSeenCancel := h.isContextUsed.Load() || r.get("migration") != nil && ctx.Err() != nil
		switch isStopped := h.Context().Err() != nil; {
		case isStopped && (err != nil || mayHaveSeenCancel):
			if err == nil {
				err = context.Cause(h.ctx)
			}
			_ = h.Release()
			return err
		case err == nil:
			return (&Run{h}).record(true, nil, "")
		default:
			return err
		}
	})
	if !ran {
		notifySkip(err, options)
	}
	return ran, err
}

// BeginJob starts a run if the job is due, and returns a [Run] that you must finish. The context
// applies only to the wait.
//
// It returns a [*Skip] error if the job is skipped, and [ErrJobFailed], [ErrJobMissed] or
// [ErrNested] as [Client.RunJob] does.
//
//	run, err := client.BeginJob(ctx, "report", leasehold.Every(time.Hour))
//	if errors.Is(err, leasehold.ErrSkipped) {
//		return nil
//	} else if err != nil {
//		return err
//	}
//	if err := sendReport(run.Context(), run.Fence()); err != nil {
//		return errors.Join(err, run.FailWith(err))
//	}
//	return run.Succeed()
func (c *Client) BeginJob(ctx context.Context, key string, schedule Option, options ...Option) (*Run, error) {
	if err := c.checkNotHeldByLocker(key); err != nil {
		return nil, err
	}
	return c.beginJob(ctx, key, append([]Option{schedule}, options...))
}

func (c *Client) beginJob(ctx context.Context, key string, options []Option) (*Run, error) {
	h, err := c.acquire(ctx, begin(key), options)
	if err != nil {
		notifySkip(err, options)
		return nil, err
	}
	return &Run{h}, nil
}

func begin(key string) *request { return onKey("begin", key, field{"wait_ms", millis(0)}) }

func notifySkip(err error, options []Option) {
	var skip *Skip
	for _, option := range options {
		if listener, ok := option.value.(*func(Skip)); ok && errors.As(err, &skip) {
			(*listener)(*skip)
		}
	}
}

// Succeed records the run as successful and releases the lock. It works even while the client is
// closing. It returns [ErrLost] if the result may not have been recorded, in which case another
// client may run the job again.
//
// While a [Transaction] that uses the run's context is open, Succeed returns [ErrTransaction] and the
// run continues, unless it was started with [OutsideEffect].
func (r *Run) Succeed() error {
	if r.transactions.Load() > 0 && !r.isOutsideEffect {
		return jobInsideError(r.Key())
	}
	return r.record(true, nil, "")
}

// Fail records the run as failed with the given exit code, and releases the lock. It returns the
// same errors as [Run.Succeed].
func (r *Run) Fail(code int) error { return r.record(false, int32(code), "") }

// FailWith records the run as failed and releases the lock. The types of cause and of the errors that
// it wraps appear in the job's status and history. See Config.FailureMessages to store its message.
// It returns the same errors as [Run.Succeed].
func (r *Run) FailWith(cause error) error {
	return r.record(false, nil, reasons.OfError(cause, r.storesMessages))
}

func (r *Run) record(ok bool, code any, reason string) error {
	err := r.end(true, func(began time.Time) error {
		r.recorded = ok
		result := onHold("end", r.numbers[0], field{"ok", ok}, field{"code", code})
		if reason != "" {
			result.set("failure_reason", strings.ToValidUTF8(fmt.Sprintf("%.*s", reasons.MaxLength, reason), "\uFFFD"))
		}
		if err := r.pipe.callToEnd(result, began, into(new(any))); err != nil {
			return &lostError{r.keys, fmt.Errorf("could not confirm that the job's result was recorded: %w", err)}
		}
		return nil
	})
	if err == nil && r.recorded != ok {
		return &lostError{r.keys, errors.New("the run had already finished, so this result was not recorded")}
	}
	return err
}

// notStarted is the part of a response that explains why a job did not start.
type notStarted struct{ Action, Reason, Message, Error string }

func (n notStarted) err() error {
	if n.Action == "skip" {
		return &Skip{n.Reason, n.Message}
	}
	return (&Problem{Type: "#" + n.Error, Detail: n.Message}).err()
}
