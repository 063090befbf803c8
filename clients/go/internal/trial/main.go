//go:build ignore

// Trial is the test service for try-package.sh. Given only a store, it acquires one lock. Given a
// name too, it runs a job every second until SIGTERM, and prints when each run starts and finishes.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"os/signal"
	"syscall"
	"time"

	"leasehold"

	_ "leasehold/embedded"
)

func main() {
	stopping, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	if err := serve(stopping, os.Args[1], os.Args[2:]); err != nil {
		log.Fatal(err)
	}
}

func serve(stopping context.Context, store string, name []string) error {
	ctx := context.Background()
	client, err := leasehold.Config{Store: store, ResponseTimeout: 20 * time.Second}.Open(ctx)
	if err != nil {
		return err
	}
	defer client.Close()
	if len(name) == 0 {
		return client.WithLock(ctx, "hello", func(_ context.Context, fence uint64) error {
			fmt.Println("fencing token", fence)
			return nil
		})
	}
	fmt.Println("ready", name[0])
	// Do not use the signal's context, so that a run that has started can finish.
	for ; stopping.Err() == nil; time.Sleep(50 * time.Millisecond) {
		asked := time.Now().Unix()
		_, err := client.RunJob(ctx, "report", leasehold.Every(time.Second), func(_ context.Context, fence uint64) error {
			fmt.Println("begins", name[0], fence, asked, time.Now().Unix())
			time.Sleep(600 * time.Millisecond)
			fmt.Println("ends", name[0], fence)
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}
