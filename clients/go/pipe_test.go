package leasehold

// The test plays the child, for the orders of events that a real child shows only by chance.

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"math"
	"net"
	"os"
	"strings"
	"testing"
	"time"
)

const hourMs = 3_600_000

type fakeChild struct {
	t      *testing.T
	client *Client
	pipe   *pipe
	socket net.Conn
	input  *bufio.Reader
}

func openFake(t *testing.T, logger *slog.Logger) *fakeChild {
	t.Parallel()
	listener := check(net.Listen("unix", fmt.Sprintf("@leasehold-%d-%s", os.Getpid(), t.Name())))
	defer listener.Close()
	f := &fakeChild{t: t}
	config := Config{DefaultStore: true, Command: []string{"env", "SCENE=bridge", os.Args[0], listener.Addr().String()}, Logger: logger}
	config.ResponseTimeout = time.Hour
	opened := later(func() (err error) {
		f.client, err = config.Open(background)
		return err
	})
	f.socket = check(listener.Accept())
	f.socket.SetDeadline(time.Now().Add(patience))
	f.input = bufio.NewReader(f.socket)
	f.answer(f.expect("open"), `{"protocol":1,"version":"`+minVersion+`"}`)
	want(t, receive(t, opened), nil)
	f.pipe = pipeOf(f.client)
	t.Cleanup(func() {
		f.socket.Close()
		f.client.Close()
	})
	return f
}

type fakeRequest struct {
	ID, Hold, Stream int64
	Op, Token        string
	Holds            []int64
}

// expect leaves probes without an answer, unless op is "probe".
func (f *fakeChild) expect(op string) (r fakeRequest) {
	f.t.Helper()
	text, err := f.input.ReadBytes('\n')
	if json.Unmarshal(text, &r); r.Op == "remaining" && len(r.Holds) == 0 {
		if r.Op = "probe"; op != "probe" {
			return f.expect(op)
		}
	}
	if err != nil || r.Op != op {
		f.t.Fatalf("got the request %q and %v, want %s", text, err, op)
	}
	return r
}

// watchdog runs a step between two looks of the watchdog.
func (f *fakeChild) watchdog(step func(*watchdog)) {
	f.pipe.mu.Lock()
	defer f.pipe.mu.Unlock()
	step(&f.pipe.watchdog)
}

// silence returns after a look that has counted some silence.
func (f *fakeChild) silence() (silence time.Duration) {
	eventually(f.t, func() bool {
		f.watchdog(func(w *watchdog) { silence = w.silence })
		return silence > 0 && !f.pipe.heard.Load()
	})
	return silence
}

func (f *fakeChild) say(line string) {
	f.t.Helper()
	want(f.t, errOf(fmt.Fprintln(f.socket, line)), nil)
}

func (f *fakeChild) answer(r fakeRequest, value string) {
	f.say(fmt.Sprintf(`{"id":%d,"value":%s}`, r.ID, value))
}

func grantOf(number, leftMs int) string {
	return fmt.Sprintf(`{"holds":[{"hold":%d,"fence":%d,"left_ms":%d}],"waited_ms":0}`, number, uint64(math.MaxUint64), leftMs)
}

func (f *fakeChild) acquireLater() <-chan *Hold {
	result := make(chan *Hold, 1)
	go func() {
		h, _ := f.client.Acquire(background, "k")
		result <- h
	}()
	return result
}

// hold grants a hold for an hour.
func (f *fakeChild) hold(number int) *Hold {
	result := f.acquireLater()
	f.answer(f.expect("acquire"), grantOf(number, hourMs))
	return receive(f.t, result)
}

// moveDeadline stands for the passing of time.
func moveDeadline(h *Hold, monotonic, wall time.Duration) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.deadline = deadline{h.deadline.monotonic.Add(-monotonic), h.deadline.wall.Add(-wall)}
}

func TestEitherClockEndsAHold(t *testing.T) {
	f := openFake(t, nil)
	suspended, setBack := f.hold(1), f.hold(2)
	first, second := suspended.ctx.Done(), setBack.ctx.Done()
	moveDeadline(suspended, 0, time.Hour)
	moveDeadline(setBack, time.Hour, 0)
	receive(t, first)
	receive(t, second)
	want(t, context.Cause(suspended.Context()), ErrLost)
}

