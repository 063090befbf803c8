package leasehold;

import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import leasehold.internal.Fields;
import leasehold.internal.Lease;

/**
 * A lock that this process holds. It is renewed until it is released or lost. Any thread may use and release it.
 *
 * <p>A process can be paused directly after {@link #check}. So send {@link #fence} with each write, and let the
 * database refuse a smaller fencing token than it has seen.
 */
public sealed class Hold implements AutoCloseable permits Leader, Run {
    static final Duration LONGEST_REQUEST = Duration.ofSeconds(30);

    /** A lost hold is released too, but its caller does not wait long for a store that may be away. */
    private static final Duration RELEASE_AFTER_LOSS = Duration.ofSeconds(1);

    private final Session session;
    private final Lease lease;
    private final String key;

    Hold(Session session, Lease lease, String key) {
        this.session = session;
        this.lease = lease;
        this.key = key;
    }

    /** The key of the lock. */
    public final String key() {
        return key;
    }

    /** The fencing token. It is greater for each later holder of the key. */
    public final long fence() {
        return lease.fence();
    }

    /** The time until the loss if no renewal succeeds. It is zero after the loss and after the release. */
    public final Duration remaining() {
        return Duration.ofNanos(lease.left());
    }

    /** Whether the hold is neither lost nor released. This sends no request. */
    public final boolean isHeld() {
        return lease.left() > 0;
    }

    /** Throws a {@link LostException} unless the hold {@linkplain #isHeld is held}. Call it before each step. */
    public final void check() {
        if (!isHeld()) {
            throw lostException();
        }
    }

    /**
     * Returns a new future that completes when the hold is lost. It never completes if the hold is released first. A
     * listener that blocks does not hold up the futures of other calls. To poll, use {@link #isHeld}.
     */
    public final CompletableFuture<Void> lost() {
        return lease.lost();
    }

    /** Releases the hold, also in a thread that is interrupted. Returns whether it was held until now. */
    public final boolean release() {
        return lease.end() && sendRelease();
    }

    /** Releases the hold, and throws a {@link LostException} if it was lost. After a release, this does nothing. */
    @Override
    public final void close() {
        if (lease.end() && !sendRelease()) {
            throw lostException();
        }
    }

    /**
     * Ends the renewals of a hold that was taken with {@link LockOptions#detached}. Returns a secret token, with which
     * another process must {@linkplain Leasehold#adopt adopt} the hold within one TTL.
     */
    public final String detach() {
        String token = (String) ask(Fields.op("detach"));
        lease.end();
        session.forget(lease);
        return token;
    }

    @Override
    public final String toString() {
        return getClass().getSimpleName() + "[key=" + key + ", fence=" + fence() + "]";
    }

    final Session session() {
        return session;
    }

    final Lease lease() {
        return lease;
    }

    final Object ask(Fields request) {
        check();
        return session.send(request.with("hold", lease.number())).joinWithin(LONGEST_REQUEST);
    }

    final LostException lostException() {
        String why = lease.whyLost() == null ? "it has lapsed, was broken or was released" : lease.whyLost();
        return new LostException("lost", "the hold on \"" + key + "\" is lost: " + why + "; stop the work under it");
    }

    /** Without an answer, the deadline decides whether the hold was held until its end. */
    final boolean sendRelease() {
        boolean wasHeld = lease.whyLost() == null;
        Call call = session.finish(lease, Fields.op("release"));
        try {
            return Boolean.TRUE.equals(wasHeld ? call.join() : call.joinWithin(RELEASE_AFTER_LOSS)) && wasHeld;
        } catch (UnavailableException e) {
            return wasHeld;
        } catch (LostException e) {
            return false;
        }
    }
}
