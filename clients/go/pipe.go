package leasehold

// This file implements the client side of the protocol in docs/pipe.md. It writes requests to one
// child process, matches responses to their callers, and detects when the child stops responding.

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

const protocol = 1

// openID is the id of the "open" request.
const openID = 1

// readBufferSize is the capacity of a Linux pipe (see pipe(7)), so one read drains all pending
// responses.
const readBufferSize = 1 << 16

// endsHold reports whether op releases a hold. These requests are never canceled, even by Close.
func endsHold(op string) bool { return op == "release" || op == "end" || op == "finish" }

// minPipeCapacity is how many bytes can always be written to an empty pipe without blocking. Only
// Linux guarantees more than the POSIX minimum of 512 (see pipe(7)).
var minPipeCapacity = func() int {
	if runtime.GOOS == "linux" {
		return 4096
	}
	return 512
}()

// A handler receives the response to a request. It runs with pipe.mu held, and must not block or
// retain the bytes.
type handler func(json.RawMessage, error)

// A pipe is the connection to one child process. Nothing that can block runs with mu held, so that
// a full pipe or a blocked logger cannot delay signaling a lost lock.
type pipe struct {
	*child
	closing <-chan struct{} // closed by Client.Close
	opened  chan struct{}   // closed when the "open" request completes
	openErr error
	store   string        // the store's name, from the "open" response
	ended   chan struct{} // closed when the pipe stops accepting requests
	heard   atomic.Bool   // the child has written a line since the last watchdog tick

	mu        sync.Mutex
	err       error // why the pipe was shut down
	unsent    []byte
	writable  sync.Cond
	unackedID int64 // id whose response proves that the child's stdin is drained; zero if it is
	lastID    int64
	handlers  map[int64]handler // pending requests that no goroutine waits for
	calls     map[int64]*call
	holds     map[int64]*Hold
	timer     *time.Timer // calls checkDeadlines
	wakeAt    time.Time   // zero if the timer is not set
	watchdog

	longPolls       int      // number of handlers whose requests a healthy child may never respond to
	metrics         []Metric // the latest snapshot; nil until metrics are enabled
	uncountedLosses []string // keys lost since the child's last response
}

// A call is a request that a goroutine is waiting for.
type call struct {
	op           string
	hold         int64
	waitDeadline time.Time // after this, the call fails if the child is stalled; zero for an unlimited wait
	limit        time.Time // after this, the call fails even if the child is responsive; may be zero
	accept       func(json.RawMessage) error
	err          error
	done         chan struct{} // closed once err is set
}

// newPipe starts the reader and the writer, and sends the "open" request. Later requests stay
// queued until it succeeds, so a rejected child never acts on one. If store is not empty, the pipe
// fails unless the child reports that name.
func newPipe(c *child, open *request, store string, timeout time.Duration, closing <-chan struct{}) *pipe {
	p := &pipe{
		child: c, closing: closing, opened: make(chan struct{}), ended: make(chan struct{}),
		handlers: map[int64]handler{}, calls: map[int64]*call{}, holds: map[int64]*Hold{},
		watchdog: watchdog{timeout: timeout, isProbePending: true},
	}
	p.writable.L = &p.mu
	p.timer, p.ticker = time.AfterFunc(Forever, p.checkDeadlines), time.AfterFunc(Forever, p.watchdogTick)
	p.lastID, p.unackedID = openID, openID
	p.handlers[openID] = func(value json.RawMessage, err error) {
		var response struct{ Store, Version string }
		if err == nil {
			_ = json.Unmarshal(value, &response) // a malformed response has no version
			if err = c.checkVersion(response.Version); err != nil {
				p.kill()
			}
		}
		if err == nil && store != "" && response.Store != store {
			err = fmt.Errorf("%w: the working directory no longer exists, so the new child process resolved the store to %s instead of %s. "+
				"Set Config.Store explicitly", ErrInvalid, response.Store, store)
		}
		p.store, p.openErr, p.isProbePending = response.Store, err, false
		close(p.opened)
		if err != nil {
			p.shutdown(err)
		}
	}
	written := make(chan struct{})
	go func() {
		defer close(written)
		p.write(open)
	}()
	go func() {
		p.reap(p.read())
		<-written
		close(p.exited)
	}()
	return p
}

// send queues a request without waiting for its response. handle may be nil. The caller must hold
// p.mu.
func (p *pipe) send(r *request, handle handler) {
	if p.err != nil {
		if handle != nil {
			handle(nil, p.err)
		}
		return
	}
	p.lastID++
	if handle != nil {
		p.handlers[p.lastID] = handle
	}
	p.queue(p.lastID, r)
}

