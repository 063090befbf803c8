// This is the Go benchmark worker, which compares WithLock with redsync. Its argument is a Redis
// URL, and LEASEHOLD_PROGRAM must point to an optimized build.
//
// Each input line describes one round: "ours" or "theirs", the number of callers, and the duration
// in milliseconds. Each caller repeatedly locks and releases a new key until the time is up. The
// output line contains the lock-release pairs per second, and their median and 99th percentile
// latency in microseconds.
//
//	echo ours 64 1000 | go run . redis://127.0.0.1:6379
package main

import (
	"bufio"
	"context"
	"fmt"
	"log"
	"os"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/go-redsync/redsync/v4"
	"github.com/go-redsync/redsync/v4/redis/goredis/v9"
	"github.com/redis/go-redis/v9"

	"leasehold"
)

var (
	prefix  = fmt.Sprintf("orders/%d/", os.Getpid())
	lastKey atomic.Int64
)

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

// turn runs one round and returns its output line.
func turn(callers int, length time.Duration, pair func(key string)) string {
	var group sync.WaitGroup
	times := make([][]time.Duration, callers)
	start := time.Now()
	for i := range callers {
		group.Go(func() {
			var own []time.Duration
			for begun := time.Since(start); begun < length || own == nil; {
				pair(prefix + strconv.FormatInt(lastKey.Add(1), 10))
				now := time.Since(start)
				own, begun = append(own, now-begun), now
			}
			times[i] = own
		})
	}
	group.Wait()
	seconds := time.Since(start).Seconds()
	all := slices.Concat(times...)
	slices.Sort(all)
	micros := func(percent int) float64 { return all[len(all)*percent/100].Seconds() * 1e6 }
	return fmt.Sprintf("%.1f %.1f %.1f", float64(len(all))/seconds, micros(50), micros(99))
}

func main() {
	if len(os.Args) != 2 {
		log.Fatal("give one argument, the URL of a Redis server")
	}
	ctx := context.Background()
	client := must(leasehold.Open(ctx, os.Args[1]))
	defer client.Close()
	// Every round uses go-redis's default pool size, which is ten connections per processor
	// regardless of the number of callers (Options.PoolSize).
	peer := redsync.New(goredis.NewPool(redis.NewClient(must(redis.ParseURL(os.Args[1])))))
	pairs := map[string]func(string){
		"ours": func(key string) {
			must(0, client.WithLock(ctx, key, func(context.Context, uint64) error { return nil }))
		},
		"theirs": func(key string) {
			mutex := peer.NewMutex(key)
			must(0, mutex.Lock())
			if !must(mutex.Unlock()) {
				log.Fatalf("redsync has not released %s", key)
			}
		},
	}
	lines := bufio.NewScanner(os.Stdin)
	for lines.Scan() {
		var side string
		var callers, ms int
		if _, err := fmt.Sscan(lines.Text(), &side, &callers, &ms); err != nil || pairs[side] == nil || callers < 1 {
			log.Fatalf("cannot read the turn %q; give ours or theirs, the callers and the milliseconds", lines.Text())
		}
		fmt.Println(turn(callers, time.Duration(ms)*time.Millisecond, pairs[side]))
	}
	must(0, lines.Err())
}
