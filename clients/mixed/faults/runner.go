// The runner of play.py for the Go client.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"time"

	"leasehold"
)

var outcomes = map[string]error{
	"busy": leasehold.ErrNotAcquired, "unavailable": leasehold.ErrUnavailable, "superseded": leasehold.ErrSuperseded,
	"lost": leasehold.ErrLost, "failed": leasehold.ErrJobFailed, "invalid": leasehold.ErrInvalid, "denied": leasehold.ErrDenied,
}

func main() {
	outcome, err := perform(os.Args[1], os.Args[2], os.Args[3])
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		outcome = "error"
	}
	for name, kind := range outcomes {
		if errors.Is(err, kind) {
			outcome = name
		}
	}
	fmt.Println(outcome)
}

func work(ctx context.Context, _ uint64) error {
	command := exec.CommandContext(ctx, "setpriv", "--pdeathsig", "KILL", "sh", "-c", os.Args[4])
	command.Stdout, command.Stderr = os.Stdout, os.Stderr
	_ = command.Run()
	return context.Cause(ctx)
}

func perform(addresses, call, key string) (outcome string, err error) {
	var given struct {
		TTL, Wait time.Duration // seconds
		Owner, CA string
	}
	if err := json.Unmarshal([]byte(os.Args[5]), &given); err != nil {
		return "", err
	}
	options := []leasehold.Option{leasehold.TTL(given.TTL * time.Second), leasehold.Wait(given.Wait * time.Second)}
	if given.Owner != "" {
		options = append(options, leasehold.Owner(given.Owner))
	}
	if given.CA != "" {
		addresses += "?ca=" + given.CA
	}
	ctx := context.Background()
	client, err := leasehold.Config{Store: addresses, ResponseTimeout: 15 * time.Second}.Open(ctx)
	if err != nil {
		return "", err
	}
	defer client.Close()

	outcome = "ok"
	switch call {
	case "acquire":
		hold, err := client.Acquire(ctx, key, options...)
		if err != nil {
			return "", err
		}
		grace := given.TTL * time.Second / 20
		fmt.Printf("deadline %.3f\n", float64(time.Now().Add(hold.Remaining()+grace).UnixMilli())/1000)
		return "released", hold.Release()
	case "job":
		_, err = client.RunJob(ctx, key, leasehold.Version("1"), work, append(options, leasehold.OnSkip(func(skip leasehold.Skip) {
			if skip.Reason == "running" {
				outcome = "busy"
			}
		}))...)
	case "id":
		_, err = leasehold.Idempotent(ctx, client, key, func(ctx context.Context, fence uint64) (string, error) {
			return "", work(ctx, fence)
		}, options...)
	case "lock":
		err = client.WithLock(ctx, key, work, options...)
	case "newest":
		err = client.WithLock(ctx, key, work, append(options, leasehold.Newest())...)
	case "locks":
		keys := make([]string, 8)
		for number := range keys {
			keys[number] = fmt.Sprint(key, "/", number)
		}
		err = client.WithLocks(ctx, keys, func(ctx context.Context, _ map[string]uint64) error { return work(ctx, 0) }, options...)
	case "pool":
		err = client.WithAny(ctx, []string{key, key + "/other"}, func(ctx context.Context, _ string, fence uint64) error {
			return work(ctx, fence)
		}, options...)
	case "leader":
		err = client.Lead(ctx, key, "", work, options...)
	}
	return outcome, err
}
