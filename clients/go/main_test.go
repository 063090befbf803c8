package leasehold

import (
	"bufio"
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/url"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"
)

// patience is the limit of each wait for something that must happen. The machine may be very busy.
const patience = 90 * time.Second

var (
	background = context.Background()
	redisAddr  string
	redisURL   string
	// endWithTests ends a server with the tests, on a system that can do this.
	endWithTests *syscall.SysProcAttr
	// long is the TTL of a hold that only the fault under test may end.
	long = TTL(time.Hour)
)

// The tests need redis-server, and the program in LEASEHOLD_PROGRAM. check.sh runs them.
// ../check-platform.sh gives the URL of a running server in SHARED_REDIS.
func TestMain(m *testing.M) {
	if scene := os.Getenv("SCENE"); scene != "" {
		os.Exit(playScene(scene, os.Args[1:]))
	}
	if redisURL = os.Getenv("SHARED_REDIS"); redisURL != "" {
		redisAddr = check(url.Parse(redisURL)).Host
	} else {
		runtime.LockOSThread() // the signal of a parent's death follows the thread
		dir := check(os.MkdirTemp("", "leasehold-redis-"))
		defer os.RemoveAll(dir)
		defer startRedis(dir).Kill()
		// The default limit of a request, two seconds, is too short for a busy machine.
		redisURL = "redis://" + redisAddr + "?timeout=8s"
	}
	m.Run()
}

// startRedis sets redisAddr. Another program may take a free port first, so it tries several.
func startRedis(dir string) *os.Process {
	for try := 0; try < 10; try++ {
		port := check(net.Listen("tcp", "127.0.0.1:0"))
		redisAddr = port.Addr().String()
		port.Close()
		server := exec.Command("redis-server", "--bind", "127.0.0.1", "--save", "", "--port", strings.Split(redisAddr, ":")[1],
			"--appendonly", "yes", "--appendfsync", "no", "--dir", dir)
		server.SysProcAttr = endWithTests
		output := check(server.StdoutPipe())
		check(0, server.Start())
		for lines := bufio.NewScanner(output); lines.Scan(); {
			if strings.Contains(lines.Text(), "Ready to accept") {
				go io.Copy(io.Discard, output)
				return server.Process
			}
		}
		server.Wait()
	}
	panic("redis-server does not start")
}

func check[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// want ends the test unless err matches target, which may be nil.
func want(t *testing.T, err, target error) {
	t.Helper()
	if !errors.Is(err, target) {
		t.Fatalf("got the error %v, want %v", err, target)
	}
}

func errOf[T any](_ T, err error) error { return err }

func receive[T any](t *testing.T, from <-chan T) T {
	t.Helper()
	select {
	case value := <-from:
		return value
	case <-time.After(patience):
		t.Fatal("the wait does not end")
		panic("unreachable")
	}
}

func eventually(t *testing.T, isSo func() bool) {
	t.Helper()
	for end := time.Now().Add(patience); !isSo(); time.Sleep(20 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatal("the condition does not come true")
		}
	}
}

func later(work func() error) <-chan error {
	result := make(chan error, 1)
	go func() { result <- work() }()
	return result
}

// Dozens of children that start at once would starve the tests that are under way.
var starting sync.Mutex

func openWith(t *testing.T, config Config) *Client {
	t.Helper()
	if config.Logger == nil {
		config.Logger = slog.New(slog.NewTextHandler(io.Discard, nil))
	}
	if config.ResponseTimeout == 0 {
		config.ResponseTimeout = 6 * time.Second // the machine may stall
	}
	starting.Lock()
	c, err := config.Open(background)
	starting.Unlock()
	want(t, err, nil)
	t.Cleanup(func() { c.Close() })
	return c
}

func open(t *testing.T, store string) *Client { return openWith(t, Config{Store: store}) }

func acquire(t *testing.T, c *Client, key string, options ...Option) *Hold {
	t.Helper()
	ctx, cancel := context.WithTimeout(background, patience)
	defer cancel()
	h, err := c.Acquire(ctx, key, options...)
	want(t, err, nil)
	return h
}

func status(c *Client, key string) Status { return check(c.Inspect(background, key)) }

func pipeOf(c *Client) *pipe { return check(c.connect(background)) }

func childOf(c *Client) *os.Process { return pipeOf(c).cmd.Process }

// A transcript is a buffer for several goroutines.
type transcript struct {
	mu   sync.Mutex
	text []byte
}

func (s *transcript) Write(text []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.text = append(s.text, text...)
	return len(text), nil
}

func (s *transcript) count(part string) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return strings.Count(string(s.text), part)
}

// total adds the values and the counts of a metric's series with this key.
func total(c *Client, name, key string) (sum float64) {
	metrics, err := c.Metrics(background)
	if err != nil {
		return -1
	}
	for _, metric := range metrics {
		for _, series := range metric.Series {
			if metric.Name == name && series.Labels["key"] == key {
				sum += series.Value
				for _, count := range series.Counts {
					sum += float64(count)
				}
			}
		}
	}
	return sum
}

func wantTotal(t *testing.T, c *Client, name, key string, sum float64) {
	t.Helper()
	eventually(t, func() bool { return total(c, name, key) == sum })
}
