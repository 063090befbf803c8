// Package leaseholdotel exports a leasehold client's metrics and lock waits to OpenTelemetry:
//
//	reader := metric.NewPeriodicReader(exporter, metric.WithProducer(leaseholdotel.NewProducer(client)))
//	leaseholdotel.Trace(client, otel.GetTracerProvider())
package leaseholdotel

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"time"

	"go.opentelemetry.io/otel"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/sdk/instrumentation"
	"go.opentelemetry.io/otel/sdk/metric"
	"go.opentelemetry.io/otel/sdk/metric/metricdata"
	"go.opentelemetry.io/otel/trace"

	"leasehold"
)

const scope = "leasehold"

// Trace records each lock request as a "leasehold.wait" span, whose parent is the span in the
// call's context. The span ends before the work starts. Trace replaces any listener that was set
// with [leasehold.Client.OnWait].
func Trace(client *leasehold.Client, provider trace.TracerProvider) {
	tracer := provider.Tracer(scope)
	client.OnWait(func(ctx context.Context, wait leasehold.WaitReport) {
		_, span := tracer.Start(ctx, "leasehold.wait", trace.WithTimestamp(wait.Began),
			trace.WithAttributes(attribute.String("leasehold.key", wait.Keys[0]), attribute.String("leasehold.outcome", wait.Outcome)))
		defer span.End()
		if len(wait.Keys) > 1 {
			span.SetAttributes(attribute.Int("leasehold.key_count", len(wait.Keys)))
		}
		switch wait.Outcome {
		case "granted":
			span.SetAttributes(attribute.String("leasehold.fence", strconv.FormatUint(wait.Fence, 10)))
		case "failed":
			span.SetAttributes(attribute.String("error.type", wait.Problem))
			span.SetStatus(codes.Error, "") // omit the message, which may contain a holder's note
		}
	})
}

// NewProducer returns a producer for the client's metrics, and starts collecting them. The metrics
// are cumulative, and views do not apply to them. If several clients share a reader, pass
// attributes that distinguish them.
//
// If the child process does not respond, the export omits these metrics and the error is passed to
// [otel.Handle].
func NewProducer(client *leasehold.Client, attributes ...attribute.KeyValue) metric.Producer {
	p := &producer{client, slices.Clone(attributes)}
	_, _ = p.Produce(context.Background())
	return p
}

type producer struct {
	client     *leasehold.Client
	attributes []attribute.KeyValue
}

// Produce never returns an error, because the reader might then drop the application's other
// metrics.
func (p *producer) Produce(ctx context.Context) ([]metricdata.ScopeMetrics, error) {
	metrics, err := p.client.Metrics(ctx)
	if err != nil && !errors.Is(err, leasehold.ErrClosed) {
		otel.Handle(err)
	}
	produced, now := metricdata.ScopeMetrics{Scope: instrumentation.Scope{Name: scope}}, time.Now()
	for _, m := range metrics {
		// Unit is left empty because the name already includes it.
		produced.Metrics = append(produced.Metrics, metricdata.Metrics{Name: m.Name, Description: m.Help, Data: p.convert(m, now)})
	}
	return []metricdata.ScopeMetrics{produced}, nil
}

func (p *producer) convert(m leasehold.Metric, now time.Time) metricdata.Aggregation {
	var points []metricdata.DataPoint[float64]
	var histograms []metricdata.HistogramDataPoint[float64]
	for _, series := range m.Series {
		labels, count := slices.Clone(p.attributes), uint64(0)
		for name, value := range series.Labels {
			labels = append(labels, attribute.String(name, value))
		}
		for _, n := range series.Counts {
			count += n
		}
		set := attribute.NewSet(labels...)
		points = append(points, metricdata.DataPoint[float64]{Attributes: set, StartTime: m.Since, Time: now, Value: series.Value})
		histograms = append(histograms, metricdata.HistogramDataPoint[float64]{
			Attributes: set, StartTime: m.Since, Time: now, Count: count, Bounds: m.Bounds, BucketCounts: series.Counts, Sum: series.Sum,
		})
	}
	switch m.Type {
	case "counter":
		return metricdata.Sum[float64]{DataPoints: points, Temporality: metricdata.CumulativeTemporality, IsMonotonic: true}
	case "histogram":
		return metricdata.Histogram[float64]{DataPoints: histograms, Temporality: metricdata.CumulativeTemporality}
	}
	return metricdata.Gauge[float64]{DataPoints: points}
}
