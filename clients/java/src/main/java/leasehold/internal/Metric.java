package leasehold.internal;

import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/** A counter, gauge or histogram, collected since {@code startMillis}. */
public record Metric(String name, String help, String type, long startMillis, List<Double> bounds,
        List<Series> series) {
    /**
     * For a histogram, the value is its sum. Counts are not cumulative, and the last is for values above all bounds.
     */
    public record Series(Map<String, String> labels, double value, List<Long> counts) {
    }

    /** Parses a {@code metrics} response, omitting metrics that have no series. */
    static List<Metric> all(Map<String, Object> response) {
        List<Double> bounds = numbers(response.get("bounds")).stream().map(Number::doubleValue).toList();
        return Json.objects(response.get("metrics")).stream()
                .map(each -> new Metric((String) each.get("name"), (String) each.get("help"), (String) each.get("type"),
                        (Long) response.get("start_ms"), bounds,
                        Json.objects(each.get("series")).stream().map(Metric::seriesOf).toList()))
                .filter(metric -> !metric.series.isEmpty()).toList();
    }

    /** Returns the name without {@code _total}, which Micrometer and the Prometheus client add themselves. */
    public String nameWithoutTotal() {
        return name.replaceFirst("_total$", "");
    }

    private static Series seriesOf(Map<String, Object> json) {
        Map<String, String> labels = new TreeMap<>();
        Json.object(json.get("labels")).forEach((name, value) -> labels.put(name, (String) value));
        return new Series(labels, ((Number) json.getOrDefault("sum", json.get("value"))).doubleValue(),
                numbers(json.getOrDefault("counts", List.of())).stream().map(Number::longValue).toList());
    }

    private static List<Number> numbers(Object json) {
        return ((List<?>) json).stream().map(Number.class::cast).toList();
    }
}
