package leasehold.micrometer;

import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.Tags;
import io.micrometer.core.instrument.binder.MeterBinder;
import io.micrometer.core.instrument.composite.CompositeMeterRegistry;
import io.micrometer.core.instrument.noop.NoopMeter;
import java.time.Duration;
import java.util.Collections;
import java.util.Objects;
import java.util.Set;
import java.util.WeakHashMap;
import java.util.stream.Stream;
import leasehold.Leasehold;
import leasehold.internal.Bridge;
import leasehold.internal.Telemetry;

/** Exports a client's metrics to Micrometer: {@code new LeaseholdMetrics(client).bindTo(registry)}. */
public final class LeaseholdMetrics implements MeterBinder {
    private static final String PROMETHEUS = "io.micrometer.prometheusmetrics.PrometheusMeterRegistry";
    private static final Duration POLL_INTERVAL = Duration.ofSeconds(5);

    private final Telemetry telemetry;
    private final Tags tags;
    private final Set<MeterRegistry> bound = Collections.newSetFromMap(new WeakHashMap<>());

    /**
     * Creates a binder and starts collecting the client's metrics.
     *
     * @param tags alternating names and values, to distinguish several clients
     */
    public LeaseholdMetrics(Leasehold client, String... tags) {
        this.tags = Tags.of(tags);
        telemetry = Bridge.get().telemetry(client);
        telemetry.read();
    }

    /** Registers the metrics. A composite registry must already contain its members. */
    @Override
    public synchronized void bindTo(MeterRegistry registry) {
        bind(registry, tags);
    }

    private void bind(MeterRegistry registry, Tags own) {
        // A registry does not expose its common tags or filters, so register a probe and see what happens to it.
        Gauge probe = Gauge.builder("leasehold.engine", () -> Double.NaN).tags(own).register(registry);
        registry.remove(probe);
        if (probe instanceof NoopMeter || !bound.add(registry)) {
            return;
        }
        if (registry instanceof CompositeMeterRegistry composite) {
            composite.getRegistries().forEach(member -> bind(member, Tags.of(probe.getId().getTags())));
        } else if (Stream.<Class<?>>iterate(registry.getClass(), Objects::nonNull, Class::getSuperclass)
                .anyMatch(type -> type.getName().equals(PROMETHEUS))) {
            PrometheusCollector.add(registry, probe.getId().getConventionTags(registry.config().namingConvention()),
                    telemetry);
        } else {
            telemetry.poll(POLL_INTERVAL, new PollingExporter(registry, own)::update);
        }
    }
}
