package leasehold

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

func ms(n int) time.Duration { return time.Duration(n) * time.Millisecond }

// add turns an option of the gateway into an option of this package.
func (a *arguments) add(name string, value any) {
	text, _ := value.(string)
	number, _ := value.(float64)
	n := int(number)
	option, known := map[string]Option{
		"ttl_ms": TTL(ms(n)), "wait_ms": Wait(ms(n)), "max_hold_ms": MaxHold(ms(n)), "owner": Owner(text), "note": Note(text),
		"shared": Shared(), "slots": Slots(n), "stored_slots": StoredSlots(), "units": Units(n), "detached": Detached(),
		"fail_on_deadlock": FailOnDeadlock(), "permits": Permits(n), "burst": Burst(n), "away": FailOpen(),
		"every_ms": Every(ms(n)), "cron": Cron(text), "version": Version(text), "zone": Zone(text),
		"retries": Retries(n), "no_later_than_ms": NoLaterThan(ms(n)), "too_long_after_ms": TooLongAfter(ms(n)),
		"newest": Newest(), "sequence": Sequence(uint64(n)), "keep_ms": Keep(ms(n)), "payload": Payload(text), "for_ms": For(ms(n)),
		"at_ms": At(time.UnixMilli(int64(n))), "since_ms": Since(time.UnixMilli(int64(n))),
	}[name]
	switch {
	case name == "reason":
		a.reason = text
	case !known:
		panic("no option " + name)
	case name == "every_ms" || name == "cron" || name == "version":
		a.schedule = option
	case value == nil:
		a.options = append(a.options, Wait(Forever))
	default:
		a.options = append(a.options, option)
	}
}

// A stage has the things of one case.
type stage struct {
	t       *testing.T
	store   string
	gateway *gateway // nil for direct access
	ctx     context.Context
	things  map[string]any
	fences  map[string]uint64
	alarm   time.Duration
	log     transcript
}

func newStage(t *testing.T) *stage {
	ctx, cancel := context.WithCancel(background)
	t.Cleanup(cancel)
	return &stage{t: t, store: redisURL, ctx: ctx, things: map[string]any{"program": nil}, fences: map[string]uint64{}}
}

// thing makes a relay or a client when it is first asked for.
func (s *stage) thing(name string) any {
	if thing, ok := s.things[name]; ok {
		return thing
	}
	target := redisAddr
	if s.gateway != nil {
		target = s.gateway.address
	}
	switch name {
	case "gateway1", "gateway2", "down":
		s.things[name] = startRelayTo(s.t, "127.0.0.1", target)
	case "meter":
		s.things[name] = startRelayTo(s.t, "[::1]", target)
	case "first", "second", "metered", "both", "detour", "astray":
		s.things[name] = s.client(s.urlOf(name))
		s.t.Cleanup(func() { // or Close would wait for the store
			for _, thing := range s.things {
				if way, ok := thing.(*relay); ok {
					way.step("thaw")
				}
			}
		})
	default:
		s.t.Fatalf("no thing %s", name)
	}
	return s.things[name]
}

func (s *stage) urlOf(client string) string {
	via := func(name string) string {
		address := s.thing(name).(*relay).address
		if s.gateway != nil {
			return "http://" + address
		}
		return strings.Replace(s.store, redisAddr, address, 1)
	}
	if name, ok := map[string]string{"first": "gateway1", "second": "gateway2", "metered": "meter"}[client]; ok {
		return via(name)
	}
	switch {
	case s.gateway == nil:
		return s.store
	case client == "detour":
		s.thing("down").(*relay).kill()
		return via("down") + "," + via("gateway2")
	case client == "astray":
		return via("gateway1") + "/nowhere," + via("gateway2")
	}
	return via("gateway1") + "," + via("gateway2")
}

func (s *stage) client(store string) *Client {
	return openWith(s.t, Config{Store: store, Logger: slog.New(slog.NewTextHandler(&s.log, nil))})
}

func holdIn(thing any) *Hold {
	switch thing := thing.(type) {
	case *Hold:
		return thing
	case *Run:
		if thing != nil {
			return thing.Hold
		}
	case *Leadership:
		if thing != nil {
			return thing.Hold
		}
	}
	return nil
}

func (s *stage) call(ctx context.Context, thing any, verb string, a arguments) (any, error) {
	switch thing := thing.(type) {
	case nil:
		return s.programStep(verb, a), nil
	case *relay:
		return thing.step(verb), nil
	case *Client:
		return s.clientStep(ctx, thing, verb, a)
	case *calls:
		return s.callsStep(thing, verb, a)
	case workerStep:
		return thing(verb, a), nil
	case chan Event:
		for {
			if event := receive(s.t, thing); event.Kind != "trouble" {
				return event, nil
			}
		}
	}
	return s.holdStep(ctx, thing, verb, a)
}

func nothing(context.Context, uint64) error { return nil }

