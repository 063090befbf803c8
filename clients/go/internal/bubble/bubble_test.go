//go:build go1.25

// testing/synctest needs the timers of Go 1.23, and the other tests keep those of Go 1.21.
//
//go:debug asynctimerchan=0
package bubble_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"

	"leasehold"
)

func nothing(context.Context, uint64) error { return nil }

func TestTheClientIsRejectedInABubble(t *testing.T) {
	client, err := leasehold.Open(t.Context(), "memory:")
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	err = client.WithLock(t.Context(), "outside", func(context.Context, uint64) error {
		synctest.Test(t, func(t *testing.T) {
			_, opened := leasehold.Open(t.Context(), "memory:")
			_, acquired := client.Acquire(t.Context(), "k")
			_, inspected := client.Inspect(t.Context(), "k")
			for _, err := range []error{opened, acquired, inspected, client.WithLock(t.Context(), "k", nothing)} {
				if !errors.Is(err, leasehold.ErrInvalid) || !strings.Contains(err.Error(), "outside synctest.Test") {
					t.Errorf("got %v", err)
				}
			}
		})
		return nil
	})
	if err != nil {
		t.Error(err)
	}
}
