package leasehold.micrometer;

import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.Tag;
import io.micrometer.prometheusmetrics.PrometheusMeterRegistry;
import io.prometheus.metrics.model.registry.MultiCollector;
import io.prometheus.metrics.model.registry.PrometheusRegistry;
import io.prometheus.metrics.model.snapshots.ClassicHistogramBuckets;
import io.prometheus.metrics.model.snapshots.CounterSnapshot;
import io.prometheus.metrics.model.snapshots.GaugeSnapshot;
import io.prometheus.metrics.model.snapshots.HistogramSnapshot;
import io.prometheus.metrics.model.snapshots.Labels;
import io.prometheus.metrics.model.snapshots.MetricSnapshot;
import io.prometheus.metrics.model.snapshots.MetricSnapshots;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.WeakHashMap;
import java.util.concurrent.ConcurrentHashMap;
import leasehold.internal.Metric;
import leasehold.internal.Telemetry;

/** A Prometheus collector for the metrics, because Micrometer has no meter for externally aggregated histograms. */
final class PrometheusCollector implements MultiCollector {
    /** One collector per registry, because two with the same metric names would fail the whole scrape. */
    private static final Map<PrometheusRegistry, PrometheusCollector> ALL = new WeakHashMap<>();

    private final Map<List<Tag>, Telemetry> clients = new ConcurrentHashMap<>();

    static synchronized void add(MeterRegistry registry, List<Tag> tags, Telemetry client) {
        PrometheusCollector collector = ALL.computeIfAbsent(
                ((PrometheusMeterRegistry) registry).getPrometheusRegistry(), own -> {
                    PrometheusCollector first = new PrometheusCollector();
                    own.register(first);
                    return first;
                });
        Telemetry earlier = collector.clients.put(tags, client);
        if (earlier != null && earlier != client && !earlier.isClosed()) {
            client.log().write("warn", "this client's metrics overwrite another client's. Pass different tags to each"
                    + " LeaseholdMetrics");
        }
    }

    @Override
    public MetricSnapshots collect() {
        Map<String, Metric> metrics = new HashMap<>();
        Map<String, Map<Labels, Metric.Series>> points = new HashMap<>();
        clients.values().removeIf(Telemetry::isClosed);
        clients.forEach((tags, client) -> client.read().forEach(metric -> {
            metrics.put(metric.name(), metric);
            for (Metric.Series series : metric.series()) {
                Map<String, String> labels = new HashMap<>(series.labels());
                tags.forEach(tag -> labels.putIfAbsent(tag.getKey(), tag.getValue()));
                points.computeIfAbsent(metric.name(), name -> new HashMap<>())
                        .put(Labels.of(List.copyOf(labels.keySet()), List.copyOf(labels.values())), series);
            }
        }));
        return new MetricSnapshots(metrics.values().stream().map(each -> of(each, points.get(each.name()))).toList());
    }

    private static MetricSnapshot of(Metric metric, Map<Labels, Metric.Series> points) {
        if (metric.type().equals("counter")) {
            var counter = CounterSnapshot.builder().name(metric.nameWithoutTotal()).help(metric.help());
            points.forEach((labels, series) -> counter.dataPoint(
                    new CounterSnapshot.CounterDataPointSnapshot(series.value(), labels, null, 0)));
            return counter.build();
        }
        if (metric.type().equals("gauge")) {
            var gauge = GaugeSnapshot.builder().name(metric.name()).help(metric.help());
            points.forEach((labels, series) -> gauge.dataPoint(
                    new GaugeSnapshot.GaugeDataPointSnapshot(series.value(), labels, null)));
            return gauge.build();
        }
        List<Double> bounds = new ArrayList<>(metric.bounds());
        bounds.add(Double.POSITIVE_INFINITY);
        var histogram = HistogramSnapshot.builder().name(metric.name()).help(metric.help());
        points.forEach((labels, series) -> histogram.dataPoint(HistogramSnapshot.HistogramDataPointSnapshot.builder()
                .classicHistogramBuckets(ClassicHistogramBuckets.of(bounds, series.counts())).sum(series.value())
                .labels(labels).build()));
        return histogram.build();
    }
}
