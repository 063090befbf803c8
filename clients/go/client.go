// Package leasehold provides distributed locks with fencing tokens, semaphores, leader election,
// run-once jobs, idempotency keys, pools, partitions and rate limits.
//
// Open one [Client] for your store (the backend that holds the locks, such as Redis), and share it
// between goroutines:
//
//	client, err := leasehold.Open(ctx, "redis://localhost:6379")
//	if err != nil {
//		return err
//	}
//	defer client.Close()
//
//	return client.WithLock(ctx, "orders/42", func(ctx context.Context, fence uint64) error {
//		return ship(ctx, fence) // ctx is canceled if the lock is lost
//	}, leasehold.Wait(10*time.Second))
//
// # Leases and lost locks
//
// Every lock is a lease, which expires unless it is renewed within its [TTL]. The client runs
// "leasehold pipe" as a child process, which talks to the store and renews the leases. Import the
// embedded package to bundle that executable in your binary, or see Config.Command.
//
// The client tracks a deadline for each acquired lock, or [Hold]. It cancels the hold's context if
// the deadline passes, the child process dies, or the child process reports that the lock is lost.
// A paused process can still write after losing its lock, so have the protected resource check the
// fencing token (see [Hold.Fence]).
//
// # Errors
//
// Match errors with [errors.Is]. In addition to the errors that it lists, a call that sends a
// request can return:
//   - [ErrUnavailable] if the store or the child process does not respond.
//   - [ErrInvalid] if a key or an option is invalid.
//   - [ErrDenied] if the store rejects the login or the request.
//   - [errors.ErrUnsupported] if the store lacks a required feature.
//   - [ErrProgram] if the child process cannot be started, or its executable is too old.
//   - [ErrClosed] if the client is closed.
//   - The context's error if the context is done.
package leasehold

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// maxChildren limits how many child processes a client runs on a machine that stalls repeatedly.
const maxChildren = 4

// Config configures a [Client]. Do not log it, because Store may contain a password.
type Config struct {
	// Store is the store's URL, such as "redis://localhost" or "sqlite:/var/lib/app/locks.db", or a
	// gateway address, such as "https://locks.internal". Demand, Linger and the history options do not
	// work with a gateway, and the password from Credentials is its access token.
	Store string
	// DefaultStore allows Store to be empty, which selects LEASEHOLD_STORE or the config file's store.
	DefaultStore bool
	// Command is the executable to run as the child process, followed by any arguments that go before
	// "pipe". By default, the client uses the LEASEHOLD_PROGRAM environment variable, then the
	// embedded package's executable if that package is imported, and then "leasehold" in PATH.
	Command []string
	// Demand lists properties that the store must have, such as "line,survives-failover".
	Demand string
	// History records this client's locks for [Client.History]. By default, only job runs are recorded.
	History bool
	// NoHistory records nothing, not even job runs. It takes precedence over History.
	NoHistory bool
	// FailureMessages adds an error's message to a job's failure reason. It is off by default, because
	// messages can contain secrets and only those in URLs are masked.
	FailureMessages bool
	// Linger caches a released lock for this long, so that reacquiring it needs no store request.
	Linger time.Duration
	// ResponseTimeout is how long to wait for a response from the store or the child process after a
	// [Wait] timeout has elapsed, or in a call that does not wait. The call then fails with
	// [ErrUnavailable]. The default is one second.
	ResponseTimeout time.Duration
	// Logger receives the child process's warnings. The default is [slog.Default]. Messages are
	// dropped while the logger is blocked.
	Logger *slog.Logger
	// Credentials supplies the login for the store. It is called in its own goroutine whenever the
	// child process needs one, and must not use this client. The child process caches the result, and
	// logs any error or panic. The context is canceled when the next call starts or the child process
	// exits.
	Credentials func(ctx context.Context) (Credentials, error)
	// CredentialsCommand is a command, with its arguments, that prints the store's credentials.
	CredentialsCommand []string
	// MetricKeys lists the keys or groups, such as "migrate" and "jobs/*", that get their own label in
	// the metrics. All other keys have the label "*".
	MetricKeys []string
}

// Credentials are a login for the store. The password is omitted when they are printed with fmt or
// logged with log/slog.
type Credentials struct {
	Password  string
	User      string    // defaults to the user in the URL
	ExpiresAt time.Time // optional; the credentials are refreshed before this time
}

// Format implements [fmt.Formatter]. It prints only the user.
func (c Credentials) Format(state fmt.State, _ rune) {
	fmt.Fprintf(state, "leasehold.Credentials{User: %q}", c.User)
}

