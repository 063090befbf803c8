package leasehold;

import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import leasehold.internal.Fields;
import leasehold.internal.Pipe;
import leasehold.internal.Problem;

/** Detects an unresponsive child, as described in docs/pipe.md. Only the timer thread calls {@link #check}. */
final class Watchdog {
    /** A child is abandoned once its silence exceeds the response timeout by this much. */
    static final long STALL_TIMEOUT = TimeUnit.SECONDS.toNanos(10);

    /** During unlimited waits, the child is probed this often. */
    private static final long PROBE_INTERVAL = TimeUnit.SECONDS.toNanos(1);
    private static final long MIN_TICK = TimeUnit.MILLISECONDS.toNanos(5);
    private static final long MAX_TICK = TimeUnit.MILLISECONDS.toNanos(100);

    private final Pipe pipe;
    private final Set<Call> calls;
    private final long timeout;
    private final long tick;
    private long checkedAt = System.nanoTime();
    private long probedAt = checkedAt;
    private volatile long linesSeen;
    private volatile boolean isProbePending;
    /** Nanoseconds without output while the child owed a response. */
    private volatile long silence;

    Watchdog(Pipe pipe, Set<Call> calls, Duration timeout) {
        this.pipe = pipe;
        this.calls = calls;
        this.timeout = timeout.toNanos();
        tick = Math.min(Math.max(this.timeout / 10, MIN_TICK), MAX_TICK);
    }

    /** Whether the child has been silent for the response timeout, including the tick before the probe is sent. */
    boolean isStalled() {
        return isSilentFor(Math.max(1, timeout - tick));
    }

    boolean hasStallTimedOut() {
        return isSilentFor(timeout + STALL_TIMEOUT);
    }

    Problem problem() {
        return new Problem("child-away", pipe + " has not responded for " + Math.max(silence, timeout) / 1_000_000
                + " ms. Check whether it is suspended, or increase `responseTimeout`");
    }

    /** Fails calls that have waited too long for a stalled child. Returns the nanoseconds until the next check. */
    long check() {
        long now = System.nanoTime();
        long lines = pipe.linesRead();
        if (lines != linesSeen) {
            silence = 0;
            linesSeen = lines;
        } else if (isProbePending || pipe.isClosing()) {
            // A late tick means that this JVM was paused and could not read, so do not blame the child.
            silence += Math.min(now - checkedAt, 2 * tick);
        }
        checkedAt = now;
        boolean wantsProbe = pipe.owesAnswers() && now - probedAt >= PROBE_INTERVAL;
        for (Call call : calls) {
            if (call.isPastDeadline(now) ? isStalled() : hasStallTimedOut()) {
                call.cancel(problem());
            }
            wantsProbe |= call.isPastDeadline(now);
        }
        if (pipe.isClosing() && isSilentFor(STALL_TIMEOUT)) {
            pipe.abort(problem());
        } else if (wantsProbe && !isProbePending && !pipe.isClosing()) {
            isProbePending = true;
            probedAt = now;
            pipe.send(Fields.op("remaining").with("holds", List.of()), response -> isProbePending = false);
        }
        return pipe.owesAnswers() || pipe.isClosing() ? tick : MAX_TICK;
    }

    private boolean isSilentFor(long nanos) {
        return pipe.linesRead() == linesSeen && silence >= nanos;
    }
}
