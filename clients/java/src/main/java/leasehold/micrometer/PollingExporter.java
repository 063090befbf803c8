package leasehold.micrometer;

import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.Tag;
import io.micrometer.core.instrument.Tags;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import leasehold.internal.Metric;

/** Copies polled metrics into a non-Prometheus registry. Each histogram becomes two counters. */
final class PollingExporter {
    private final MeterRegistry registry;
    private final Tags common;
    private final Map<Id, Double> counted = new HashMap<>();
    private final Map<Id, Gauge> gauges = new HashMap<>();
    private volatile Map<Id, Double> gaugeValues = Map.of();

    private record Id(String name, Tags tags) {
    }

    PollingExporter(MeterRegistry registry, Tags common) {
        this.registry = registry;
        this.common = common;
    }

    void update(List<Metric> metrics) {
        Map<Id, Double> present = new HashMap<>();
        for (Metric metric : metrics) {
            String name = metric.nameWithoutTotal().replace('_', '.');
            for (Metric.Series series : metric.series()) {
                Tags tags = common.and(series.labels().entrySet().stream()
                        .map(label -> Tag.of(label.getKey(), label.getValue())).toList());
                switch (metric.type()) {
                    case "counter" -> advanceCounter(name, tags, series.value());
                    case "gauge" -> present.put(new Id(name, tags), series.value());
                    default -> {
                        advanceCounter(name + ".sum", tags, series.value());
                        advanceCounter(name + ".count", tags,
                                series.counts().stream().mapToLong(Long::longValue).sum());
                    }
                }
            }
        }
        gaugeValues = present;
        List.copyOf(gauges.keySet()).stream().filter(id -> !present.containsKey(id))
                .forEach(id -> registry.remove(gauges.remove(id)));
        present.keySet().forEach(each -> gauges.computeIfAbsent(each,
                id -> Gauge.builder(id.name, () -> gaugeValues.get(id)).tags(id.tags).register(registry)));
    }

    private void advanceCounter(String name, Tags tags, double total) {
        Double before = counted.put(new Id(name, tags), total);
        registry.counter(name, tags).increment(before == null ? total : total - before);
    }
}
