package leasehold.boot;

import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.binder.MeterBinder;
import java.lang.reflect.Method;
import java.util.Set;
import java.util.concurrent.CopyOnWriteArraySet;
import java.util.concurrent.TimeUnit;
import leasehold.Leasehold;

/** The Micrometer implementation of {@link Meters}. */
final class MicrometerMeters implements MeterBinder, Meters {
    private final Leasehold client;
    private final Set<MeterRegistry> registries = new CopyOnWriteArraySet<>();

    MicrometerMeters(Leasehold client) {
        this.client = client;
    }

    @Override
    public void bindTo(MeterRegistry registry) {
        Gauge.builder("leasehold.holds", client, Leasehold::openHolds)
                .description("The locks that this instance holds").register(registry);
        registries.add(registry);
    }

    @Override
    public void record(String timer, Method method, String outcome, long startNanos) {
        long nanos = System.nanoTime() - startNanos;
        for (MeterRegistry registry : registries) {
            registry.timer(timer, "class", method.getDeclaringClass().getName(), "method", method.getName(),
                    "outcome", outcome).record(nanos, TimeUnit.NANOSECONDS);
        }
    }
}
