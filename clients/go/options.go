package leasehold

// This file contains the Option type and the requests that options are applied to. Most options are
// generated, in requests_gen.go.

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"time"
	"unicode/utf8"
)

// An Option configures a single call. A call returns [ErrInvalid] if it does not support an option.
type Option struct {
	ops   string // space-separated operations that accept this option
	name  string
	value any
}

// Forever can be passed to [Wait] to wait until the context is done.
const Forever time.Duration = math.MaxInt64

// Wait sets how long a call waits. Zero makes a single attempt. The default is [Forever] for locks,
// pools, elections, idempotency keys and [Client.Migrate], and zero for other jobs and rate limits.
// For a lock inside a [Transaction], it is 30 seconds.
func Wait(d time.Duration) Option {
	if d == Forever {
		return Option{waitOps, "wait_ms", nil}
	}
	if err := checkUnit("Wait", d, minShortDuration); err != nil {
		return Option{waitOps, "wait_ms", err}
	}
	return Option{waitOps, "wait_ms", millis(max(d, 0))}
}

// OnSkip sets a function that receives the reason when a job is skipped. It runs before the call
// returns.
func OnSkip(listener func(Skip)) Option {
	return Option{"begin", "on_skip", &listener} // a pointer keeps Option comparable
}

// minShortDuration is the minimum for settings where a fraction of a millisecond is plausible, such as
// the time left until a deadline.
const minShortDuration = 100 * time.Microsecond

// checkUnit rejects a duration that is so short that its unit must be missing, as in TTL(30).
func checkUnit(name string, d, minimum time.Duration) error {
	if d == 0 || d.Abs() >= minimum {
		return nil
	}
	return fmt.Errorf("%w: %s is only %d nanoseconds, which is the unit of a time.Duration. Multiply by a unit, as in 30*time.Second", ErrInvalid, name, d)
}

// durationValue returns the value of a duration option, or an error that the call will return.
func durationValue(name string, d time.Duration) any {
	if err := checkUnit(name, d, time.Millisecond); err != nil {
		return err
	}
	return millis(d)
}

// millis rounds up, so that a short duration does not become zero.
func millis(d time.Duration) int64 {
	if d%time.Millisecond > 0 {
		return d.Milliseconds() + 1
	}
	return d.Milliseconds()
}

// A request is a message to the child. It gets its id when it is sent.
type request struct {
	op string
	// Most requests refer to a key or a hold. Keeping those out of fields avoids an allocation.
	subject string // "key", "hold", or empty
	key     string
	hold    int64
	fields  []field
	isID    bool // key is an idempotent transaction's id

	// These only matter inside a transaction, and are not sent.
	isReleasedAtOnce, isOutsideEffect, hasWaitOption bool
	isWaitImplied                                    bool // wait_ms is the default inside a transaction
}

// A field is a request parameter. It is omitted if its value is nil.
type field struct {
	name  string
	value any
}

func newRequest(op string, fields ...field) *request { return &request{op: op, fields: fields} }

func onKey(op, key string, fields ...field) *request {
	return &request{op: op, subject: "key", key: key, fields: fields}
}

func onHold(op string, number int64, fields ...field) *request {
	return &request{op: op, subject: "hold", hold: number, fields: fields}
}

// get returns the value of a field, or nil.
func (r *request) get(name string) any {
	for _, f := range r.fields {
		if f.name == name {
			return f.value
		}
	}
	return nil
}

func (r *request) set(name string, value any) {
	for i := range r.fields {
		if r.fields[i].name == name {
			r.fields[i].value = value
			return
		}
	}
	if value != nil {
		r.fields = append(r.fields, field{name, value})
	}
}

// isOneOf reports whether the request's operation is in the space-separated list ops.
func (r *request) isOneOf(ops string) bool {
	for op := ""; ops != ""; {
		if op, ops, _ = strings.Cut(ops, " "); op == r.op {
			return true
		}
	}
	return false
}

// apply adds the options to the request and validates it.
func (r *request) apply(options []Option) error {
	for _, option := range options {
		if !r.isOneOf(option.ops) {
			return fmt.Errorf("%w: %s does not support the option %q", ErrInvalid, r.op, option.name)
		}
		if err, isBad := option.value.(error); isBad {
			return err
		}
		switch option.name {
		case "on_skip":
		case "until_commit":
			r.isReleasedAtOnce = option.value == false
		case "outside_effect":
			r.isOutsideEffect = true
		default:
			r.hasWaitOption = r.hasWaitOption || option.name == "wait_ms"
			r.set(option.name, option.value)
		}
	}
	// JSON encoding replaces invalid bytes, which would make distinct keys collide.
	if !utf8.ValidString(r.key) {
		return notUTF8("key")
	}
	for _, f := range r.fields {
		texts, _ := f.value.([]string)
		if text, ok := f.value.(string); ok {
			texts = []string{text}
		}
		if slices.ContainsFunc(texts, func(text string) bool { return !utf8.ValidString(text) }) {
			return notUTF8(f.name)
		}
	}
	return nil
}

func notUTF8(name string) error {
	return fmt.Errorf("%w: %s is not valid UTF-8. Encode binary data first, for example with %%x", ErrInvalid, name)
}
