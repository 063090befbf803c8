package leasehold.internal;

import java.util.function.UnaryOperator;

/**
 * Gives the adapters access to package-private parts of {@code leasehold}. The adapters are in separate packages so
 * that plain locks work without {@code java.sql}, Micrometer or OpenTelemetry. Because {@code leasehold} imports this
 * package, its types appear here as {@code Object}. The {@code Leasehold} class installs the bridge.
 */
public abstract class Bridge {
    /** Lets the starter replace the {@code Schedule} of the task that ShedLock is about to lock on this thread. */
    public static final ThreadLocal<UnaryOperator<Object>> NEXT_TASK = new ThreadLocal<>();

    private static volatile Bridge installed;

    public static Bridge get() {
        return installed;
    }

    public static void install(Bridge bridge) {
        installed = bridge;
    }

    /** Creates the exception class that matches {@code kind}. {@code value} is used only for {@code no-result}. */
    public abstract RuntimeException exception(String kind, Problem problem, Object value);

    /** Returns the request fields for a {@code LockOptions}, including {@code wait_ms} if it has a timeout. */
    public abstract Fields fieldsOfOptions(Object options);

    public abstract Object withoutMaxHold(Object options);

    /** Marks a {@code Schedule} as a scheduler's own. With a {@code version} for each trigger, every trigger runs. */
    public abstract Object asTrigger(Object schedule, String version);

    /** Returns the request fields for an {@code IdempotencyKey}. */
    public abstract Fields fieldsOfId(Object id);

    public abstract <T> T replay(Object id, String stored, ResultText.Reader<T> reader);

    public abstract RuntimeException notDone(String key, RuntimeException inner);

    /** Waits under a {@code Hold} for a result that is a future, and rejects work that has not started. */
    public abstract void awaitResult(Object client, Object hold, Object result);

    protected abstract Telemetry telemetryOrNull(Object client);

    /** Returns the client's telemetry. If a test has mocked the client, returns that of a closed client. */
    public final Telemetry telemetry(Object client) {
        Telemetry telemetry = telemetryOrNull(client);
        if (telemetry == null) {
            telemetry = new Telemetry(request -> null, request -> { }, new Log(null), new ThreadSet());
            telemetry.close();
        }
        return telemetry;
    }

    public final RuntimeException exception(String problem, String message) {
        return exception(problem, new Problem(problem, message), null);
    }
}