func TestAContextReadsTheClock(t *testing.T) {
	f := openFake(t, nil)
	asked, selected := f.hold(1), f.hold(2)
	asked.pipe.mu.Lock() // the timer has not had its turn
	defer asked.pipe.mu.Unlock()
	moveDeadline(asked, time.Hour, time.Hour)
	moveDeadline(selected, time.Hour, time.Hour)
	want(t, asked.Context().Err(), context.Canceled)
	if !isDone(selected.Context().Done()) {
		t.Fatal("Done is open after the deadline")
	}
}

func TestADeadlineCountsFromTheQuestion(t *testing.T) {
	f := openFake(t, nil)
	result := f.acquireLater()
	r := f.expect("acquire")
	time.Sleep(300 * time.Millisecond)
	f.answer(r, grantOf(1, hourMs))
	h := receive(t, result)
	if h.Remaining() > time.Hour-300*time.Millisecond || h.Fence() != math.MaxUint64 {
		t.Fatalf("got %v and the token %d", h.Remaining(), h.Fence())
	}
	moveDeadline(h, 21*time.Minute, 21*time.Minute)
	r = f.expect("remaining")
	time.Sleep(300 * time.Millisecond)
	f.answer(r, fmt.Sprint([]int{hourMs}))
	eventually(t, func() bool { return h.Remaining() > 50*time.Minute })
	if h.Remaining() > time.Hour-300*time.Millisecond {
		t.Fatalf("got %v", h.Remaining())
	}
}

func TestAFastClockOfTheChildStretchesNoHold(t *testing.T) {
	f := openFake(t, nil)
	result := f.acquireLater()
	f.answer(f.expect("acquire"), strings.Replace(grantOf(1, hourMs), `"waited_ms":0`, `"waited_ms":600000`, 1))
	if left := receive(t, result).Remaining(); left > time.Hour {
		t.Fatalf("got %v", left)
	}
}

func TestALateAnswerRevivesNoHold(t *testing.T) {
	f := openFake(t, nil)
	h := f.hold(1)
	moveDeadline(h, 21*time.Minute, 21*time.Minute)
	r := f.expect("remaining")
	moveDeadline(h, time.Hour, time.Hour)
	f.answer(r, fmt.Sprint([]int{hourMs}))
	f.hold(2) // the answer has been read
	want(t, h.Err(), ErrLost)
}

func TestALateGrantIsConfirmedOrAskedAgain(t *testing.T) {
	f := openFake(t, nil)
	result := f.acquireLater()
	for number, left := range []int{0, hourMs} {
		r := f.expect("acquire")
		time.Sleep(20 * time.Millisecond)
		f.answer(r, grantOf(number, 10))
		f.answer(f.expect("remaining"), fmt.Sprint([]int{left}))
		if left == 0 {
			f.expect("release")
		}
	}
	want(t, receive(t, result).Err(), nil)
}

func TestALossRightAfterItsGrantIsSeen(t *testing.T) {
	f := openFake(t, nil)
	result := f.acquireLater()
	f.say(fmt.Sprintf("{\"id\":%d,\"value\":%s,\"new\":{}}\nnot JSON\n{\"new\":1}\n{\"lost\":7}", f.expect("acquire").ID, grantOf(7, hourMs)))
	receive(t, receive(t, result).Context().Done())
}

func TestWhatCrossesItsCancellationIsEnded(t *testing.T) {
	f := openFake(t, nil)
	cross := func(op, value string, call func(context.Context) error) {
		ctx, cancel := context.WithCancel(background)
		result := later(func() error { return call(ctx) })
		r := f.expect(op)
		cancel()
		want(t, receive(t, result), context.Canceled)
		if f.expect("cancel").ID != r.ID {
			t.Fatal("another request was cancelled")
		}
		f.answer(r, value)
	}
	cross("acquire", grantOf(7, hourMs), func(ctx context.Context) error { return errOf(f.client.Acquire(ctx, "k")) })
	if r := f.expect("release"); r.Hold != 7 {
		t.Fatalf("got %+v", r)
	}
	cross("events", "8", func(ctx context.Context) error { return f.client.Watch(ctx, "k", nil) })
	if r := f.expect("unfollow"); r.Stream != 8 {
		t.Fatalf("got %+v", r)
	}
}

