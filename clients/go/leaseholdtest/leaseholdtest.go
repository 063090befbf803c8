// Package leaseholdtest provides helpers for unit tests on the "memory:" store.
//
// With a client of any other store, each helper fails the test before it has any effect. Every
// "memory:" client has its own store, so give each parallel test its own client.
package leaseholdtest

import (
	"context"
	"errors"
	"strings"
	"testing"

	"leasehold"
	"leasehold/internal/testhooks"
)

// Reset empties the client's store, so that the next test of a shared client starts fresh.
//
// It removes all holds, freezes, jobs, pauses, idempotency keys, rate limit counts and history, and
// ends any simulated outage. Holders have lost their locks by the time it returns.
func Reset(t testing.TB, client *leasehold.Client) {
	t.Helper()
	requireMemory(t, client)
	if _, err := testhooks.Call(client, "reset", nil); err != nil {
		t.Fatalf("leaseholdtest: could not reset the store: %v", err)
	}
}

// SimulateOutage makes the client's store unreachable until end is called or the test finishes.
//
// All holds are lost at once, as if the outage had outlasted their TTL. Calls fail with
// [leasehold.ErrUnavailable], except that a waiting call keeps retrying until its wait or the outage
// ends.
func SimulateOutage(t testing.TB, client *leasehold.Client) (end func()) {
	t.Helper()
	requireMemory(t, client)
	outage, err := testhooks.Call(client, "simulate_outage", nil)
	if err != nil {
		t.Fatalf("leaseholdtest: could not simulate an outage: %v", err)
	}
	end = func() {
		_, err := testhooks.Call(client, "end_outage", map[string]any{"outage": outage})
		if err != nil && !errors.Is(err, leasehold.ErrClosed) {
			t.Errorf("leaseholdtest: could not end the outage: %v", err)
		}
	}
	t.Cleanup(end)
	return end
}

// ProvideHold acquires the keys without waiting, and releases them when the test finishes. Pass the
// hold's context and fencing token to the code under test.
func ProvideHold(t testing.TB, client *leasehold.Client, keys ...string) *leasehold.Hold {
	t.Helper()
	requireMemory(t, client)
	hold, err := client.AcquireAll(context.Background(), keys, leasehold.Wait(0))
	if err != nil {
		t.Fatalf("leaseholdtest: could not provide a hold: %v", err)
	}
	t.Cleanup(func() { _ = hold.Release() }) // the test may have broken the lock on purpose
	return hold
}

// ProvideTurn starts a run like [leasehold.Client.BeginJob], which [leasehold.CurrentRun] finds in the
// run's context. When the test finishes, the run is released without a result, so the job stays due.
func ProvideTurn(t testing.TB, client *leasehold.Client, key string, schedule leasehold.Option, options ...leasehold.Option) *leasehold.Run {
	t.Helper()
	requireMemory(t, client)
	run, err := client.BeginJob(context.Background(), key, schedule, options...)
	if err != nil {
		t.Fatalf("leaseholdtest: could not provide a turn: %v", err)
	}
	t.Cleanup(func() { _ = run.Release() })
	return run
}

func requireMemory(t testing.TB, client *leasehold.Client) {
	t.Helper()
	if !strings.HasPrefix(testhooks.Store(client), "memory:") {
		t.Fatal(`leaseholdtest: test helpers only work on the memory store. Open the client with "memory:"`)
	}
}
