package leasehold.otel;

import io.opentelemetry.api.OpenTelemetry;
import io.opentelemetry.api.trace.Span;
import io.opentelemetry.api.trace.StatusCode;
import io.opentelemetry.api.trace.Tracer;
import leasehold.Leasehold;
import leasehold.internal.Bridge;

/** Traces a client's lock waits with OpenTelemetry. This class requires only {@code opentelemetry-api}. */
public final class LeaseholdTracing {
    private LeaseholdTracing() {
    }

    /** Records each later wait as a {@code leasehold.wait} span in the caller's trace. Replaces any earlier tracer. */
    public static void enable(Leasehold client, OpenTelemetry openTelemetry) {
        Tracer tracer = openTelemetry.getTracer("leasehold");
        Bridge.get().telemetry(client).traceWith(keys -> {
            Span span = tracer.spanBuilder("leasehold.wait").setAttribute("leasehold.key", keys.get(0)).startSpan();
            if (keys.size() > 1) {
                span.setAttribute("leasehold.key_count", keys.size());
            }
            return (outcome, fence, problem) -> {
                if (fence != null) {
                    span.setAttribute("leasehold.fence", fence.toString());
                }
                if (problem != null) {
                    span.setStatus(StatusCode.ERROR, problem).setAttribute("error.type", problem);
                }
                span.setAttribute("leasehold.outcome", outcome).end();
            };
        });
    }
}