func (s *stage) clientStep(ctx context.Context, c *Client, verb string, a arguments) (any, error) {
	texts := append(slices.Clone(a.texts), "", "")
	key, second := texts[0], texts[1]
	switch verb {
	case "acquire":
		return c.Acquire(ctx, key, a.options...)
	case "acquire_any":
		return c.AcquireAny(ctx, a.texts, a.options...)
	case "partitions":
		return s.worker(c, a), nil
	case "idempotent":
		failure := errors.New("the work has failed")
		result, err := Idempotent(ctx, c, key, func(context.Context, uint64) (string, error) {
			if second == "fail" {
				return "", failure
			}
			return second, nil
		}, a.options...)
		if err == failure {
			return "failed", nil
		}
		return result, err
	case "freeze":
		return c.Freeze(ctx, key, a.reason, a.options...)
	case "unfreeze":
		return c.Unfreeze(ctx, key)
	case "adopt":
		return c.Adopt(ctx, key, second)
	case "campaign":
		return c.Campaign(ctx, key, second, a.options...)
	case "begin":
		run, err := c.BeginJob(ctx, key, a.schedule, a.options...)
		if errors.Is(err, ErrSkipped) {
			return nil, nil
		}
		return run, err
	case "take":
		decision, err := c.Take(ctx, key, second, a.options...)
		return decision.Allowed, err
	case "retry_after":
		decision, err := c.Take(ctx, key, second)
		return int(decision.RetryAfter.Milliseconds()), err
	case "leader":
		return c.Leader(ctx, key)
	case "inspect":
		return c.Inspect(ctx, key)
	case "jobs":
		return c.Jobs(ctx, key)
	case "history":
		return c.History(ctx, key, a.options...)
	case "break":
		return c.Break(ctx, key, a.reason)
	case "events", "observe":
		events, follow := make(chan Event, 100), c.Watch
		if verb == "observe" {
			follow = c.Observe
		}
		go follow(s.ctx, key, func(event Event) error {
			events <- event
			return nil
		})
		return events, nil
	case "nest":
		return true, c.WithLock(ctx, key, func(ctx context.Context, _ uint64) error {
			return c.WithLock(ctx, second, nothing)
		})
	case "decorated": // Go has no decorators: the function is wrapped by hand
		wasHeld := false
		work := func(context.Context, uint64) error {
			wasHeld = len(status(c, second).Holders) == 1
			return nil
		}
		if key == "locked" {
			err := c.WithLock(ctx, second, work)
			return wasHeld, err
		}
		_, err := c.RunJob(ctx, second, a.schedule, work)
		return wasHeld, err
	case "block":
		return s.block(func(ctx context.Context, work work) error { return c.WithLock(ctx, key, work) }, c), nil
	case "forever":
		s.block(func(ctx context.Context, work work) error {
			if key == "lead" {
				return c.Lead(ctx, second, "", work, a.options...)
			}
			return c.WithLock(ctx, second, work, a.options...)
		}, c)
		return nil, nil
	case "child":
		return s.child(startScene(s.t, key, c.config.Store, second, a.numbers[0]), key), nil
	}
	panic("a client has no step " + verb)
}

func (s *stage) child(child *scene, name string) any {
	if name == "die beside a child" {
		// A stream looks at intervals, so the process waits until its request was seen.
		eventually(s.t, func() bool { return len(s.things["events"].(chan Event)) > 0 })
		fmt.Fprintln(child.input)
	} else {
		receive(s.t, child.gone) // its own child releases the holds after its end
	}
	receive(s.t, later(child.Wait))
	// Windows has no signals, and Kill gives the exit code 1.
	isKilled := runtime.GOOS == "windows" && name == "die beside a child" && child.ProcessState.ExitCode() == 1
	if isKilled || !child.ProcessState.Exited() {
		return nil
	}
	return child.ProcessState.ExitCode()
}

func (s *stage) holdStep(ctx context.Context, thing any, verb string, a arguments) (any, error) {
	h := holdIn(thing)
	switch verb {
	case "key":
		return h.Key(), nil
	case "check":
		return nil, h.Err()
	case "remaining":
		return h.Remaining(), nil
	case "release":
		err := h.Release()
		if errors.Is(err, ErrLost) {
			return false, nil
		}
		return true, err
	case "renewal":
		awaitRenewal(s.t, h)
		return nil, nil
	case "loss":
		receive(s.t, h.Context().Done())
		want(s.t, context.Cause(h.Context()), ErrLost)
		return nil, nil
	case "detach":
		return h.Detach(ctx)
	case "proclaim":
		return nil, thing.(*Leadership).Proclaim(ctx, a.texts[0])
	case "succeed":
		return nil, thing.(*Run).Succeed()
	case "fail":
		return nil, thing.(*Run).Fail(append(a.numbers, 1)[0])
	}
	panic("a hold has no step " + verb)
}

type work = func(context.Context, uint64) error

// calls are the calls of a step that go on. A block is one such call, and waits for an order.
type calls struct {
	cancel  context.CancelFunc
	ended   atomic.Int64
	results []any
	errs    []error

	client *Client
	inside context.Context
	orders chan func() error
}

