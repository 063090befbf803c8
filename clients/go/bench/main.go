// Compares the client with redsync on one Redis server, in turns. Use an optimised program.
//
//	go run . -redis 127.0.0.1:6379
package main

import (
	"context"
	"flag"
	"fmt"
	"log"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/go-redsync/redsync/v4"
	"github.com/go-redsync/redsync/v4/redis/goredis/v9"
	"github.com/redis/go-redis/v9"

	"leasehold"
)

var (
	address = flag.String("redis", "", "HOST:PORT of a Redis server that has no other work")
	turns   = flag.Int("turns", 7, "the number of turns of each library")
	length  = flag.Duration("turn", 400*time.Millisecond, "the length of a turn")
	ctx     = context.Background()
)

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

// spread shows the median, the least and the greatest of the values.
func spread(values []float64, digits int) string {
	slices.Sort(values)
	return fmt.Sprintf("%.*f (%.*f–%.*f)", digits, values[len(values)/2], digits, values[0], digits, values[len(values)-1])
}

// turn returns how often the goroutines together lock and unlock in a second, and the milliseconds
// of the longest cycle. The time after the turn does not count, because redsync sleeps in it.
func turn(goroutines int, cycle func()) (rate, longest float64) {
	var count atomic.Int64
	var group sync.WaitGroup
	waits := make([]time.Duration, goroutines)
	end := time.Now().Add(*length)
	for i := range goroutines {
		group.Go(func() {
			for begun := time.Now(); ; count.Add(1) {
				cycle()
				now := time.Now()
				if waits[i], begun = max(waits[i], now.Sub(begun)), now; now.After(end) {
					return
				}
			}
		})
	}
	group.Wait()
	return float64(count.Load()) / length.Seconds(), slices.Max(waits).Seconds() * 1000
}

// compare prints a row of the table. The library that begins changes with each turn.
func compare(goroutines int, cycles [2]func()) {
	var rates, waits [2][]float64
	var ratios []float64
	for i := range *turns {
		for _, side := range []int{i % 2, 1 - i%2} {
			rate, wait := turn(goroutines, cycles[side])
			rates[side], waits[side] = append(rates[side], rate), append(waits[side], wait)
		}
		ratios = append(ratios, rates[0][i]/rates[1][i])
	}
	fmt.Printf("| %d | %s | %s | %s | %.0f and %.0f |\n", goroutines,
		spread(rates[0], 0), spread(rates[1], 0), spread(ratios, 2), slices.Max(waits[0]), slices.Max(waits[1]))
}

// firstLock returns the milliseconds from Open to the first lock on a new file.
func firstLock() float64 {
	folder := must(os.MkdirTemp("", "leasehold-bench"))
	defer os.RemoveAll(folder)
	begun := time.Now()
	client := must(leasehold.Open(ctx, "sqlite:"+filepath.Join(folder, "locks.db")))
	defer client.Close()
	must(client.Acquire(ctx, "bench"))
	return time.Since(begun).Seconds() * 1000
}

func main() {
	if flag.Parse(); *address == "" || *turns < 1 {
		flag.Usage()
		os.Exit(2)
	}
	client := must(leasehold.Open(ctx, "redis://"+*address))
	defer client.Close()
	ours := func() { must(0, must(client.Acquire(ctx, "bench/leasehold")).Release()) }
	locks := redsync.New(goredis.NewPool(redis.NewClient(&redis.Options{Addr: *address})))
	theirs := func() {
		// With its 32 tries, redsync would give up on a busy key. Its delays are the default.
		mutex := locks.NewMutex("bench/redsync", redsync.WithTries(1<<30))
		must(0, mutex.Lock())
		must(mutex.Unlock())
	}
	// These turns open the connections and load the scripts.
	turn(16, ours)
	turn(16, theirs)

	fmt.Printf("Median (min–max) of %d turns.\n\n", *turns)
	fmt.Println("| goroutines on one key | leasehold, locks/s | redsync, locks/s | ratio | longest waits, ms |\n|---|---|---|---|---|")
	for _, goroutines := range []int{1, 16} {
		compare(goroutines, [2]func(){ours, theirs})
	}
	var times []float64
	for range *turns {
		times = append(times, firstLock())
	}
	fmt.Printf("\nFrom Open to the first lock on SQLite: %s ms.\n", spread(times, 1))
}