// notify sends a request and ignores the response. The caller must not hold p.mu.
func (p *pipe) notify(r *request) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.send(r, nil)
}

// queue hands a request to the writer goroutine. If the write certainly cannot block, it writes the
// request directly instead, which saves a goroutine switch.
func (p *pipe) queue(id int64, r *request) {
	p.unsent = r.appendLine(p.unsent, id)
	if p.unackedID == 0 && len(p.unsent) <= minPipeCapacity {
		_, _ = p.input.Write(p.unsent) // read reports it if the child has exited
		p.unsent = p.unsent[:0]
	} else {
		p.writable.Signal()
	}
	if p.unackedID = id; r.op == "cancel" {
		p.unackedID = -1 // a cancel reuses its call's id, so that response may predate this line
	}
}

// waitDeadlineOf returns when a request's wait times out, or zero if it has no timeout. Requests
// that make permanent changes have none, because a caller that gave up after a brief stall would
// lose their results.
func waitDeadlineOf(r *request, now time.Time) time.Time {
	if wait, isLimited := r.get("wait_ms").(int64); isLimited {
		return now.Add(time.Duration(min(wait, Forever.Milliseconds()/2)) * time.Millisecond)
	}
	if r.op == "release" || !r.isOneOf(waitOps+" next end finish detach fence_check fence_write") {
		return now
	}
	return time.Time{}
}

// call sends a request and waits for the response. accept has the same restrictions as a handler.
func (p *pipe) call(ctx context.Context, r *request, accept func(json.RawMessage) error) error {
	return p.await(ctx, r, &call{waitDeadline: waitDeadlineOf(r, time.Now()), accept: accept})
}

// callToEnd is like call, for a request that releases a hold. The watchdog enforces its timeout,
// which saves a timer.
func (p *pipe) callToEnd(r *request, began time.Time, accept func(json.RawMessage) error) error {
	if time.Since(began) >= answerLimit { // otherwise a multi-key hold would wait once per key
		p.notify(r)
		return context.DeadlineExceeded
	}
	return p.await(context.Background(), r, &call{waitDeadline: waitDeadlineOf(r, began), limit: began.Add(answerLimit), accept: accept})
}

func (p *pipe) await(ctx context.Context, r *request, c *call) error {
	c.op, c.hold, c.done = r.op, r.hold, make(chan struct{})
	p.mu.Lock()
	if err := p.err; err != nil {
		p.mu.Unlock()
		return err
	}
	p.lastID++
	id := p.lastID
	p.calls[id] = c
	p.queue(id, r)
	p.startWatchdog()
	if c.op == "release" && p.isStalled() { // otherwise a multi-key hold would wait once per key
		p.abandon(id, p.unresponsiveError())
	} else if !endsHold(c.op) && isDone(p.closing) { // Close may already have swept this pipe's calls
		p.abandon(id, ErrClosed)
	}
	p.mu.Unlock()

	if stop := ctx.Done(); stop != nil {
		select {
		case <-c.done:
			return c.err
		case <-stop:
		}
		cause := ctx.Err()
		p.mu.Lock()
		p.abandon(id, cause)
		p.mu.Unlock()
	}
	<-c.done
	return c.err
}

// settle completes a call and wakes its goroutine. The caller must hold p.mu.
func (p *pipe) settle(id int64, c *call, err error) {
	delete(p.calls, id)
	c.err = err
	close(c.done)
}

// abandon fails a call that is still pending. Its response may already be in flight, so abandon
// installs a handler that releases any holds or stream in it. The caller must hold p.mu.
func (p *pipe) abandon(id int64, cause error) {
	c := p.calls[id]
	if c == nil {
		return
	}
	p.handlers[id] = p.discardGrant
	switch c.op {
	case "events", "observe":
		p.handlers[id] = func(stream json.RawMessage, err error) {
			if err == nil {
				p.send(newRequest("unfollow", field{"stream", stream}), nil)
			}
		}
	case "detach":
		if h := p.holds[c.hold]; h != nil {
			h.lose(cause)
			p.handlers[id] = func(token json.RawMessage, err error) {
				if err == nil {
					p.send(onKey("adopt", h.keys[0], field{"token", token}), p.discardGrant)
				}
			}
		}
	}
	if !endsHold(c.op) {
		p.queue(id, newRequest("cancel"))
	}
	p.settle(id, c, cause)
}