func (s *stage) begin(ctx context.Context, n int, call func(context.Context) (any, error)) *calls {
	ctx, cancel := context.WithCancel(ctx)
	s.t.Cleanup(cancel)
	c := &calls{cancel: cancel, results: make([]any, n), errs: make([]error, n)}
	for i := range c.results {
		go func(i int) {
			c.results[i], c.errs[i] = call(ctx)
			c.ended.Add(1)
		}(i)
	}
	return c
}

func (s *stage) block(with func(context.Context, work) error, client *Client) *calls {
	begun, orders := make(chan context.Context), make(chan func() error, 1)
	c := s.begin(s.ctx, 1, func(ctx context.Context) (any, error) {
		return true, with(ctx, func(ctx context.Context, _ uint64) error {
			begun <- ctx
			select {
			case order := <-orders:
				return order()
			case <-ctx.Done():
				return nil
			}
		})
	})
	c.client, c.orders, c.inside = client, orders, receive(s.t, begun)
	return c
}

func (s *stage) callsStep(c *calls, verb string, a arguments) (any, error) {
	switch verb {
	case "cancel":
		c.cancel()
	case "ended":
		return int(c.ended.Load()), nil
	case "end":
		begun := time.Now()
		eventually(s.t, func() bool { return int(c.ended.Load()) == len(c.results) })
		if len(a.numbers) > 0 && time.Since(begun) > ms(a.numbers[0]) {
			s.t.Fatalf("the calls took %v", time.Since(begun))
		}
		return c.results[0], errors.Join(c.errs...)
	case "lock":
		c.orders <- func() error { return c.client.WithLock(c.inside, a.texts[0], nothing, a.options...) }
	case "lock_all":
		c.orders <- func() error {
			return c.client.WithLocks(c.inside, a.texts, func(context.Context, map[string]uint64) error { return nil }, a.options...)
		}
	case "spawn": // a goroutine that outlives its caller drops the cancellation
		return s.begin(background, 1, func(context.Context) (any, error) {
			return true, c.client.WithLock(context.WithoutCancel(c.inside), a.texts[0], nothing, a.options...)
		}), nil
	case "warning":
		eventually(s.t, func() bool { return s.log.count(a.texts[0]) > 0 })
	default:
		panic("calls have no step " + verb)
	}
	return nil, nil
}

// A workerStep carries out the steps of a worker whose work ignores its stop until "finish".
type workerStep func(verb string, a arguments) any

func (s *stage) worker(c *Client, given arguments) workerStep {
	var begun, stopped, ended atomic.Int64
	ctx, stop := context.WithCancel(s.ctx)
	mayEnd := make(chan struct{})
	finish := sync.OnceFunc(func() { close(mayEnd) })
	s.t.Cleanup(finish)
	s.t.Cleanup(stop)
	result := later(func() error {
		return c.OwnPartitions(ctx, given.texts[0], Numbered(given.numbers[0]), func(ctx context.Context, _ *Partition) error {
			begun.Add(1)
			<-ctx.Done()
			stopped.Add(1)
			<-mayEnd
			ended.Add(1)
			return nil
		}, given.options...)
	})
	return func(verb string, a arguments) any {
		switch verb {
		case "begun":
			return int(begun.Load())
		case "works":
			eventually(s.t, func() bool {
				return slices.Equal(a.numbers, []int{int(begun.Load() - stopped.Load()), int(stopped.Load() - ended.Load())})
			})
		case "warning":
			eventually(s.t, func() bool { return s.log.count(a.texts[0]) > 0 })
		case "finish":
			finish()
		case "leave":
			finish()
			stop()
			want(s.t, receive(s.t, result), context.Canceled)
		default:
			panic("a worker has no step " + verb)
		}
		return nil
	}
}

func (s *stage) operate(words ...string) (code int, output []byte) {
	cmd := exec.Command(os.Getenv("LEASEHOLD_PROGRAM"), append(words, "--store", s.store)...)
	output, _ = cmd.Output()
	return cmd.ProcessState.ExitCode(), output
}

func (s *stage) programStep(verb string, a arguments) (result any) {
	switch verb {
	case "sleep":
		time.Sleep(ms(a.numbers[0]))
	case "busy": // no goroutine can keep the others from running
		time.Sleep(ms(a.numbers[0] * a.numbers[1]))
	case "collect":
		runtime.GC()
	case "alarm":
		s.alarm = ms(a.numbers[0])
	case "copy":
		result = s.client(a.texts[0])
	case "why", "resume":
		result, _ = s.operate(verb, a.texts[0])
	case "slots":
		result, _ = s.operate(verb, a.texts[0], a.texts[1])
	case "pause":
		result, _ = s.operate(verb, a.texts[0], "--reason", "it moves")
	case "deadlock":
		var why struct{ Deadlock []string }
		eventually(s.t, func() bool {
			code, output := s.operate("why", a.texts[0], "--json")
			return code == 1 && json.Unmarshal(output, &why) == nil
		})
		result = why.Deadlock
	default:
		panic("the program has no step " + verb)
	}
	return result
}
