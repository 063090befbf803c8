package leasehold.boot;

import java.util.concurrent.atomic.AtomicReference;
import leasehold.Skip;

/**
 * The outcome of calling an {@link OncePerPeriod} or {@code @SchedulerLock} method, which returns normally even if it
 * did not run.
 *
 * <pre>{@code
 * client.job("report").retry("the disk was full");
 * JobCall call = JobCall.of(reports::write);
 * return call.outcome() + ": " + call.message();
 * }</pre>
 *
 * @param outcome whether the method ran
 * @param reason {@code ran}, or a {@linkplain Skip#reason reason for a skip}
 * @param message a sentence that explains the outcome
 */
public record JobCall(Outcome outcome, String reason, String message) {
    static final JobCall RAN = new JobCall(Outcome.RAN, "ran", "the job ran and succeeded");

    private static final ThreadLocal<AtomicReference<JobCall>> RESULT = new ThreadLocal<>();

    /** Whether the method ran. */
    public enum Outcome {
        /** This call ran the method, and it succeeded. */
        RAN,
        /** The job is done, running elsewhere or paused, or ran too recently. */
        SKIPPED,
        /** An earlier run failed, and the job needs {@linkplain leasehold.Leasehold#job a retry} to run now. */
        FAILED
    }

    /** Code that calls a job method. */
    @FunctionalInterface
    public interface Trigger<E extends Exception> {
        /** Calls the method on its Spring bean. */
        void call() throws E;
    }

    /**
     * Calls a job method and returns its outcome. If this call runs the method and it throws, so does this.
     *
     * @throws IllegalStateException if no job method was called on this thread, as with {@code this} or {@code @Async}
     */
    public static <E extends Exception> JobCall of(Trigger<E> trigger) throws E {
        AtomicReference<JobCall> outer = RESULT.get();
        AtomicReference<JobCall> result = new AtomicReference<>();
        RESULT.set(result);
        try {
            trigger.call();
        } finally {
            if (outer == null) {
                RESULT.remove();
            } else {
                RESULT.set(outer);
            }
        }
        if (result.get() == null) {
            throw new IllegalStateException("no @OncePerPeriod or @SchedulerLock method reported an outcome on this"
                    + " thread. Call the method on its Spring bean, not through `this`, and without @Async");
        }
        return result.get();
    }

    static JobCall skipped(Skip skip) {
        return new JobCall(skip.reason().equals("failed") ? Outcome.FAILED : Outcome.SKIPPED, skip.reason(),
                skip.message());
    }

    /** Passes this outcome to an enclosing {@link #of}. A job reports after any jobs that it called, so it wins. */
    void report() {
        if (RESULT.get() != null) {
            RESULT.get().set(this);
        }
    }
}
