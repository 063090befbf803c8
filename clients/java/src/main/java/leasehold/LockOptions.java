package leasehold;

import java.time.Duration;
import java.util.Objects;
import leasehold.internal.Fields;

/** The options of a hold. They are immutable: each method returns a copy. */
public final class LockOptions {
    private static final LockOptions DEFAULTS = new LockOptions(Fields.NONE, null);

    private final Fields fields;
    private final Duration wait;

    private LockOptions(Fields fields, Duration wait) {
        this.fields = fields;
        this.wait = wait;
    }

    /** An exclusive hold with a TTL of 30 seconds. */
    public static LockOptions defaults() {
        return DEFAULTS;
    }

    /** The longest wait. Zero tries once. By default, a lock waits for ever and a job does not wait. */
    public LockOptions waitAtMost(Duration time) {
        return new LockOptions(fields, Fields.bounded("wait", time));
    }

    /** Waits without a limit, also while the store is away. */
    public LockOptions waitForever() {
        return waitAtMost(Fields.FOREVER);
    }

    /** The length of the lease. If the holder's machine fails, the others wait for this time at most. */
    public LockOptions ttl(Duration time) {
        return new LockOptions(fields.withTime("ttl", time), wait);
    }

    /**
     * The hold ends after this time, so that work that hangs does not keep the lock. The loss is signalled a twentieth
     * of the TTL earlier, so the time must be longer than this.
     */
    public LockOptions maxHold(Duration time) {
        return new LockOptions(fields.withTime("max_hold", time), wait);
    }

    /** The name of the holder, for people who inspect the lock. */
    public LockOptions owner(String name) {
        return with("owner", name);
    }

    /** A text for people who inspect the lock. */
    public LockOptions note(String text) {
        return with("note", text);
    }

    /** Holds the key as a reader, together with other readers. */
    public LockOptions shared() {
        return with("shared", true);
    }

    /** Makes the key a semaphore with so many slots. All users of the key must give the same number. */
    public LockOptions slots(int slots) {
        return with("slots", slots);
    }

    /** Takes so many slots of a semaphore. The default is 1. */
    public LockOptions units(int units) {
        return with("units", units);
    }

    /** Lets a wait that is part of a deadlock throw a {@link NotAcquiredException}. By default it logs a warning. */
    public LockOptions failOnDeadlock() {
        return with("on_deadlock", "fail");
    }

    /** Allows {@link Hold#detach}. */
    public LockOptions detached() {
        return with("detached", true);
    }

    Fields fields() {
        return fields;
    }

    Duration waitOr(Duration usual) {
        return wait == null ? usual : wait;
    }

    boolean isExclusive() {
        return fields.get("shared") == null && (fields.get("slots") == null || fields.get("slots").equals(1));
    }

    /** Whether a hold with these options keeps out everybody whom a hold with the other options would keep out. */
    boolean covers(LockOptions other) {
        return isExclusive() || Objects.equals(fields.get("shared"), other.fields.get("shared"))
                && Objects.equals(fields.get("slots"), other.fields.get("slots")) && unitCount() >= other.unitCount();
    }

    private int unitCount() {
        return fields.get("units") instanceof Integer units ? units : 1;
    }

    private LockOptions with(String name, Object value) {
        return new LockOptions(fields.with(name, value), wait);
    }
}