func TestASilentChildFailsOnlyTheCallsThatAreDue(t *testing.T) {
	f := openFake(t, nil)
	patient := later(func() error { return errOf(f.client.Acquire(background, "k", Wait(time.Hour))) })
	waiting := f.expect("acquire")
	lock := later(func() error { return errOf(f.client.Acquire(background, "k", Wait(time.Millisecond))) })
	late := f.expect("acquire")
	permit := later(func() error { return errOf(f.client.Take(background, "k", "1/s")) })
	f.expect("take")
	job := later(func() error { return errOf(f.client.BeginJob(background, "k", Version("1"))) })
	f.expect("begin")
	f.silence()
	f.watchdog(func(w *watchdog) { w.timeout = w.silence })
	for _, result := range []<-chan error{lock, permit, job} {
		want(t, receive(t, result), ErrUnavailable)
	}
	f.watchdog(func(w *watchdog) { w.timeout = time.Hour })
	for i := 0; i < 3; i++ {
		f.expect("cancel")
	}
	f.answer(late, grantOf(7, hourMs))
	if r := f.expect("release"); r.Hold != 7 {
		t.Fatalf("got %+v", r)
	}
	f.answer(waiting, grantOf(8, hourMs))
	want(t, receive(t, patient), nil)
}

func TestOnlyTheSilenceOfTheChildCounts(t *testing.T) {
	f := openFake(t, nil)
	result := later(func() error { return errOf(f.client.TryAcquire(background, "k")) })
	try, probe := f.expect("acquire"), f.expect("probe")
	f.silence()
	f.watchdog(func(w *watchdog) { w.silence = 30 * time.Minute })
	f.answer(probe, "[]")
	f.expect("probe")
	// This process was paused.
	f.watchdog(func(w *watchdog) { w.silence, w.lookedAt = 0, w.lookedAt.Add(-2*time.Hour) })
	if silence := f.silence(); silence > time.Minute {
		t.Fatalf("got %v", silence)
	}
	f.answer(try, grantOf(1, hourMs))
	want(t, receive(t, result), nil)
}

func TestATokenThatNobodyGetsIsReleased(t *testing.T) {
	f := openFake(t, nil)
	h := f.hold(1)
	ctx, cancel := context.WithCancel(background)
	result := later(func() error { return errOf(h.Detach(ctx)) })
	r := f.expect("detach")
	cancel()
	want(t, receive(t, result), context.Canceled)
	want(t, h.Err(), ErrLost)
	f.expect("cancel")
	f.answer(r, `"1:secret"`)
	f.answer(f.expect("adopt"), grantOf(2, hourMs))
	if r := f.expect("release"); r.Hold != 2 {
		t.Fatalf("got %+v", r)
	}
}

func TestCloseLeavesTheLocksToTheChild(t *testing.T) {
	f := openFake(t, nil)
	f.hold(1)
	want(t, receive(t, later(f.client.Close)), nil)
	if rest := string(check(io.ReadAll(f.input))); strings.Contains(rest, "release") {
		t.Fatalf("got %s", rest)
	}
}

func TestCloseFailsTheCallsThatEndNoHold(t *testing.T) {
	f := openFake(t, nil)
	job := later(func() error { return errOf(f.client.RunJob(background, "k", Version("1"), nothing)) })
	f.answer(f.expect("begin"), grantOf(1, hourMs))
	end := f.expect("end")
	waiting := later(func() error { return errOf(f.client.Acquire(background, "k")) })
	f.expect("acquire")
	go f.client.Close()
	want(t, receive(t, waiting), ErrClosed)
	// This caller got the pipe before Close.
	late := later(func() error { return f.pipe.call(background, onKey("acquire", "k"), into(new(any))) })
	want(t, receive(t, late), ErrClosed)
	f.answer(end, "null")
	want(t, receive(t, job), nil)
}

