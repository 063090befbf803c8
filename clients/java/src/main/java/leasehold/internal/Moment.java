package leasehold.internal;

import java.util.concurrent.TimeUnit;

/**
 * An instant on both the monotonic and the wall clock, because neither is enough alone. The wall clock can be set back.
 * The monotonic clock stops during suspend on Linux and macOS, where HotSpot uses {@code CLOCK_MONOTONIC} and
 * {@code mach_absolute_time} (see {@code os::javaTimeNanos}).
 */
public record Moment(long nanos, long wallMillis) {
    public Moment plusMillis(long millis) {
        return new Moment(nanos + TimeUnit.MILLISECONDS.toNanos(millis), wallMillis + millis);
    }

    public Moment noLaterThan(Moment limit) {
        return new Moment(nanos + Math.min(0, limit.nanos - nanos), Math.min(wallMillis, limit.wallMillis));
    }

    /** Returns the nanoseconds until a later moment, on whichever clock reaches it first. */
    public long until(Moment later) {
        return Math.min(later.nanos - nanos, TimeUnit.MILLISECONDS.toNanos(later.wallMillis - wallMillis));
    }
}
