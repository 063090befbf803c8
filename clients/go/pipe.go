package leasehold

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os/exec"
	"strconv"
	"strings"
	"sync"
	"time"
)

const (
	protocol = 1
	// room is the number of bytes that every empty pipe takes without a wait.
	room = 4096
	// exitLimit is the time after which a child that was told to end is killed. It promises 3 s.
	exitLimit = 10 * time.Second
)

// A handler receives the answer to a request. It runs with pipe.mu held, and must not block.
type handler func(json.RawMessage, error)

// A pipe is one child process. Nothing that can block runs with mu held, so neither a full pipe nor
// the logger can delay the signal of a loss.
type pipe struct {
	cmd     *exec.Cmd
	input   io.WriteCloser
	output  io.ReadCloser
	closing <-chan struct{} // the client is closed
	opened  chan struct{}   // the first request is answered
	openErr error
	ended   chan struct{} // the pipe takes no more requests
	exited  chan struct{} // the process is gone

	// overtime is how long the child may take beyond a limited wait. It waits 30 seconds for a job
	// that is due soon, and its limits for the store are shorter.
	overtime time.Duration

	mu       sync.Mutex
	err      error // why the pipe has ended
	unsent   []byte
	writable sync.Cond
	unread   int64 // the answer with this id shows that the pipe is empty; zero if it is
	lastID   int64
	handlers map[int64]handler
	holds    map[int64]*Hold
	timer    *time.Timer // calls watch
	wakeAt   time.Time   // zero if the timer is not set
}

func startPipe(cmd *exec.Cmd, open request, logger *slog.Logger, closing <-chan struct{}) (*pipe, error) {
	cmd.Stderr, cmd.WaitDelay = new(excerpt), exitLimit
	input, inputErr := cmd.StdinPipe()
	output, outputErr := cmd.StdoutPipe()
	if err := errors.Join(inputErr, outputErr); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrUnavailable, err)
	}
	if err := cmd.Start(); err != nil {
		return nil, programError(cmd.Args[0], err)
	}
	p := &pipe{
		cmd: cmd, input: input, output: output, closing: closing, overtime: time.Minute,
		opened: make(chan struct{}), ended: make(chan struct{}), exited: make(chan struct{}),
		handlers: map[int64]handler{}, holds: map[int64]*Hold{},
	}
	p.writable.L = &p.mu
	p.timer = time.AfterFunc(Forever, p.watch)
	p.send(open, func(_ json.RawMessage, err error) {
		if p.openErr = err; err != nil {
			go p.shut(err)
		}
		close(p.opened)
	})
	logs := make(chan line, 256)
	go p.write()
	go p.read(logs)
	go func() {
		for l := range logs {
			level := slog.LevelWarn
			_ = level.UnmarshalText([]byte(l.Level))
			logger.Log(context.Background(), level, "leasehold: "+l.Log)
		}
	}()
	return p, nil
}

// send queues a request. The handler may be nil. The caller holds mu.
func (p *pipe) send(r request, handle handler) (id int64) {
	if p.err != nil {
		if handle != nil {
			handle(nil, p.err)
		}
		return 0
	}
	p.lastID++
	if handle != nil {
		p.handlers[p.lastID] = handle
	}
	p.queue(p.lastID, r)
	return p.lastID
}

// queue writes a line itself if the line is sure to fit. This saves a switch of goroutines.
func (p *pipe) queue(id int64, r request) {
	fields, _ := json.Marshal(r) // it has only strings, integers and booleans
	p.unsent = fmt.Appendf(p.unsent, "{\"id\":%d,%s\n", id, fields[1:])
	if p.unread == 0 && len(p.unsent) <= room {
		_, _ = p.input.Write(p.unsent) // if the child has ended, read reports it
		p.unsent = p.unsent[:0]
	} else {
		p.writable.Signal()
	}
	if p.unread = id; r["op"] == "cancel" {
		p.unread = -1 // the answer with this id may be older than this line
	}
}