func TestTheEndOfAHoldHasALimit(t *testing.T) {
	f := openFake(t, nil)
	passLimit := func() {
		f.pipe.mu.Lock()
		defer f.pipe.mu.Unlock()
		for _, c := range f.pipe.calls {
			if !c.limit.IsZero() {
				c.limit = c.limit.Add(-answerLimit)
			}
		}
	}
	released := later(f.hold(1).Release)
	f.expect("release")
	passLimit()
	want(t, receive(t, released), nil)
	// A further key of that hold is released too.
	want(t, f.pipe.callToEnd(onHold("release", 9), time.Now().Add(-answerLimit), acceptRelease), context.DeadlineExceeded)
	equal(t, f.expect("release").Hold, 9)

	job := later(func() error { return errOf(f.client.RunJob(background, "k", Version("1"), nothing)) })
	f.answer(f.expect("begin"), grantOf(2, hourMs))
	f.expect("end")
	passLimit()
	err := receive(t, job)
	want(t, err, ErrLost)
	want(t, err, context.DeadlineExceeded)
}

func TestAReleaseReportsWhatTheChildSays(t *testing.T) {
	f := openFake(t, nil)
	for value, wanted := range map[string]error{"true": nil, "false": ErrLost, " false ": ErrLost, `false,"new":1`: ErrLost} {
		released := later(f.hold(1).Release)
		f.answer(f.expect("release"), value)
		want(t, receive(t, released), wanted)
	}
}

func TestAFullPipeDelaysNoLoss(t *testing.T) {
	f := openFake(t, nil)
	reported, expired := f.hold(1), f.hold(2)
	// Nobody reads these 2 MB, and each call ends with its context all the same.
	note := Note(strings.Repeat("n", 1<<17))
	for i := 0; i < 16; i++ {
		ctx, cancel := context.WithTimeout(background, 50*time.Millisecond)
		want(t, receive(t, later(func() error { return errOf(f.client.Acquire(ctx, "k", note)) })), context.DeadlineExceeded)
		cancel()
	}
	f.say(`{"lost":1}`)
	receive(t, reported.ctx.Done())
	moveDeadline(expired, time.Hour-2*time.Second, 0)
	receive(t, expired.ctx.Done())
	want(t, receive(t, later(expired.Release)), ErrLost)
}

func TestABlockedLoggerDelaysNoLoss(t *testing.T) {
	unread, blocked := io.Pipe()
	t.Cleanup(func() { unread.Close() })
	f := openFake(t, slog.New(slog.NewTextHandler(blocked, nil)))
	h := f.hold(1)
	f.say(strings.Repeat(`{"log":"trouble","level":"error"}`+"\n", 1000) + `{"lost":1}`)
	receive(t, h.ctx.Done())
	if line := check(bufio.NewReader(unread).ReadString('\n')); !strings.Contains(line, `ERROR msg="leasehold: trouble"`) {
		t.Fatalf("the log has %q", line)
	}
}

func TestAnUnrecordedResultIsALoss(t *testing.T) {
	f := openFake(t, nil)
	for number, fault := range []func(fakeRequest){
		func(r fakeRequest) {
			f.say(fmt.Sprintf(`{"id":%d,"problem":{"type":"/problems#store-away","status":503}}`, r.ID))
		},
		func(fakeRequest) { f.socket.Close() },
	} {
		result := later(func() error { return errOf(f.client.RunJob(background, "k", Version("1"), nothing)) })
		f.answer(f.expect("begin"), grantOf(number, hourMs))
		fault(f.expect("end"))
		want(t, receive(t, result), ErrLost)
	}
}

func TestOnlyInvalidSaysThatWorkIsRecorded(t *testing.T) {
	f := openFake(t, nil)
	for name, wanted := range map[string]error{"invalid": ErrNoResult, "unheard-of": ErrLost} {
		result := later(func() error { return errOf(Idempotent(background, f.client, "k", returning(1))) })
		f.answer(f.expect("idempotent"), grantOf(1, hourMs))
		f.say(fmt.Sprintf(`{"id":%d,"problem":{"type":"/problems#%s","status":400}}`, f.expect("finish").ID, name))
		want(t, receive(t, result), wanted)
	}
}