// LogValue implements [slog.LogValuer]. It logs only the user.
func (c Credentials) LogValue() slog.Value { return slog.StringValue(fmt.Sprint(c)) }

// A Client acquires locks in one store. Create it with [Open] or [Config.Open]. It is safe for
// concurrent use, so an application needs only one.
type Client struct {
	config Config
	// Saved so that a replacement child opens the same store, even after os.Chdir or os.Setenv.
	dir   string
	env   []string
	store string // the store's name, as reported by the first child

	isLogging atomic.Bool // Client.log has a message in flight

	callbacks  sync.WaitGroup // calls that run a callback under a hold
	lockerKeys sync.Map       // the *Hold of each key held by a Locker
	closing    chan struct{}
	idle       chan struct{} // closed once Close was called and all callbacks have returned
	closed     chan struct{} // closed once all children have exited
	err        error         // the result of Close

	onWait       atomic.Pointer[func(context.Context, WaitReport)]
	metricTotals atomic.Pointer[metricTotals] // nil until metrics are enabled

	mu    sync.Mutex
	pipes []*pipe // new calls use the last one; the others have stalled or shut down
}

// Open returns a client for the store at the given URL, with the default configuration. See
// [Config.Open] for details and errors.
//
//	client, err := leasehold.Open(ctx, "redis://localhost:6379")
//	if err != nil {
//		return err
//	}
//	defer client.Close()
func Open(ctx context.Context, store string) (*Client, error) {
	return Config{Store: store}.Open(ctx)
}

// Open starts the child process and returns a client. It validates the store URL, but does not
// connect to a server yet. The context applies only to this call, not to the client's lifetime.
//
// It returns [ErrInvalid] if the URL or another setting is invalid, and [ErrProgram] if the
// executable is missing, is too old or fails to start.
//
//	client, err := leasehold.Config{Store: url, ResponseTimeout: 3 * time.Second}.Open(ctx)
func (config Config) Open(ctx context.Context) (*Client, error) {
	// An unset environment variable must not silently select a local file, whose locks would not
	// exclude other machines.
	if config.Store == "" && !config.DefaultStore {
		return nil, fmt.Errorf("%w: the store URL is empty. Pass a URL, or set Config.DefaultStore", ErrInvalid)
	}
	if config.ResponseTimeout < 0 {
		return nil, fmt.Errorf("%w: Config.ResponseTimeout is negative. Use a positive duration, or zero for the default", ErrInvalid)
	}
	if err := errors.Join(checkUnit("Config.ResponseTimeout", config.ResponseTimeout, time.Millisecond),
		checkUnit("Config.Linger", config.Linger, minShortDuration)); err != nil {
		return nil, err
	}
	if err := checkBubble(); err != nil {
		return nil, err
	}
	config.Command = slices.Clone(config.Command)
	config.CredentialsCommand, config.MetricKeys = slices.Clone(config.CredentialsCommand), slices.Clone(config.MetricKeys)
	if len(config.Command) == 0 {
		config.Command = defaultCommand()
	}
	if config.Logger == nil {
		config.Logger = slog.Default()
	}
	c := &Client{
		config: config, env: os.Environ(),
		closing: make(chan struct{}), idle: make(chan struct{}), closed: make(chan struct{}),
	}
	c.dir, _ = os.Getwd()
	p, err := c.connect(ctx)
	if err != nil {
		return nil, err
	}
	select {
	case <-p.opened:
		err = p.openErr
	case <-ctx.Done():
		err = ctx.Err()
	}
	if err != nil {
		go c.Close()
		return nil, err
	}
	c.store = p.store
	return c, nil
}

// Format implements [fmt.Formatter]. It prints only the type name, because the URL and the
// environment may contain secrets.
func (c *Client) Format(state fmt.State, _ rune) { fmt.Fprint(state, "leasehold.Client") }

// log logs in the background. It drops the message if the previous one is still being logged.
func (c *Client) log(level slog.Level, text string) {
	if c.isLogging.CompareAndSwap(false, true) {
		go func() {
			defer c.isLogging.Store(false)
			c.config.Logger.Log(context.Background(), level, "leasehold: "+text)
		}()
	}
}

