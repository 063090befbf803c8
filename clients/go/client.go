// Package leasehold provides distributed locks with fencing tokens, semaphores, leader election,
// jobs that run once, and rate limits.
//
// A [Client] starts the program "leasehold pipe" as a child process. The child talks to the store
// and renews the leases. The client keeps a deadline for each hold, and cancels the context of the
// hold if the deadline passes, the child dies, or the child reports a loss.
package leasehold

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"slices"
	"sync"
	"time"
)

// closeGrace is how long Close waits for the functions that run under a hold.
const closeGrace = 3 * time.Second

// Config describes a client. Do not log it, because Store may contain a password.
type Config struct {
	// Store is a URL such as "redis://localhost" or "sqlite:/var/lib/app/locks.db".
	Store string
	// DefaultStore lets an empty Store mean the store of "leasehold run".
	DefaultStore bool
	// Command is the program and any arguments that precede "pipe". The default is the variable
	// LEASEHOLD_PROGRAM, or else "leasehold" in PATH.
	Command []string
	// Demand lists properties that the store must have, as in "line,survives-failover".
	Demand string
	// History records the holds of this client for [Client.History].
	History bool
	// Linger keeps a released lock for this time, so that the next lock needs no request.
	Linger time.Duration
	// Logger receives the warnings of the child. The default is [slog.Default]. Lines are dropped
	// while it blocks.
	Logger *slog.Logger
}

// A Client takes locks in one store. It is safe for concurrent use, and one is enough for a program.
type Client struct {
	config Config
	// A later child must open the same store, also after os.Chdir or os.Setenv.
	dir string
	env []string

	blocks  sync.WaitGroup // the calls that run a function under a hold
	tasks   sync.Map       // the keys that a Locker holds
	closing chan struct{}

	mu   sync.Mutex
	pipe *pipe
}

// Open returns a client of the store with this URL. See [Config.Open].
func Open(ctx context.Context, store string) (*Client, error) {
	return Config{Store: store}.Open(ctx)
}

// Open starts the child, which checks the URL but contacts no server yet. The context limits only
// this call.
func (config Config) Open(ctx context.Context) (*Client, error) {
	// An unset variable must not select a file that excludes no other machine.
	if config.Store == "" && !config.DefaultStore {
		return nil, fmt.Errorf("%w: the URL of the store is empty; give one, or set Config.DefaultStore", ErrInvalid)
	}
	config.Command = slices.Clone(config.Command)
	if len(config.Command) == 0 {
		config.Command = []string{"leasehold"}
		if program := os.Getenv("LEASEHOLD_PROGRAM"); program != "" {
			config.Command[0] = program
		}
	}
	if config.Logger == nil {
		config.Logger = slog.Default()
	}
	c := &Client{config: config, env: os.Environ(), closing: make(chan struct{})}
	c.dir, _ = os.Getwd()
	if _, err := c.connect(ctx); err != nil {
		go c.Close()
		return nil, err
	}
	return c, nil
}

// Format prints no field, because the URL and the environment may contain secrets.
func (c *Client) Format(state fmt.State, _ rune) { fmt.Fprint(state, "leasehold.Client") }

// Close fails all waits, cancels the contexts of all holds, and then releases the holds.
//
// It waits three seconds for the functions of [Client.WithLock] and its relatives, and for the tasks
// under a [Locker]. If one still runs then, Close returns an error, and the holds last until it
// returns or their TTL has passed. A job that finishes meanwhile is recorded. A [Run] also has
// three seconds to end. Close does not wait for the work under a [Client.Acquire].
func (c *Client) Close() error {
	c.mu.Lock()
	if !c.isClosed() {
		close(c.closing)
	}
	p := c.pipe
	c.mu.Unlock()
	if p == nil {
		return nil
	}
	p.mu.Lock()
	var runs []*Hold
	for _, h := range p.holds {
		if h.isRun {
			runs = append(runs, h)
		}
	}
	numbers := p.loseAll(ErrClosed)
	p.mu.Unlock()

	grace, stop := context.WithTimeout(context.Background(), closeGrace)
	idle := make(chan struct{})
	go func() {
		defer stop()
		c.blocks.Wait()
		close(idle)
		for _, h := range runs {
			select {
			case <-h.ended:
			case <-grace.Done():
			}
		}
		// The child would take a run that is left for a death.
		p.mu.Lock()
		p.giveBack(numbers)
		p.mu.Unlock()
		p.shut(ErrClosed)
	}()
	select {
	case <-idle:
		if <-p.exited; p.err == ErrClosed && !p.cmd.ProcessState.Success() {
			return fmt.Errorf("%w: the child ended with %v, so its locks may last for their TTL", ErrUnavailable, p.cmd.ProcessState)
		}
		return nil
	case <-time.After(closeGrace):
		return errors.New("leasehold: a function still runs under a hold: let it end with its context")
	}
}

func (c *Client) isClosed() bool { return isDone(c.closing) }

func isDone(signal <-chan struct{}) bool {
	select {
	case <-signal:
		return true
	default:
		return false
	}
}

// connect returns the pipe to the child, and starts a child if there is none.
func (c *Client) connect(ctx context.Context) (*pipe, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	p, err := c.currentPipe()
	if err != nil {
		return nil, err
	}
	select {
	case <-p.opened:
		return p, p.openErr
	case <-c.closing:
		return nil, ErrClosed
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

func (c *Client) currentPipe() (*pipe, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.isClosed() {
		return nil, ErrClosed
	}
	if c.pipe != nil && !isDone(c.pipe.ended) {
		return c.pipe, nil
	}
	cmd := exec.Command(c.config.Command[0], c.config.Command[1:]...)
	cmd.Args, cmd.Env = append(cmd.Args, "pipe"), c.env
	if dir, _ := os.Getwd(); dir != c.dir {
		cmd.Dir = c.dir
	}
	open := request{"op": "open", "protocol": protocol, "history": c.config.History}
	for name, text := range map[string]string{"store": c.config.Store, "demand": c.config.Demand} {
		if text != "" {
			open[name] = text
		}
	}
	if c.config.Linger != 0 {
		open["linger_ms"] = millis(c.config.Linger)
	}
	p, err := startPipe(cmd, open, c.config.Logger, c.closing)
	if err == nil {
		c.pipe = p
	}
	return p, err
}

// query sends a request that grants no hold, and returns its value.
func query[T any](ctx context.Context, c *Client, r request, options ...Option) (value T, err error) {
	if err = r.apply(options); err != nil {
		return value, err
	}
	p, err := c.connect(ctx)
	if err == nil {
		err = p.call(ctx, r, into(&value))
	}
	return value, err
}

func into(value any) func(json.RawMessage) error {
	return func(text json.RawMessage) error { return json.Unmarshal(text, value) }
}