func (p *pipe) discardGrant(value json.RawMessage, _ error) {
	var g grant
	if json.Unmarshal(value, &g) == nil {
		p.releaseAsync(g.numbers())
	}
}

// write sends the "open" request and, once that has succeeded, all queued requests.
func (p *pipe) write(open *request) {
	defer p.input.Close()
	_, _ = p.input.Write(open.appendLine(nil, openID)) // read reports it if the child has exited
	if <-p.opened; p.openErr != nil {
		return
	}
	var batch []byte
	for {
		p.mu.Lock()
		for len(p.unsent) == 0 && p.err == nil {
			p.writable.Wait()
		}
		p.mu.Unlock()
		// Yield so that more requests can join the batch. Go schedules a woken goroutine next, so
		// otherwise every caller would get its own write.
		runtime.Gosched()
		p.mu.Lock()
		batch, p.unsent = p.unsent, batch[:0]
		isOver := len(batch) == 0 && p.err != nil
		p.mu.Unlock()
		if isOver {
			return
		}
		if _, err := p.input.Write(batch); err != nil {
			return // the child has exited, which read reports
		}
	}
}

// read dispatches the child's output until it ends, and returns the last line that reported on the
// child's shutdown.
func (p *pipe) read() (end line) {
	for reader := bufio.NewReaderSize(p.output, readBufferSize); ; {
		text, err := readLine(reader)
		if err != nil {
			return end
		}
		p.heard.Store(true)
		if id, value, ok := plainAnswer(text); ok {
			p.handleResponse(id, value, nil)
			continue
		}
		var l line
		switch {
		case json.Unmarshal(text, &l) != nil:
		case l.Log != "":
			p.log(l.Level, l.Log)
		case l.Closed != nil || l.Busy == "closing":
			end = l
		default:
			p.dispatch(l)
		}
	}
}

func (p *pipe) dispatch(l line) {
	if l.Lost != nil {
		p.mu.Lock()
		if h := p.holds[*l.Lost]; h != nil {
			h.lose(errNoLongerHeld)
		}
		p.mu.Unlock()
	}
	if l.ID != nil && l.Problem != nil {
		p.handleResponse(*l.ID, nil, l.Problem.err())
	} else if l.ID != nil {
		p.handleResponse(*l.ID, l.Value, nil)
	}
}

func (p *pipe) handleResponse(id int64, value json.RawMessage, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if id == p.unackedID {
		p.unackedID = 0
	}
	if p.err == nil {
		p.uncountedLosses = nil // a live child counts its own losses
	}
	if c := p.calls[id]; c != nil {
		if err == nil {
			err = c.accept(value)
		}
		p.settle(id, c, err)
	} else if handle := p.handlers[id]; handle != nil {
		delete(p.handlers, id)
		handle(value, err)
	}
}

// shutdown marks all holds as lost and fails all pending requests. The writer then closes the
// child's stdin. The caller must hold p.mu.
func (p *pipe) shutdown(cause error) {
	if p.err != nil {
		return
	}
	p.err = cause
	close(p.ended)
	p.loseAll(cause)
	for id, c := range p.calls {
		p.settle(id, c, cause)
	}
	for _, handle := range p.handlers {
		handle(nil, cause)
	}
	clear(p.handlers)
	p.writable.Signal()
	p.timer.Stop()
	p.startWatchdog()
}

const (
	defaultResponseTimeout = time.Second
	// A child is abandoned once its silence exceeds the response timeout by this much.
	stallTimeout = 10 * time.Second
	// During unlimited waits, the child is probed this often.
	probeInterval = time.Second
)

// A watchdog detects an unresponsive child, as described under "A silent child" in docs/pipe.md.
// Its fields are guarded by pipe.mu, which must be held when calling the methods below, except
// watchdogTick.
type watchdog struct {
	timeout        time.Duration // the response timeout
	ticker         *time.Timer   // calls watchdogTick
	lookedAt       time.Time     // zero if the ticker is not set
	probedAt       time.Time
	isProbePending bool          // a request that should get an immediate response is pending
	silence        time.Duration // time without output while the child owed a response
	idle           time.Duration // how long a retired child has had no holds and no calls

	isRetired bool // new calls go to another child
	hasLost   bool // work may still run under a hold that is not in pipe.holds
	isKilled  bool
	isReaped  bool
}

func (w *watchdog) tickInterval() time.Duration {
	return min(max(w.timeout/10, minTimerInterval), 100*time.Millisecond)
}

