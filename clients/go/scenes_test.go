package leasehold

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"os/signal"
	"strconv"
	"syscall"
	"testing"
	"time"
)

// A scene is this test program as another process, in a process group or a console of its own.
type scene struct {
	*exec.Cmd
	input io.Writer
	lines chan string
	gone  <-chan error // the process and all its descendants have ended
}

func startScene(t *testing.T, name, store, key string, code int) *scene {
	s := &scene{Cmd: exec.Command(os.Args[0], store, key, strconv.Itoa(code)), lines: make(chan string, 10)}
	witness, inherited, err := os.Pipe()
	want(t, err, nil)
	defer inherited.Close()
	s.Env, s.Stderr = append(os.Environ(), "SCENE="+name), os.Stderr
	setApart(s.Cmd, inherited)
	stdin, input, err := os.Pipe()
	want(t, err, nil)
	defer stdin.Close()
	s.Stdin, s.input = stdin, input
	output := bufio.NewScanner(check(s.StdoutPipe()))
	want(t, s.Start(), nil)
	t.Cleanup(func() {
		input.Close()
		s.Process.Kill()
	})
	s.gone = later(func() error { return errOf(io.ReadAll(witness)) })
	go func() {
		defer close(s.lines)
		for output.Scan() {
			s.lines <- output.Text()
		}
	}()
	return s
}

func (s *scene) expect(t *testing.T, line string) {
	t.Helper()
	if got := receive(t, s.lines); got != line {
		t.Fatalf("the process said %q, want %q", got, line)
	}
}

func playScene(name string, args []string) (code int) {
	if name == "bridge" { // a child whose lines the test writes
		test := check(net.Dial("unix", args[0]))
		go func() {
			io.Copy(test, os.Stdin)
			os.Exit(0)
		}()
		io.Copy(os.Stdout, test)
		return 0
	}
	if name == "fall silent" { // a child, whose line ends with CRLF
		bufio.NewReader(os.Stdin).ReadString('\n')
		fmt.Print(`{"id":1,"value":{"protocol":1,"store":"memory:","version":"`+minVersion+`"}}`, "\r\n")
		time.Sleep(2 * patience)
		return 0
	}
	if name == "read" {
		io.Copy(io.Discard, os.Stdin)
		return 0
	}
	os.Unsetenv("SCENE")
	if name == "reap" {
		ignoreChildren()
	}
	config := Config{Store: args[0], DefaultStore: true, ResponseTimeout: patience}
	c, key, code := check(config.Open(background)), args[1], check(strconv.Atoi(args[2]))
	shareWitness(childOf(c))
	awaitTest := func() { os.Stdin.Read(make([]byte, 1)) }
	switch name {
	case "exit with a hold":
		check(c.Acquire(background, key, long))
		os.Exit(code)
	case "end with a hold":
		check(c.Acquire(background, key, long))
	case "exit in a job":
		c.RunJob(background, key, Version("1"), func(context.Context, uint64) error {
			os.Exit(code)
			return nil
		}, long)
	case "lock at exit":
		defer func() { check(0, check(c.Acquire(background, key)).Release()) }()
	case "die beside a child":
		go c.Acquire(background, key, TTL(6*time.Second))
		awaitTest()
		child := exec.Command(os.Args[0]) // it lives until the end of the test
		child.Stdin, child.Env = os.Stdin, append(os.Environ(), "SCENE=read")
		check(0, child.Start())
		check(os.FindProcess(os.Getpid())).Kill()
		time.Sleep(patience)
	case "reap":
		h := check(c.Acquire(background, key+"/killed", long))
		childOf(c).Kill()
		<-h.ctx.Done()
		check(c.Acquire(background, key, long))
		fmt.Println(c.Close())
	case "pause":
		c.WithLock(background, key, func(ctx context.Context, _ uint64) error {
			fmt.Println("holds")
			awaitTest()
			fmt.Println(ctx.Err())
			return nil
		}, TTL(3*time.Second))
	case "shut down":
		stopping, _ := signal.NotifyContext(background, syscall.SIGTERM, syscall.SIGINT)
		fmt.Println(c.WithLock(stopping, key, func(ctx context.Context, _ uint64) error {
			fmt.Println("holds")
			<-ctx.Done()
			fmt.Println("cleans up")
			awaitTest()
			return nil
		}, long))
		fmt.Println(check(c.TryAcquire(background, key)).Release(), c.Close())
	case "interrupt":
		h := check(c.Acquire(background, key, long))
		stopping, _ := signal.NotifyContext(background, os.Interrupt)
		interruptOwnGroup()
		<-stopping.Done()
		fmt.Println(check(c.Acquire(background, key+"/more")).Release(), h.Release(), c.Close())
	default:
		panic("no scene " + name)
	}
	return code
}
