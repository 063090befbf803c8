package leaseholdtest

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"leasehold"
)

var (
	ctx    = context.Background()
	yearly = leasehold.Every(365 * 24 * time.Hour)
)

func open(t *testing.T, store string) *leasehold.Client {
	t.Parallel()
	client, err := leasehold.Config{Store: store, Linger: 20 * time.Second, ResponseTimeout: 20 * time.Second}.Open(ctx)
	want(t, err, nil)
	t.Cleanup(func() { want(t, client.Close(), nil) })
	return client
}

func want(t *testing.T, err, target error) {
	t.Helper()
	if !errors.Is(err, target) {
		t.Fatalf("got the error %v, want %v", err, target)
	}
}

func errOf[T any](_ T, err error) error { return err }

func TestResetMakesTheSecondTestLikeTheFirst(t *testing.T) {
	client := open(t, "memory:")
	for round := 0; round < 3; round++ {
		want(t, ProvideTurn(t, client, "report", yearly).Succeed(), nil)
		want(t, ProvideHold(t, client, "deploy").Release(), nil)
		want(t, errOf(client.Freeze(ctx, "deploy", "incident")), nil)
		for _, isAllowed := range []bool{true, false} {
			if decision, err := client.Take(ctx, "mail", "1/h"); err != nil || decision.Allowed != isAllowed {
				t.Fatalf("round %d: got %+v, %v", round, decision, err)
			}
		}
		leaked := ProvideHold(t, client, "leaked")
		Reset(t, client)
		want(t, context.Cause(leaked.Context()), leasehold.ErrLost)
	}
}

func TestAnOutageLosesHoldsAndEndsWithItsTest(t *testing.T) {
	client := open(t, "memory:")
	t.Run("outage", func(t *testing.T) {
		hold := ProvideHold(t, client, "k")
		end := SimulateOutage(t, client)
		want(t, hold.Err(), leasehold.ErrLost)
		want(t, errOf(client.TryAcquire(ctx, "k")), leasehold.ErrUnavailable)
		end()
		ProvideHold(t, client, "k")
		SimulateOutage(t, client)
		end()
		want(t, errOf(client.BeginJob(ctx, "job", yearly)), leasehold.ErrUnavailable)
	})
	want(t, ProvideHold(t, client, "k").Err(), nil)
}

func TestProvidedHoldsAreRealAndEndWithTheirTest(t *testing.T) {
	client := open(t, "memory:")
	for _, name := range []string{"first", "second"} {
		t.Run(name, func(t *testing.T) {
			ProvideHold(t, client, "a", "b")
			want(t, errOf(client.TryAcquire(ctx, "b")), leasehold.ErrNotAcquired)
			run := ProvideTurn(t, client, "report", yearly)
			if current := leasehold.CurrentRun(run.Context()); current == nil || current.Fence() != run.Fence() {
				t.Fatalf("the current run is %v", current)
			}
		})
	}
}

// panicsOnFatal lets a test observe a helper's failure.
type panicsOnFatal struct{ testing.TB }

func (panicsOnFatal) Fatal(args ...any) { panic(fmt.Sprint(args...)) }

func TestOtherStoresAreRejected(t *testing.T) {
	client := open(t, "sqlite:"+filepath.Join(t.TempDir(), "locks.db"))
	for name, helper := range map[string]func(testing.TB){
		"Reset":          func(t testing.TB) { Reset(t, client) },
		"SimulateOutage": func(t testing.TB) { SimulateOutage(t, client) },
		"ProvideHold":    func(t testing.TB) { ProvideHold(t, client, "k") },
		"ProvideTurn":    func(t testing.TB) { ProvideTurn(t, client, "job", yearly) },
	} {
		t.Run(name, func(t *testing.T) {
			defer func() {
				if failure := fmt.Sprint(recover()); !strings.Contains(failure, `"memory:"`) {
					t.Errorf("got the failure %s", failure)
				}
			}()
			helper(panicsOnFatal{t})
		})
	}
}
