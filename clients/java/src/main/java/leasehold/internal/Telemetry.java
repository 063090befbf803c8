package leasehold.internal;

import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.Function;

/** A client's metrics and spans, independent of any optional library's types. Both are initially disabled. */
public final class Telemetry {
    private final Function<Fields, Object> ask;
    private final Consumer<Fields> tell;
    private final Log log;
    private final ThreadSet threads;
    private final CountDownLatch closed = new CountDownLatch(1);
    /** Keys of holds that were lost along with an earlier child. */
    private final Queue<String> uncountedLosses = new ConcurrentLinkedQueue<>();
    private final Totals totals = new Totals();
    private volatile boolean isCounting;
    private volatile boolean hasWarned;
    private volatile Function<List<String>, Wait> tracer;

    /** A wait's span. The fence is null unless the lock was granted, and the problem is null unless the wait failed. */
    public interface Wait {
        void end(String outcome, Long fence, String problem);
    }

    /** {@code ask} waits for the child's response with a timeout. {@code tell} neither waits nor throws. */
    public Telemetry(Function<Fields, Object> ask, Consumer<Fields> tell, Log log, ThreadSet threads) {
        this.ask = ask;
        this.tell = tell;
        this.log = log;
        this.threads = threads;
    }

    public Log log() {
        return log;
    }

    public void traceWith(Function<List<String>, Wait> spans) {
        tracer = spans;
    }

    /** Starts a span, or returns null if tracing is off. An error in ending the span must not leak a granted lock. */
    public Wait beginWait(List<String> keys) {
        Function<List<String>, Wait> spans = tracer;
        if (spans == null || keys.isEmpty()) {
            return null;
        }
        Wait span = spans.apply(keys);
        return (outcome, fence, problem) -> {
            try {
                span.end(outcome, fence, problem);
            } catch (RuntimeException e) {
                log.error("could not end the leasehold.wait span", e);
            }
        };
    }

    public boolean isCounting() {
        return isCounting;
    }

    /** Counts an event that the child cannot observe. */
    public void count(String key, String event) {
        if (isCounting) {
            tell.accept(Fields.op("count", key).with("event", event));
        }
    }

    /** Queues a loss for {@link #read} to report, because the next child may not exist yet. */
    public void lostWithChild(String key) {
        if (isCounting) {
            uncountedLosses.add(key);
        }
    }

    /**
     * Returns the metrics, enabling them on the first call. Empty if the child is unresponsive or the client closed.
     */
    public List<Metric> read() {
        if (isClosed()) {
            return List.of();
        }
        isCounting = true;
        try {
            for (String key = uncountedLosses.poll(); key != null; key = uncountedLosses.poll()) {
                count(key, "lost");
            }
            Map<String, Object> response = Json.object(ask.apply(Fields.op("metrics")));
            List<Metric> metrics = totals.with((Long) response.get("start_ms"), Metric.all(response));
            hasWarned = false;
            return metrics;
        } catch (RuntimeException e) {
            if (!hasWarned && !isClosed()) {
                log.write("warn", "could not read metrics from the child process: " + e.getMessage());
            }
            hasWarned = true;
            return List.of();
        }
    }

    /** Polls the metrics now and once per period until the client closes, and then passes an empty list. */
    public void poll(Duration period, Consumer<List<Metric>> reader) {
        threads.create("metrics", () -> {
            do {
                reader.accept(read());
            } while (!Threads.uninterruptibly(period, nanos -> closed.await(nanos, TimeUnit.NANOSECONDS)));
            reader.accept(List.of());
        }).start();
    }

    public boolean isClosed() {
        return closed.getCount() == 0;
    }

    public void close() {
        closed.countDown();
    }
}
