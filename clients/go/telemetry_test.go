//go:build linux

package leasehold

import (
	"context"
	"syscall"
	"testing"
	"time"
)

func TestCountersOutlastAChildAndCountItsLosses(t *testing.T) {
	t.Parallel()
	c := openWith(t, Config{Store: "memory:", MetricKeys: []string{"a", "b/*"}})
	wantTotal(t, c, "leasehold_held", "a", 0)
	for deaths := 1.0; deaths <= 2; deaths++ {
		want(t, acquire(t, c, "released").Release(), nil)
		h := check(c.AcquireAll(background, []string{"a", "b/1", "b/2"}, long))
		wantTotal(t, c, "leasehold_held", "b/*", 2)
		wantTotal(t, c, "leasehold_wait_seconds", "*", deaths)
		wantTotal(t, c, "leasehold_losses_total", "a", deaths-1)
		childOf(c).Kill()
		receive(t, h.pipe.exited)
	}
	wantTotal(t, c, "leasehold_losses_total", "a", 2)
	wantTotal(t, c, "leasehold_losses_total", "b/*", 4)
	wantTotal(t, c, "leasehold_losses_total", "*", 0)
	wantTotal(t, c, "leasehold_held", "b/*", 0)
}

func TestALossUnderAChildThatNeverWakesCounts(t *testing.T) {
	t.Parallel()
	c := open(t, "memory:")
	wantTotal(t, c, "leasehold_held", "*", 0)
	h := acquire(t, c, "k", TTL(6*time.Second))
	stop(t, h.pipe.cmd.Process)
	receive(t, h.ctx.Done())
	want(t, h.Release(), ErrLost)
	h.pipe.cmd.Process.Kill()
	wantTotal(t, c, "leasehold_losses_total", "*", 1)
}

func TestMetricsAndBreakReachARetiredChild(t *testing.T) {
	t.Parallel()
	c := openWith(t, Config{Store: redisURL, ResponseTimeout: 3 * time.Second})
	wantTotal(t, c, "leasehold_held", "*", 0)
	h, other := acquire(t, c, t.Name(), long), acquire(t, c, t.Name()+"/other", long)
	stop(t, childOf(c))
	if metrics, err := c.Metrics(background); err == nil {
		t.Fatalf("a silent child has the metrics %v", metrics)
	}
	eventually(t, func() bool { return pipeOf(c) != h.pipe })
	acquire(t, c, t.Name()+"/new", long)
	want(t, h.pipe.cmd.Process.Signal(syscall.SIGCONT), nil)
	wantTotal(t, c, "leasehold_held", "*", 3)
	check(c.Break(background, t.Name(), "a test"))
	want(t, h.Err(), ErrLost)
	want(t, other.Err(), nil)
}

func TestAListenerThatPanicsLeavesNoHold(t *testing.T) {
	t.Parallel()
	c := open(t, "memory:")
	c.OnWait(func(context.Context, WaitReport) { panic("in the listener") })
	defer func() {
		if c.OnWait(nil); recover() == nil {
			t.Error("the panic is gone")
		}
		acquire(t, c, "k")
	}()
	acquire(t, c, "k", long)
}

// The deadline of the client comes just before that of the child, and so does its release.
func TestALossInAnOutageCounts(t *testing.T) {
	t.Parallel()
	relay := startRelay(t, "127.0.0.1")
	c := open(t, "redis://"+relay.address+"?timeout=8s")
	wantTotal(t, c, "leasehold_held", "*", 0)
	h := acquire(t, c, t.Name(), TTL(4*time.Second))
	relay.kill()
	receive(t, h.ctx.Done())
	want(t, h.Release(), ErrLost)
	relay.step("restart")
	eventually(t, func() bool { return total(c, "leasehold_losses_total", "*") > 0 })
}

func TestALossThatOnlyTheClientNoticesCounts(t *testing.T) {
	t.Parallel()
	c := open(t, "memory:")
	wantTotal(t, c, "leasehold_held", "*", 0)
	h := acquire(t, c, "k", long)
	moveDeadline(h, 24*time.Hour, 24*time.Hour)
	want(t, h.Release(), ErrLost)
	wantTotal(t, c, "leasehold_held", "*", 0)
	wantTotal(t, c, "leasehold_losses_total", "*", 1)
}
