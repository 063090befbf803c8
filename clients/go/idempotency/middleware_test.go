package idempotency

import (
	"context"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"leasehold"
)

// The shared cases are in clients/cases/idempotency-header.table.

func guard(t *testing.T, stores func(int) bool, next http.Handler) http.Handler {
	client, err := leasehold.Config{Store: "memory:", ResponseTimeout: 20 * time.Second}.Open(context.Background())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { client.Close() })
	once, err := Middleware(client, Config{Caller: func(*http.Request) string { return "ann" }, Stores: stores})
	if err != nil {
		t.Fatal(err)
	}
	return once(next)
}

// expectReplay sends a request and its retry, and checks both statuses.
func expectReplay(ctx context.Context, t *testing.T, site http.Handler, first, retry int) {
	for i, status := range []int{first, retry} {
		request, got := httptest.NewRequest(http.MethodPost, "/", nil).WithContext(ctx), httptest.NewRecorder()
		request.Header.Set("Idempotency-Key", "k")
		site.ServeHTTP(got, request)
		if isReplay := got.Header().Get(replayedHeader) != ""; got.Code != status || isReplay != (i == 1) {
			t.Fatalf("request %d got %d %v, want %d", i, got.Code, got.Header(), status)
		}
	}
}

func TestAnInnerTimeoutHandlerFreesNoKey(t *testing.T) {
	end := make(chan struct{})
	defer close(end)
	slow := http.HandlerFunc(func(http.ResponseWriter, *http.Request) { <-end })
	site := guard(t, nil, http.TimeoutHandler(slow, time.Millisecond, ""))
	expectReplay(context.Background(), t, site, http.StatusServiceUnavailable, http.StatusServiceUnavailable)
}

func TestStoresCannotFreeTheKeyOfACanceledHandler(t *testing.T) {
	failing := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		<-r.Context().Done()
		w.WriteHeader(http.StatusBadGateway)
	})
	ctx, cancel := context.WithTimeout(context.Background(), 0)
	defer cancel()
	expectReplay(ctx, t, guard(t, func(int) bool { return false }, failing), http.StatusBadGateway, outcomeUnknown.status)
}
