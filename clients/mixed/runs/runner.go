// The runner of play.py for the Go client.
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"leasehold"
)

var errWork = errors.New("the work has failed")

// A workError is the failure of the work with this name.
type workError string

func (workError) Unwrap() error { return errWork }

func (work workError) Error() string {
	switch work {
	case "throws unprintable":
		panic("no message")
	case "throws bad Unicode":
		return "\xff after"
	case "throws a megabyte":
		return strings.Repeat("x", 2_000_000)
	}
	return os.Getenv("RUN_ERROR")
}

func main() {
	store, key, work := os.Args[1], os.Args[2], os.Args[3]
	given, options := readOptions(os.Args[4:])
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	config := leasehold.Config{Store: store, ResponseTimeout: time.Minute} // the machine may stall
	config.FailureMessages = true
	config.NoHistory = os.Getenv("RUN_HISTORY") != ""
	client, err := config.Open(ctx)
	if err != nil {
		panic(err)
	}
	defer client.Close()

	answer := "ran"
	options = append(options, leasehold.OnSkip(func(skip leasehold.Skip) { answer = "skip " + skip.Reason }))
	run := func(ctx context.Context, _ uint64) error {
		fmt.Println("began")
		if given["close"] != "" {
			// The work learns of the Close from another hold, so that it does not look at its own.
			other, err := client.Acquire(context.Background(), key+"/other")
			if err != nil {
				return err
			}
			go client.Close()
			<-other.Context().Done()
		}
		if strings.Contains(work, " at ") {
			<-ctx.Done()
			fmt.Println("heard")
		}
		if work == "hangs" {
			time.Sleep(time.Hour)
		}
		if work == "throws without a type" {
			return errors.New(os.Getenv("RUN_ERROR"))
		}
		if strings.HasPrefix(work, "throws") {
			return workError(work)
		}
		return nil
	}
	call := func(ctx context.Context, _ uint64) error {
		if given["migration"] != "" {
			return client.Migrate(ctx, key, given["version"], run, options...)
		}
		_, err := client.RunJob(ctx, key, options[0], run, options[1:]...)
		return err
	}
	if given["nested"] != "" {
		err = client.WithLock(ctx, key, call)
	} else {
		err = call(ctx, 0)
	}
	if err != nil {
		answer = "error " + nameOf(err)
	}
	fmt.Println(answer)
}

// readOptions relies on the schedule coming first.
func readOptions(pairs []string) (given map[string]string, options []leasehold.Option) {
	times := map[string]func(time.Duration) leasehold.Option{
		"every_ms": leasehold.Every, "at_least_ms": leasehold.AtLeast, "no_later_than_ms": leasehold.NoLaterThan,
		"wait_ms": leasehold.Wait, "ttl_ms": leasehold.TTL, "max_hold_ms": leasehold.MaxHold,
	}
	given = map[string]string{}
	for _, pair := range pairs {
		name, value, _ := strings.Cut(pair, "=")
		given[name] = value
		if length, err := time.ParseDuration(value + "ms"); err == nil {
			options = append(options, times[name](length))
		} else if name == "version" {
			options = append(options, leasehold.Version(value))
		}
	}
	return given, options
}

func nameOf(err error) string {
	for name, kind := range map[string]error{
		"job-failed": leasehold.ErrJobFailed, "job-missed": leasehold.ErrJobMissed, "lost": leasehold.ErrLost,
		"nested": leasehold.ErrNested, "held": leasehold.ErrNotAcquired, "work": errWork,
	} {
		if errors.Is(err, kind) {
			return name
		}
	}
	return err.Error()
}
