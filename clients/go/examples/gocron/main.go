// This example service schedules jobs with gocron. Each job runs once, however many instances are
// running.
//
//	go run . redis://localhost
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/go-co-op/gocron/v2"
	"github.com/google/uuid"

	"leasehold"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM)
	defer stop()
	if len(os.Args) != 2 {
		log.Fatal("give the URL of a store")
	}
	if err := serve(ctx, os.Args[1]); err != nil {
		log.Fatal(err)
	}
}

func serve(ctx context.Context, store string) error {
	client, err := leasehold.Open(ctx, store)
	if err != nil {
		return err
	}
	defer client.Close()
	scheduler, err := gocron.NewScheduler(gocron.WithDistributedLocker(leasehold.Locker[gocron.Lock](client)))
	if err != nil {
		return err
	}
	// Every instance triggers the jobs frequently, and the store decides whether a job is due.
	often, yearly := gocron.DurationJob(200*time.Millisecond), leasehold.Cron("CRON_TZ=UTC 0 0 1 1 *")
	listeners := gocron.WithEventListeners(gocron.AfterLockError(func(_ uuid.UUID, name string, err error) {
		fmt.Println("skipped", name, err)
	}))

	// The scheduler's locker prevents overlapping runs of a long job.
	_, importErr := scheduler.NewJob(often, gocron.NewTask(func(ctx context.Context) {
		fmt.Println("ran import")
		<-ctx.Done()
	}), gocron.WithName("import"), listeners)

	// A locker with a schedule also prevents a short job from running twice in one period.
	_, cleanupErr := scheduler.NewJob(often, gocron.NewTask(func() { fmt.Println("ran cleanup") }),
		gocron.WithName("cleanup"), listeners,
		gocron.WithDistributedJobLocker(leasehold.Locker[gocron.Lock](client, yearly)))

	// RunJob also records failures, passes a fencing token, and cancels ctx if the lock is lost.
	_, reportErr := scheduler.NewJob(often, gocron.NewTask(func(ctx context.Context) {
		ran, err := client.RunJob(ctx, "report", yearly, func(ctx context.Context, fence uint64) error {
			fmt.Println("ran report with the token", fence)
			return nil
		})
		if !ran || err != nil {
			fmt.Println("skipped report", err)
		}
	}), gocron.WithDisabledDistributedJobLocker(true))

	// A scheduler with an elector runs its tasks only on the leader, and uses no locker.
	elector := leasehold.NewElector(client, "scheduler")
	defer elector.Close()
	elected, err := gocron.NewScheduler(gocron.WithDistributedElector(elector))
	if err != nil {
		return err
	}
	_, pollErr := elected.NewJob(often, gocron.NewTask(func() { fmt.Println("the leader polls") }))

	if err := errors.Join(importErr, cleanupErr, reportErr, pollErr); err != nil {
		return err
	}
	scheduler.Start()
	elected.Start()
	select {
	case <-ctx.Done():
	case <-elector.Done():
	}
	return errors.Join(scheduler.Shutdown(), elected.Shutdown(), elector.Close())
}
