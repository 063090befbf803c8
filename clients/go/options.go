package leasehold

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"time"
	"unicode/utf8"
)

// An Option changes one call. A call that has no use for an option fails with [ErrInvalid].
type Option struct {
	ops   string // the requests that take it
	name  string
	value any
}

const (
	lockOps  = "acquire acquire_all"
	claimOps = lockOps + " campaign"
	holdOps  = claimOps + " begin"
)

// Forever is the argument of [Wait] for a wait that only its context ends.
const Forever time.Duration = math.MaxInt64

// Wait limits the wait. Zero tries once. The default is [Forever] for locks and elections, and zero
// for jobs and rates.
func Wait(d time.Duration) Option {
	if d == Forever {
		return Option{holdOps + " take", "wait_ms", nil}
	}
	return Option{holdOps + " take", "wait_ms", millis(max(d, 0))}
}

// TTL is how long a hold lasts after its last renewal. The default is 30 seconds.
func TTL(d time.Duration) Option { return Option{holdOps, "ttl_ms", millis(d)} }

// MaxHold ends a hold after this time, so that work that hangs does not keep it. Its context ends
// a twentieth of the TTL earlier.
func MaxHold(d time.Duration) Option { return Option{holdOps, "max_hold_ms", millis(d)} }

// Owner is the name of the holder that others see.
func Owner(name string) Option { return Option{holdOps, "owner", name} }

// Note is a text that others see beside the owner of a lock.
func Note(text string) Option { return Option{lockOps, "note", text} }

// Shared takes a read lock, which excludes only those without this option.
func Shared() Option { return Option{lockOps, "shared", true} }

// Slots makes the key a semaphore. All its users must give the same number.
func Slots(n int) Option { return Option{lockOps, "slots", n} }

// Units takes n of the [Slots] instead of one.
func Units(n int) Option { return Option{lockOps, "units", n} }

// Detached allows [Hold.Detach].
func Detached() Option { return Option{"acquire", "detached", true} }

// FailOnDeadlock lets a wait fail with [ErrDeadlock] if it is part of a deadlock. A call waits
// inside the hold from whose context its own context is derived. If that is the hold of a callback,
// the holds around the callback count too.
func FailOnDeadlock() Option { return Option{claimOps, "on_deadlock", "fail"} }

// Every is the schedule of a job that runs once in each period of this length.
func Every(d time.Duration) Option { return Option{"begin", "every_ms", millis(d)} }

// Cron is the schedule of a job that runs once for each time of this expression.
func Cron(expression string) Option { return Option{"begin", "cron", expression} }

// Version is the schedule of a job that runs once for this version. See also [Client.Migrate].
func Version(version string) Option { return Option{"begin", "version", version} }

// Zone is the time zone of [Cron], as in "Europe/Berlin". The default is UTC.
func Zone(name string) Option { return Option{"begin", "zone", name} }

// AtLeast is the shortest time between the beginnings of two runs.
func AtLeast(d time.Duration) Option { return Option{"begin", "at_least_ms", millis(d)} }

// Retries lets later calls repeat a failed job n times.
func Retries(n int) Option { return Option{"begin", "retries", n} }

// NoLaterThan gives [ErrJobMissed] if the period began longer ago. The default has no limit.
func NoLaterThan(d time.Duration) Option { return Option{"begin", "no_later_than_ms", millis(d)} }

// TooLongAfter marks a longer run as unhealthy. The run goes on.
func TooLongAfter(d time.Duration) Option { return Option{"begin", "too_long_after_ms", millis(d)} }

// AlarmAfter lets monitors raise an alarm only if no run has succeeded for this time.
func AlarmAfter(d time.Duration) Option { return Option{"begin", "alarm_after_ms", millis(d)} }

// OnSkip calls listener before a call returns without a run of the job.
func OnSkip(listener func(Skip)) Option {
	return Option{"begin", "on_skip", &listener} // with a pointer, options stay comparable
}

// Permits takes n permits of a rate instead of one, all or none.
func Permits(n int) Option { return Option{"take", "permits", n} }

// Burst is the number of permits after an idle time. The default is those of one period.
func Burst(n int) Option { return Option{"take", "burst", n} }

// FailOpen lets this process keep to a rate alone while the store is unavailable.
func FailOpen() Option { return Option{"take", "away", "open"} }

// At limits a history to this moment.
func At(t time.Time) Option { return Option{"history", "at_unix_ms", t.UnixMilli()} }

// Since limits a history to this moment and later.
func Since(t time.Time) Option { return Option{"history", "since_unix_ms", t.UnixMilli()} }

// millis rounds up, so that a short time does not become zero.
func millis(d time.Duration) int64 {
	if d%time.Millisecond > 0 {
		return d.Milliseconds() + 1
	}
	return d.Milliseconds()
}

// A request is a line for the child, without its id.
type request map[string]any

// apply adds the options to the request, and checks it.
func (r request) apply(options []Option) error {
	for _, option := range options {
		if !slices.Contains(strings.Fields(option.ops), r["op"].(string)) {
			return fmt.Errorf("%w: %s has no option %q", ErrInvalid, r["op"], option.name)
		}
		r[option.name] = option.value
		if option.value == nil || option.name == "on_skip" {
			delete(r, option.name)
		}
	}
	// JSON would replace the bad bytes, and different keys would become one.
	for name, value := range r {
		texts, _ := value.([]string)
		if text, ok := value.(string); ok {
			texts = []string{text}
		}
		if slices.ContainsFunc(texts, func(text string) bool { return !utf8.ValidString(text) }) {
			return fmt.Errorf("%w: %s is not UTF-8: encode binary data, as with %%x", ErrInvalid, name)
		}
	}
	return nil
}