// checkBubble rejects a call under testing/synctest. The child uses the real clock, and the goroutine
// that reads from it would either stop the bubble's clock or crash the process by responding into it.
//
// A bubble's clock has no monotonic reading. The real clock has one between the years 1885 and 2157
// (see package time).
func checkBubble() error {
	if now := time.Now(); now == now.Round(0) && now.Year() >= 2000 && now.Year() < 2157 {
		return fmt.Errorf("%w: the client cannot run on the clock of testing/synctest. "+
			"Use it outside synctest.Test, and run only your callback inside", ErrInvalid)
	}
	return nil
}

func (c *Client) isClosed() bool { return isDone(c.closing) }

// sleep returns early if ctx is done or the client is closed.
func (c *Client) sleep(ctx context.Context, delay time.Duration) {
	timer := time.NewTimer(delay)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-ctx.Done():
	case <-c.closing:
	}
}

func isDone(signal <-chan struct{}) bool {
	select {
	case <-signal:
		return true
	default:
		return false
	}
}

// connect returns the pipe to use for a new call, replacing the child if it has exited or stalled.
func (c *Client) connect(ctx context.Context) (*pipe, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	if err := checkBubble(); err != nil {
		return nil, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.isClosed() {
		return nil, ErrClosed
	}
	c.pipes = slices.DeleteFunc(c.pipes, func(p *pipe) bool {
		hasExited := isDone(p.exited)
		if m := c.metricTotals.Load(); hasExited && m != nil {
			m.inherit(p)
		}
		return hasExited
	})
	if n := len(c.pipes); n > 0 {
		p := c.pipes[n-1]
		p.mu.Lock()
		isUsable := p.err == nil && !p.isRetired && (n >= maxChildren || !p.retire())
		p.mu.Unlock()
		if isUsable {
			return p, nil
		}
	}
	p, err := c.startPipe()
	if err == nil {
		c.pipes = append(c.pipes, p)
	}
	return p, err
}

func (c *Client) startPipe() (*pipe, error) {
	open := newRequest("open", field{"protocol", protocol})
	if c.config.History || c.config.NoHistory {
		open.set("history", !c.config.NoHistory)
	}
	for name, text := range map[string]string{"store": c.config.Store, "demand": c.config.Demand} {
		if text != "" {
			open.set(name, text)
		}
	}
	for name, d := range map[string]time.Duration{"linger_ms": c.config.Linger, "response_timeout_ms": c.config.ResponseTimeout} {
		if d != 0 {
			open.set(name, millis(d))
		}
	}
	for name, list := range map[string][]string{"credentials_command": c.config.CredentialsCommand, "metric_keys": c.config.MetricKeys} {
		if len(list) > 0 {
			open.set(name, list)
		}
	}
	if c.config.Credentials != nil {
		open.set("credentials", true)
	}
	dir, store := c.dir, ""
	if _, err := os.Stat(dir); err != nil && c.store != "" {
		// The original working directory is gone, so a relative path could resolve to a different
		// store, whose locks would not exclude the other clients. Require the same store name.
		if dir, store = "/", c.store; strings.HasPrefix(store, "sqlite:") {
			open.set("store", store)
		}
	}
	started, err := c.startProgram(dir)
	if err != nil {
		return nil, err
	}
	timeout := c.config.ResponseTimeout
	if timeout == 0 {
		timeout = defaultResponseTimeout
	}
	p := newPipe(started, open, store, timeout, c.closing)
	p.mu.Lock()
	defer p.mu.Unlock()
	if c.metricTotals.Load() != nil {
		p.requestMetrics()
	}
	if c.config.Credentials != nil {
		c.offerCredentials(p, func() {})
	}
	return p, nil
}

// offerCredentials keeps one request pending, to which the child responds when it needs a login.
// The caller must hold p.mu.
func (c *Client) offerCredentials(p *pipe, cancelLast context.CancelFunc) {
	p.longPolls++
	p.send(newRequest("credentials_wanted"), func(ticket json.RawMessage, err error) {
		p.longPolls--
		cancelLast()
		if err == nil {
			ctx, cancel := context.WithCancel(context.Background())
			c.offerCredentials(p, cancel)
			go c.sendCredentials(ctx, p, field{"ticket", slices.Clone(ticket)})
		}
	})
}

func (c *Client) sendCredentials(ctx context.Context, p *pipe, ticket field) {
	r, err := newRequest("credentials", ticket), errors.New("Config.Credentials exited without returning")
	defer func() {
		if value := recover(); value != nil {
			err = fmt.Errorf("panic: %v", value)
		}
		if err != nil {
			r = newRequest("credentials", ticket, field{"error", fmt.Sprintf("%.1000v", err)})
		}
		p.notify(r)
	}()
	login, err := c.config.Credentials(ctx)
	if err != nil {
		return
	}
	r.set("password", login.Password)
	if login.User != "" {
		r.set("user", login.User)
	}
	if !login.ExpiresAt.IsZero() {
		r.set("expires_in_ms", max(time.Until(login.ExpiresAt).Milliseconds(), 0))
	}
	err = r.apply(nil)
}

// startProgram starts a child in the working directory dir.
func (c *Client) startProgram(dir string) (started *child, err error) {
	start := func(cmd *exec.Cmd) (err error) {
		cmd.Args, cmd.Env = append(cmd.Args, "pipe"), c.env
		if present, _ := os.Getwd(); present != dir {
			cmd.Dir = dir
		}
		started, err = startChild(cmd, c.config.Logger)
		return err
	}
	if len(c.config.Command) == 0 {
		if err = embeddedProgram.launch(start); err != nil && !errors.Is(err, ErrUnavailable) {
			err = fmt.Errorf("%w: %w", ErrProgram, err)
		}
		return started, err
	}
	program := c.config.Command[0]
	if dir != c.dir && filepath.Base(program) != program && !filepath.IsAbs(program) {
		program = filepath.Join(c.dir, program)
	}
	if err = start(exec.Command(program, c.config.Command[1:]...)); err != nil && !errors.Is(err, ErrUnavailable) {
		err = programError(program, err)
	}
	return started, err
}

// query sends a request that does not acquire a lock, and returns the decoded response.
func query[T any](ctx context.Context, c *Client, r *request, options ...Option) (value T, err error) {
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

const (
	// closeGracePeriod is how long Close waits for callbacks that run under a hold.
	closeGracePeriod = 3 * time.Second
	// logFlushTimeout is how long Close waits for a blocked logger.
	logFlushTimeout = time.Second
)

// Close shuts down the client. It fails all waiting calls with [ErrClosed], cancels the context of
// every hold, and then releases the locks, continuing for as long as the store makes progress. If
// it returns [ErrUnavailable], some locks may stay held until their TTL expires.
//
// Before releasing, Close waits up to three seconds for the callbacks of [Client.WithLock] and
// similar calls, and for tasks under a [Locker]. If one is still running after that, Close returns
// an error, and the locks stay held until it returns or their TTL expires. A job that finishes in
// the meantime is recorded as described for [Client.RunJob]. A [Run] also gets three seconds to
// finish.
//
// Close does not wait for work under a lock from [Client.Acquire].
func (c *Client) Close() error {
	c.mu.Lock()
	if !c.isClosed() {
		close(c.closing)
		runs := map[*pipe][]*Hold{}
		for _, p := range c.pipes {
			p.mu.Lock()
			for id, waiting := range p.calls {
				if !endsHold(waiting.op) {
					p.abandon(id, ErrClosed)
				}
			}
			if p.err == nil {
				runs[p] = p.loseAll(ErrClosed)
			}
			p.mu.Unlock()
		}
		go c.shutdown(runs)
	}
	c.mu.Unlock()
	grace := time.NewTimer(closeGracePeriod)
	defer grace.Stop()
	select {
	case <-c.idle:
		<-c.closed
		return c.err
	case <-grace.C:
		return errors.New("leasehold: Close timed out because a callback is still running under a lock. Make it return when its context is canceled")
	}
}

// shutdown shuts down the children once all callbacks have returned. runs maps each pipe that was
// alive at Close to its job runs.
func (c *Client) shutdown(runs map[*pipe][]*Hold) {
	defer close(c.closed)
	grace, stop := context.WithTimeout(context.Background(), closeGracePeriod)
	defer stop()
	c.callbacks.Wait()
	close(c.idle)
	for p, holds := range runs {
		for _, h := range holds {
			select {
			case <-h.ended:
			case <-grace.Done():
			}
		}
		// The child releases other holds in bulk, but it would record an unreleased run as "died".
		p.mu.Lock()
		for _, h := range holds {
			p.releaseAsync(h.numbers)
		}
		p.shutdown(ErrClosed)
		p.mu.Unlock()
	}
	for _, p := range c.pipes {
		<-p.exited
		if _, wasAlive := runs[p]; wasAlive {
			c.err = errors.Join(c.err, p.releaseErr)
		}
		timeout := time.NewTimer(logFlushTimeout)
		select {
		case <-p.logged:
		case <-timeout.C:
		}
		timeout.Stop()
	}
}
