package leasehold

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// The cases that cannot apply to Go, beside those whose name ends with "(gateway)".
var inapplicable = map[string]string{
	"settings of TLS are not ignored":     "the TLS settings are part of the address",
	"an exit in a job counts by its code": "os.Exit runs no hook; TestAnExitInAJobCountsAsADeath has what happens instead",
}

// TestCases runs ../cases directly on the store. Its README.md says what the steps mean.
func TestCases(t *testing.T) {
	t.Parallel()
	runCases(t, redisURL, nil)
}

func TestCasesThroughAGateway(t *testing.T) {
	t.Parallel()
	runCases(t, ownStore(t), startGateway(t, ownStore(t), "--no-auth"))
}

func runCases(t *testing.T, store string, through *gateway) {
	skipped := 0
	for _, file := range check(filepath.Glob("../cases/*.txt")) {
		text := regexp.MustCompile(`(?m)^#.*\n`).ReplaceAllString(string(check(os.ReadFile(file))), "")
		for _, paragraph := range strings.Split(strings.TrimSpace(text), "\n\n") {
			lines := strings.Split(paragraph, "\n")
			name, steps := lines[0], lines[1:]
			// The child process renews each hold with a request of its own.
			if strings.HasSuffix(name, "(gateway)") || through != nil && name == "one request renews many holds" {
				continue
			}
			if inapplicable[name] != "" {
				skipped++
				continue
			}
			t.Run(name, func(t *testing.T) {
				t.Parallel()
				s := newStage(t)
				s.store, s.gateway = store, through
				// On a busy machine, the start of a child can outlast a lease of the case.
				for _, client := range []string{"first", "second", "metered", "both", "detour", "astray"} {
					if strings.Contains(strings.Join(steps, "\n"), " "+client+".") {
						s.thing(client)
					}
				}
				for _, step := range steps {
					s.play(strings.TrimSpace(step))
				}
			})
		}
	}
	if skipped != len(inapplicable) {
		t.Errorf("found only %d of the inapplicable cases", skipped)
	}
}

var stepPattern = regexp.MustCompile(`^(?:(\w+) = )?(?:(\d+) )?(later )?(\w+)\.(\w+)\((.*?)\)(?: -> (.+))?$`)

func (s *stage) play(step string) {
	s.t.Log(step)
	parts := stepPattern.FindStringSubmatch(step)
	name, times, isLater, thing, verb, expected := parts[1], parts[2], parts[3] != "", s.thing(parts[4]), parts[5], parts[7]
	a := s.arguments(parts[6])
	if isLater {
		n, _ := strconv.Atoi(times)
		s.things[name] = s.begin(s.ctx, max(n, 1), func(ctx context.Context) (any, error) {
			return s.call(ctx, thing, verb, a)
		})
		return
	}
	limit := patience
	if s.alarm > 0 {
		limit, s.alarm = s.alarm, 0
	}
	ctx, cancel := context.WithTimeout(s.ctx, limit)
	defer cancel()
	result, err := s.call(ctx, thing, verb, a)
	if err != nil && !isExpected(err, expected) {
		s.t.Fatalf("got the error %v", err)
	}
	if err == nil && !fits(result, expected) {
		s.t.Fatalf("got %+v", result)
	}
	if h := holdIn(result); err == nil && h != nil {
		if last := s.fences[h.keys[0]]; h.Fence() < last || h.Fence() == last && verb != "adopt" {
			s.t.Fatalf("got the fencing token %d after %d", h.Fence(), last)
		}
		s.fences[h.keys[0]] = h.Fence()
	}
	s.things[name] = result
}

var errorClasses = map[string]error{
	"NotAcquired": ErrNotAcquired, "Nested": ErrNested, "Deadlock": ErrDeadlock, "Lost": ErrLost,
	"JobFailed": ErrJobFailed, "JobMissed": ErrJobMissed, "Mistake": ErrInvalid,
	"InProgress": ErrInProgress, "PayloadMismatch": ErrPayloadMismatch, "Superseded": ErrSuperseded,
	"Cancelled": context.Canceled, "TimeoutError": context.DeadlineExceeded,
}

func isExpected(err error, expected string) bool {
	class, text, _ := strings.Cut(expected, ": ")
	kind := errorClasses[class]
	if class == "Error" {
		kind = ErrInvalid
		if text == "no answer" {
			kind = ErrUnavailable
		}
	}
	// An error names an option as the protocol does: `at` is `at_unix_ms`.
	text = strings.TrimSuffix(text, "`")
	return errors.Is(err, kind) && (text == "no answer" || strings.Contains(err.Error(), text))
}

func fits(result any, expected string) bool {
	var bound int
	if _, err := fmt.Sscanf(expected, "at most %d", &bound); err == nil {
		return result.(int) <= bound
	}
	if _, err := fmt.Sscanf(expected, "at least %d", &bound); err == nil {
		return result.(int) >= bound
	}
	if expected == "" {
		return true
	}
	var got, wanted any
	check(0, json.Unmarshal(check(json.Marshal(result)), &got))
	return json.Unmarshal([]byte(expected), &wanted) == nil && isLike(got, wanted)
}

func isLike(got, wanted any) bool {
	switch wanted := wanted.(type) {
	case []any:
		list, ok := got.([]any)
		return ok && slices.EqualFunc(list, wanted, isLike)
	case map[string]any:
		fields, ok := got.(map[string]any)
		for name, part := range wanted {
			ok = ok && isLike(fields[name], part)
		}
		return ok
	}
	return got == wanted
}

// The arguments of a step.
type arguments struct {
	texts    []string
	numbers  []int
	schedule Option
	options  []Option
	reason   string
}

func (s *stage) arguments(list string) (a arguments) {
	var values []any
	check(0, json.Unmarshal([]byte("["+list+"]"), &values))
	for _, value := range values {
		switch value := value.(type) {
		case float64:
			a.numbers = append(a.numbers, int(value))
		case string:
			if name, ok := strings.CutPrefix(value, "$"); ok {
				if client, ok := s.thing(name).(*Client); ok {
					value = client.config.Store
				} else {
					value = s.thing(name).(string)
				}
			}
			a.texts = append(a.texts, value)
		case map[string]any:
			for name, value := range value {
				a.add(name, value)
			}
		}
	}
	return a
}