func (p *pipe) startWatchdog() {
	if p.lookedAt.IsZero() && !p.isReaped {
		p.lookedAt = time.Now()
		p.ticker.Reset(p.tickInterval())
	}
}

func (p *pipe) owesAnswer() bool { return len(p.calls)+len(p.handlers) > p.longPolls }

// isStalled reports whether the child has been silent for the response timeout, including the tick
// that passes before the probe is sent.
func (p *pipe) isStalled() bool {
	return p.silence > 0 && p.silence >= p.timeout-p.tickInterval() && !p.heard.Load()
}

func (p *pipe) unresponsiveError() error {
	return fmt.Errorf("%w: %v has not responded for %v. Check whether it is suspended, or increase Config.ResponseTimeout",
		ErrUnavailable, p.child, max(p.silence, p.timeout).Round(p.tickInterval()))
}

// retire stops new calls from using a stalled child, and reports whether it did. The child keeps
// its holds. A child that is still starting is merely slow, so it is not retired. Neither is one
// with a "memory:" store, because its replacement would have a separate store.
func (p *pipe) retire() bool {
	if !p.isStalled() || !isDone(p.opened) || strings.HasPrefix(p.store, "memory:") {
		return false
	}
	if !p.isRetired {
		p.log("warn", fmt.Sprintf("%v is not responding. New calls will use a new child process", p.child))
	}
	p.isRetired = true
	return true
}

// watchdogTick runs on every watchdog tick while the child owes a response, is retired, or is
// shutting down. It locks p.mu.
func (p *pipe) watchdogTick() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.isReaped {
		return
	}
	now := time.Now()
	// A late tick means that this process was paused and could not read, so do not blame the child.
	elapsed := min(now.Sub(p.lookedAt), 2*p.tickInterval())
	p.lookedAt = time.Time{}
	if p.heard.Swap(false) {
		p.silence = 0
	} else if p.isProbePending || p.err != nil {
		p.silence += elapsed
	}
	if p.err == nil {
		p.enforceTimeouts(now)
		p.shutdownIfUnused(elapsed)
	} else if p.silence >= stallTimeout {
		p.kill()
	}
	if p.owesAnswer() || p.isRetired || p.err != nil {
		p.startWatchdog()
	}
}

// enforceTimeouts fails calls that are past their limit or have waited too long for a stalled
// child. It also sends a probe when one is needed.
func (p *pipe) enforceTimeouts(now time.Time) {
	// Poll a retired child's metrics here, because a scrape must not wait for that child, and it may
	// exit between two scrapes.
	wantsMetrics := p.isRetired && p.metrics != nil
	wantsProbe := (p.owesAnswer() || wantsMetrics) && now.Sub(p.probedAt) >= probeInterval
	isStalled := p.isStalled()
	for id, c := range p.calls {
		isDue := !c.waitDeadline.IsZero() && !now.Before(c.waitDeadline)
		if isStalled && (isDue || p.silence-p.timeout >= stallTimeout) {
			p.abandon(id, p.unresponsiveError())
		} else if !c.limit.IsZero() && !now.Before(c.limit) {
			p.abandon(id, context.DeadlineExceeded)
		}
		wantsProbe = wantsProbe || isDue
	}
	if wantsProbe && !p.isProbePending {
		p.isProbePending, p.probedAt = true, now
		p.send(newRequest("remaining", field{"holds", []int64{}}), func(json.RawMessage, error) { p.isProbePending = false })
		if wantsMetrics {
			p.requestMetrics()
		}
	}
}

// shutdownIfUnused shuts down a child that has no holds, if it has been silent for too long or is
// retired and idle.
func (p *pipe) shutdownIfUnused(elapsed time.Duration) {
	if p.idle += elapsed; !p.isRetired || len(p.holds)+len(p.calls) > 0 {
		p.idle = 0
	}
	switch {
	case len(p.holds) > 0 || isDone(p.closing):
	case p.silence-p.timeout >= stallTimeout:
		p.log("error", fmt.Sprintf("killing %v because it is not responding. Its locks stay held until they expire", p.child))
		p.kill()
		p.shutdown(p.unresponsiveError())
	case p.idle >= stallTimeout && !p.isStalled():
		if p.hasLost { // closing stdin would release a lost hold whose work may still be running
			p.kill()
		}
		p.shutdown(fmt.Errorf("%w: %v was replaced", ErrUnavailable, p.child))
	}
}
