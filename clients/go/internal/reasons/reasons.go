// Package reasons turns an error or a panic into a job's failure reason. By default a reason contains
// only types and a location, because messages can contain secrets.
package reasons

import (
	"fmt"
	"path"
	"runtime"
	"strings"
)

const (
	// MaxLength is how many characters of a failure reason are sent. The child truncates it
	// further.
	MaxLength = 4000
	// maxCauses also ends the search if errors wrap each other in a cycle.
	maxCauses = 8
)

// OfError uses fmt for the message, which recovers if the Error method panics.
func OfError(err error, withMessage bool) string {
	if err == nil {
		return ""
	}
	kind := fmt.Sprintf("%T", err)
	switch {
	case !withMessage:
		return kind + describeCauses(err)
	case strings.HasPrefix(kind, "*errors.") || strings.HasPrefix(kind, "*fmt."):
		// The types behind errors.New and fmt.Errorf are not informative. The empty first line tells
		// the engine that there is no type to store if history is off.
		return "\n" + fmt.Sprint(err)
	}
	return kind + ": " + fmt.Sprint(err)
}

// OfPanic must be called by the deferred function that recovered value, while the stack still
// shows where the panic occurred.
func OfPanic(value any, withMessage bool) string {
	if withMessage {
		return fmt.Sprint("panic: ", value)
	}
	var callers [32]uintptr
	// Skip runtime.Callers, this function and the deferred function.
	frames := runtime.CallersFrames(callers[:runtime.Callers(3, callers[:])])
	frame, hasMore := frames.Next()
	for hasMore && (strings.HasPrefix(frame.Function, "runtime.") || strings.HasPrefix(frame.Function, "internal/runtime/")) {
		frame, hasMore = frames.Next()
	}
	return fmt.Sprintf("panic(%T) at %s:%d%s", value, path.Base(frame.File), frame.Line, describeCauses(value))
}

func describeCauses(value any) (text string) {
	defer func() { _ = recover() }() // Unwrap panics on a nil pointer, and the run must still be recorded
	for queue, i := []any{value}, 0; i < min(len(queue), maxCauses+1); i++ {
		if i > 0 && queue[i] != nil {
			text += fmt.Sprintf(", caused by %T", queue[i])
		}
		switch err := queue[i].(type) {
		case interface{ Unwrap() error }:
			queue = append(queue, err.Unwrap())
		case interface{ Unwrap() []error }:
			for _, cause := range err.Unwrap() {
				queue = append(queue, cause)
			}
		}
	}
	return text
}
