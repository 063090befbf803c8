package leasehold

// This file provides the metrics and wait reports that leaseholdprom and leaseholdotel export.

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"time"
)

// scrapeTimeout is half of Prometheus's default scrape_timeout.
const scrapeTimeout = 5 * time.Second

// A Metric is one of the client's metrics. Its name and labels are the ones exported to Prometheus.
type Metric struct {
	Name, Help string
	Type       string    // "counter", "gauge" or "histogram"
	Since      time.Time // when the client started collecting
	Bounds     []float64 // the upper bounds of a histogram's buckets
	Series     []Series
}

// A Series is the value of a [Metric] for one set of labels.
type Series struct {
	Labels map[string]string
	Value  float64  // for a counter or a gauge
	Counts []uint64 // per bucket, not cumulative; the last counts values above all bounds
	Sum    float64  // for a histogram
}

// metricTotals accumulates the counters of children that have exited. If the counters restarted at
// zero with each child, the losses from a second crash would look unchanged from the first, and no
// alert would fire. It is guarded by Client.mu.
type metricTotals struct {
	since time.Time
	past  []Metric
	lost  []string // lost keys that no child has counted yet
}

func (m *metricTotals) inherit(p *pipe) {
	p.mu.Lock()
	defer p.mu.Unlock()
	m.past, m.lost = m.add(m.past, p.metrics, false), append(m.lost, p.uncountedLosses...)
}

// Metrics returns a snapshot of this client's metrics. Collection starts with the first call. It
// does not contact the store, and waits at most five seconds for the child process. The
// leaseholdprom and leaseholdotel modules call it for you.
func (c *Client) Metrics(ctx context.Context) ([]Metric, error) {
	c.metricTotals.CompareAndSwap(nil, &metricTotals{since: time.Now()})
	m := c.metricTotals.Load()
	ctx, cancel := context.WithTimeout(ctx, scrapeTimeout)
	defer cancel()
	p, err := c.connect(ctx)
	if err != nil {
		return nil, err
	}
	c.mu.Lock()
	lost := m.lost
	m.lost = nil
	c.mu.Unlock()
	for _, key := range lost {
		p.notify(onKey("count", key, field{"event", "lost"}))
	}
	if err := p.call(ctx, newRequest("metrics"), p.acceptMetrics); err != nil {
		return nil, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	total := m.add(nil, m.past, false)
	for _, p := range c.pipes {
		p.mu.Lock()
		total = m.add(total, p.metrics, p.err == nil && !p.isStalled())
		p.mu.Unlock()
	}
	return total, nil
}

// requestMetrics requests a snapshot without waiting for it. The caller must hold p.mu.
func (p *pipe) requestMetrics() {
	p.send(newRequest("metrics"), func(value json.RawMessage, _ error) { _ = p.acceptMetrics(value) })
}

func (p *pipe) acceptMetrics(value json.RawMessage) error {
	var snapshot struct {
		Bounds  []float64
		Metrics []Metric
	}
	if err := json.Unmarshal(value, &snapshot); err != nil {
		return err
	}
	p.metrics = snapshot.Metrics
	for i := range p.metrics {
		p.metrics[i].Bounds = snapshot.Bounds
	}
	return nil
}

// add adds a child's metrics to total. The result shares no memory with metrics.
func (m *metricTotals) add(total, metrics []Metric, withGauges bool) []Metric {
	for _, metric := range metrics {
		if len(metric.Series) == 0 || metric.Type == "gauge" && !withGauges {
			continue
		}
		empty := Metric{metric.Name, metric.Help, metric.Type, m.since, slices.Clone(metric.Bounds), nil}
		sum := findOrAdd(&total, empty, func(other Metric) bool { return other.Name == metric.Name })
		if !slices.Equal(sum.Bounds, metric.Bounds) { // the executable was upgraded
			*sum = empty
		}
		for _, series := range metric.Series {
			zero := Series{Labels: maps.Clone(series.Labels), Counts: make([]uint64, len(series.Counts))}
			to := findOrAdd(&sum.Series, zero, func(other Series) bool { return maps.Equal(other.Labels, series.Labels) })
			to.Value, to.Sum = to.Value+series.Value, to.Sum+series.Sum
			for i, count := range series.Counts {
				to.Counts[i] += count
			}
		}
	}
	return total
}

func findOrAdd[T any](list *[]T, item T, matches func(T) bool) *T {
	at := slices.IndexFunc(*list, matches)
	if at < 0 {
		at, *list = len(*list), append(*list, item)
	}
	return &(*list)[at]
}

// countIdempotencyOutcome counts the outcome for a transaction's idempotency id, which the child
// sees only as a plain lock. A nil err means that the work is starting.
func (c *Client) countIdempotencyOutcome(id string, err error) {
	var event string
	switch {
	case c.metricTotals.Load() == nil:
		return
	case err == nil:
		event = "first"
	case errors.As(err, new(*alreadyDone)):
		event = "replayed"
	case errors.Is(err, ErrInProgress):
		event = "in_progress"
	case errors.Is(err, ErrPayloadMismatch):
		event = "mismatch"
	default:
		return
	}
	if p, err := c.connect(context.Background()); err == nil {
		p.notify(onKey("count", id, field{"event", event}))
	}
}

// A WaitReport describes a lock request that has just completed. See [Client.OnWait].
type WaitReport struct {
	Keys    []string // at least one
	Began   time.Time
	Outcome string // "granted", "refused", "skipped", "given_up" or "failed"
	Fence   uint64 // set if granted; see [Hold.Fence]
	Problem string // set if failed, such as "invalid" or "store-away"
}

// OnWait sets a function to call after each lock request completes. It runs in the caller's
// goroutine, with the caller's context. It replaces any previous listener, including the one that
// leaseholdotel installs. Pass nil to remove the listener.
func (c *Client) OnWait(listener func(ctx context.Context, wait WaitReport)) {
	if listener == nil {
		c.onWait.Store(nil)
	} else {
		c.onWait.Store(&listener)
	}
}

// problemName returns the problem name for err, including errors that did not come from the child.
func problemName(err error) string {
	var problem *problemError
	switch {
	case errors.As(err, &problem):
		return problem.name
	case errors.Is(err, ErrUnavailable):
		return "store-away"
	case errors.Is(err, ErrProgram):
		return "program"
	}
	for _, name := range []string{"invalid", "nested", "deadlock", "lost", "job-failed", "job-missed", "unsupported"} {
		if errors.Is(err, problemKinds[name]) {
			return name
		}
	}
	return "_OTHER" // OpenTelemetry's name for an unclassified error
}

func (w WaitReport) deliver(ctx context.Context, listener func(context.Context, WaitReport), h *Hold, err error) {
	switch {
	case err == nil:
		w.Outcome, w.Fence = "granted", h.Fence()
	case errors.Is(err, ErrNotAcquired), errors.Is(err, ErrSuperseded):
		w.Outcome = "refused"
	case errors.Is(err, ErrSkipped), errors.As(err, new(*alreadyDone)):
		w.Outcome = "skipped"
	case errors.Is(err, ctx.Err()), errors.Is(err, ErrClosed):
		w.Outcome = "given_up"
	default:
		w.Outcome, w.Problem = "failed", problemName(err)
	}
	defer func() {
		if h != nil { // the listener panicked, so the caller will never get the hold
			_ = h.Release()
		}
	}()
	listener(ctx, w)
	h = nil
}
