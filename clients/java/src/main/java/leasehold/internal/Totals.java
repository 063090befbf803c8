package leasehold.internal;

import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import leasehold.internal.Metric.Series;

/**
 * Sums metrics across children. If the counters restarted at zero with each child, the losses from a second crash would
 * look unchanged from the first, and no alert would fire.
 */
public final class Totals {
    /** How many recent children are tracked separately, because concurrent scrapes may finish in either order. */
    private static final int MAX_RECENT_CHILDREN = 4;
    private final Map<Long, List<Metric>> recent = new LinkedHashMap<>();
    private final Map<String, Metric> past = new LinkedHashMap<>();

    /** Adds the metrics of the child identified by {@code start}, and returns totals with only that child's gauges. */
    public synchronized List<Metric> with(long start, List<Metric> metrics) {
        recent.put(start, metrics.stream().filter(metric -> !metric.type().equals("gauge")).toList());
        if (recent.size() > MAX_RECENT_CHILDREN) {
            add(past, recent.remove(recent.keySet().iterator().next()));
        }
        Map<String, Metric> total = new LinkedHashMap<>(past);
        recent.forEach((child, counted) -> add(total, child == start ? metrics : counted));
        return List.copyOf(total.values());
    }

    private static void add(Map<String, Metric> total, List<Metric> metrics) {
        metrics.forEach(metric -> total.merge(metric.name(), metric, Totals::sum));
    }

    private static Metric sum(Metric old, Metric next) {
        if (!old.bounds().equals(next.bounds())) { // the binary was upgraded
            return next;
        }
        Map<Map<String, String>, Series> all = new LinkedHashMap<>();
        old.series().forEach(series -> all.put(series.labels(), series));
        next.series().forEach(series -> all.merge(series.labels(), series, Totals::sum));
        return new Metric(old.name(), old.help(), old.type(), old.startMillis(), old.bounds(),
                List.copyOf(all.values()));
    }

    private static Series sum(Series old, Series next) {
        return new Series(old.labels(), old.value() + next.value(), IntStream.range(0, old.counts().size())
                .mapToObj(at -> old.counts().get(at) + next.counts().get(at)).toList());
    }
}
