// Package leaseholdprom exports a leasehold client's metrics to Prometheus:
//
//	prometheus.MustRegister(leaseholdprom.NewCollector(client))
package leaseholdprom

import (
	"context"
	"errors"
	"log/slog"

	"github.com/prometheus/client_golang/prometheus"

	"leasehold"
)

// NewCollector returns a collector for the client's metrics, and starts collecting them. If several
// clients share a registry, distinguish them with a label, for example by using
// [prometheus.WrapRegistererWith].
//
// If the child process does not respond, the scrape omits these metrics and a warning is logged to
// [slog.Default].
func NewCollector(client *leasehold.Client) prometheus.Collector {
	c := &collector{client}
	c.read()
	return c
}

type collector struct{ client *leasehold.Client }

// read logs errors instead of returning them, because promhttp would otherwise fail the whole
// scrape.
func (c *collector) read() []leasehold.Metric {
	metrics, err := c.client.Metrics(context.Background())
	if err != nil && !errors.Is(err, leasehold.ErrClosed) {
		slog.Warn("leasehold: failed to read metrics", "error", err)
	}
	return metrics
}

// Describe sends nothing, which makes this an unchecked collector. Only the child knows which
// metrics exist.
func (*collector) Describe(chan<- *prometheus.Desc) {}

func (c *collector) Collect(to chan<- prometheus.Metric) {
	for _, metric := range c.read() {
		for _, series := range metric.Series {
			desc := prometheus.NewDesc(metric.Name, metric.Help, nil, series.Labels)
			switch metric.Type {
			case "counter":
				to <- prometheus.MustNewConstMetric(desc, prometheus.CounterValue, series.Value)
			case "gauge":
				to <- prometheus.MustNewConstMetric(desc, prometheus.GaugeValue, series.Value)
			case "histogram":
				buckets, count := map[float64]uint64{}, uint64(0)
				for i, bound := range metric.Bounds {
					count += series.Counts[i]
					buckets[bound] = count
				}
				to <- prometheus.MustNewConstHistogram(desc, count+series.Counts[len(metric.Bounds)], series.Sum, buckets)
			}
		}
	}
}