// call sends a request and waits for its answer. accept gets the value, with mu held.
func (p *pipe) call(ctx context.Context, r request, accept func(json.RawMessage) error) error {
	closing := p.closing
	if r["op"] == "release" || r["op"] == "end" {
		closing = nil
	}
	var overdue <-chan time.Time
	if wait, isLimited := r["wait_ms"].(int64); isLimited && wait < (Forever-p.overtime).Milliseconds() {
		timer := time.NewTimer(time.Duration(wait)*time.Millisecond + p.overtime)
		defer timer.Stop()
		overdue = timer.C
	}
	done := make(chan error, 1)
	p.mu.Lock()
	id := p.send(r, func(value json.RawMessage, err error) {
		if err == nil {
			err = accept(value)
		}
		done <- err
	})
	p.mu.Unlock()

	var cause error
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		cause = ctx.Err()
	case <-closing:
		cause = ErrClosed
	case <-overdue:
		cause = fmt.Errorf("%w: the child process %q does not answer", ErrUnavailable, p.cmd.Args[0])
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.handlers[id] == nil {
		return <-done
	}
	// The answer may be on its way. Nobody would end the holds or the stream in it.
	p.handlers[id] = func(value json.RawMessage, _ error) {
		var g grant
		if json.Unmarshal(value, &g) == nil {
			p.giveBack(g.numbers())
		} else if value != nil && (r["op"] == "events" || r["op"] == "observe") {
			p.send(request{"op": "unfollow", "stream": value}, nil)
		}
	}
	p.queue(id, request{"op": "cancel"})
	return cause
}

func (p *pipe) write() {
	defer p.input.Close()
	var batch []byte
	for {
		p.mu.Lock()
		for len(p.unsent) == 0 && p.err == nil {
			p.writable.Wait()
		}
		batch, p.unsent = p.unsent, batch[:0]
		p.mu.Unlock()
		if len(batch) == 0 {
			return
		}
		if _, err := p.input.Write(batch); err != nil {
			return // the child has ended, and read reports it
		}
	}
}

// A line is what the child writes: an answer, a loss, or a text for the log.
type line struct {
	ID, Lost   *int64
	Value      json.RawMessage
	Problem    *problem
	Log, Level string
}

// parse reads the usual answer without reflection, because a caller waits for it.
func (l *line) parse(text []byte) error {
	rest, isAnswer := bytes.CutPrefix(text, []byte(`{"id":`))
	digits, rest, _ := bytes.Cut(rest, []byte(`,"value":`))
	if value, isWhole := bytes.CutSuffix(rest, []byte("}\n")); isAnswer && isWhole && json.Valid(value) {
		if id, err := strconv.ParseInt(string(digits), 10, 64); err == nil {
			l.ID, l.Value = &id, value
			return nil
		}
	}
	return json.Unmarshal(text, l)
}

func (p *pipe) read(logs chan<- line) {
	for reader := bufio.NewReader(p.output); ; {
		text, err := reader.ReadBytes('\n')
		if err != nil {
			break
		}
		var l line
		if l.parse(text) != nil {
			continue
		}
		if l.Log == "" {
			p.dispatch(l)
		} else if len(logs) < cap(logs) {
			logs <- l
		}
	}
	close(logs)
	if isDone(p.opened) {
		p.shut(fmt.Errorf("%w: the child process %q has ended", ErrUnavailable, p.cmd.Args[0]))
	}
	_ = p.cmd.Wait()
	// This has an effect only if the child never answered.
	p.shut(programError(p.cmd.Args[0], fmt.Errorf(`"pipe" ended with %v: %q`, p.cmd.ProcessState, p.cmd.Stderr)))
	close(p.exited)
}

func (p *pipe) dispatch(l line) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if l.Lost != nil && p.holds[*l.Lost] != nil {
		p.holds[*l.Lost].lose(errLapsed)
	}
	if l.ID != nil && *l.ID == p.unread {
		p.unread = 0
	}
	if l.ID == nil || p.handlers[*l.ID] == nil {
		return
	}
	handle := p.handlers[*l.ID]
	delete(p.handlers, *l.ID)
	if l.Problem != nil {
		handle(nil, l.Problem.err())
	} else {
		handle(l.Value, nil)
	}
}

// shut loses all holds and fails all requests. Then the input of the child is closed.
func (p *pipe) shut(cause error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.err != nil {
		return
	}
	p.err = cause
	close(p.ended)
	p.loseAll(cause)
	for _, handle := range p.handlers {
		handle(nil, cause)
	}
	clear(p.handlers)
	p.writable.Signal()
	p.timer.Stop()
	time.AfterFunc(exitLimit, func() {
		_ = p.cmd.Process.Kill()
		_ = p.output.Close() // the command may be a wrapper, whose child has the pipe
	})
}

// An excerpt keeps the beginning of the child's standard error.
type excerpt []byte

func (e *excerpt) Write(text []byte) (int, error) {
	*e = append(*e, text[:min(len(text), 300-len(*e))]...)
	return len(text), nil
}

func (e *excerpt) String() string { return strings.TrimSpace(string(*e)) }
