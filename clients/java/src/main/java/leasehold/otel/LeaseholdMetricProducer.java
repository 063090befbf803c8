package leasehold.otel;

import static io.opentelemetry.sdk.metrics.data.AggregationTemporality.CUMULATIVE;

import io.opentelemetry.api.common.Attributes;
import io.opentelemetry.api.common.AttributesBuilder;
import io.opentelemetry.sdk.common.InstrumentationScopeInfo;
import io.opentelemetry.sdk.metrics.data.Data;
import io.opentelemetry.sdk.metrics.data.DoublePointData;
import io.opentelemetry.sdk.metrics.data.GaugeData;
import io.opentelemetry.sdk.metrics.data.HistogramData;
import io.opentelemetry.sdk.metrics.data.HistogramPointData;
import io.opentelemetry.sdk.metrics.data.MetricData;
import io.opentelemetry.sdk.metrics.data.MetricDataType;
import io.opentelemetry.sdk.metrics.data.SumData;
import io.opentelemetry.sdk.metrics.export.MetricProducer;
import io.opentelemetry.sdk.resources.Resource;
import java.util.Collection;
import java.util.List;
import java.util.concurrent.TimeUnit;
import leasehold.Leasehold;
import leasehold.internal.Bridge;
import leasehold.internal.Metric;
import leasehold.internal.Telemetry;

/**
 * Exports a client's metrics to the OpenTelemetry SDK, version 1.50 or later.
 *
 * <pre>{@code
 * meterProviderBuilder.registerMetricProducer(new LeaseholdMetricProducer(client));
 * }</pre>
 */
public final class LeaseholdMetricProducer implements MetricProducer {
    private final Telemetry telemetry;
    private final Attributes common;

    /** The SDK has no public implementation of this interface. */
    private record Produced(Resource getResource, InstrumentationScopeInfo getInstrumentationScopeInfo, String getName,
            String getDescription, String getUnit, MetricDataType getType, Data<?> getData) implements MetricData {
        /** The unit is empty because the name already includes it. */
        Produced(Resource resource, Metric metric, MetricDataType type, Data<?> data) {
            this(resource, InstrumentationScopeInfo.create("leasehold"), metric.name(), metric.help(), "", type, data);
        }
    }

    /** Creates a producer and starts collecting the client's metrics. */
    public LeaseholdMetricProducer(Leasehold client) {
        this(client, Attributes.empty());
    }

    /** Creates a producer with attributes that distinguish several clients, and starts collecting metrics. */
    public LeaseholdMetricProducer(Leasehold client, Attributes attributes) {
        common = attributes;
        telemetry = Bridge.get().telemetry(client);
        telemetry.read();
    }

    @Override
    public Collection<MetricData> produce(Resource resource) {
        return telemetry.read().stream().map(metric -> convert(resource, metric)).toList();
    }

    private MetricData convert(Resource resource, Metric metric) {
        long start = TimeUnit.MILLISECONDS.toNanos(metric.startMillis());
        long now = TimeUnit.MILLISECONDS.toNanos(System.currentTimeMillis());
        if (metric.type().equals("histogram")) {
            return new Produced(resource, metric, MetricDataType.HISTOGRAM, HistogramData.create(CUMULATIVE,
                    metric.series().stream().map(each -> HistogramPointData.create(start, now, attributes(each),
                            each.value(), false, 0, false, 0, metric.bounds(), each.counts())).toList()));
        }
        List<DoublePointData> points = metric.series().stream()
                .map(each -> DoublePointData.create(start, now, attributes(each), each.value(), List.of())).toList();
        if (metric.type().equals("gauge")) {
            return new Produced(resource, metric, MetricDataType.DOUBLE_GAUGE, GaugeData.createDoubleGaugeData(points));
        }
        return new Produced(resource, metric, MetricDataType.DOUBLE_SUM,
                SumData.createDoubleSumData(true, CUMULATIVE, points));
    }

    private Attributes attributes(Metric.Series series) {
        AttributesBuilder all = common.toBuilder();
        series.labels().forEach(all::put);
        return all.build();
    }
}
