package leasehold;

import java.time.Duration;
import java.time.OffsetDateTime;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Function;
import leasehold.internal.Fields;
import leasehold.internal.Lease;

/**
 * An acquired lock. It is renewed automatically until it is released or lost. Any thread may use or release it.
 *
 * <pre>{@code
 * try (Hold hold = client.acquire("orders/42")) {
 *     hold.check(); // call before each step; throws if the lock is lost
 *     ship(hold.fence());
 * }
 * }</pre>
 *
 * <p>Inside a transaction, a release takes effect after the commit or rollback. See {@link LockOptions#untilCommit}.
 *
 * <p>A process can be paused right after {@link #check} succeeds, and resume after losing the lock. To guard against
 * this, send {@link #fence} with every write, and have the database reject a token smaller than one it has seen.
 */
public sealed class Hold implements AutoCloseable permits Leader, Run {
    static final Duration REQUEST_TIMEOUT = Duration.ofSeconds(30);

    /** A lost hold is still released, but with a short timeout, because the store may be unreachable. */
    private static final Duration LOST_RELEASE_TIMEOUT = Duration.ofSeconds(1);

    private final Session session;
    private final Lease lease;
    private final AtomicBoolean isReleased = new AtomicBoolean();
    /** Null unless this is a plain lock, which a transaction can keep after this hold is released. */
    private final Scopes.Claim claim;

    Hold(Session session, Lease lease) {
        this(session, lease, null);
    }

    Hold(Session session, Lease lease, Scopes.Claim claim) {
        this.claim = claim;
        this.session = session;
        this.lease = lease;
    }

    /** Returns the locked key. */
    public final String key() {
        return lease.key();
    }

    /** Returns the fencing token, a number that is greater for each later holder of the key. */
    public final long fence() {
        return lease.fence();
    }

    /**
     * Returns the start of this job run's period, with the offset of the job's time zone. It is the same for a late
     * start and for every retry, so use it instead of the current time to decide which day to work on.
     *
     * @throws IllegalStateException if this is not a run of a periodic job or of a ShedLock task with a known cron
     */
    public final OffsetDateTime scheduledAt() {
        String time = runInfo().scheduledAt();
        if (time == null) {
            throw new IllegalStateException("the job \"" + key() + "\" has no periods, so it has no scheduled time");
        }
        return OffsetDateTime.parse(time);
    }

    /**
     * Returns which attempt this job run is for its period or version, starting at 1.
     *
     * @throws IllegalStateException if this is not a job run
     */
    public final int attempt() {
        return runInfo().attempt();
    }

    final Lease.RunInfo runInfo() {
        if (!lease.isRun()) {
            throw new IllegalStateException("the hold on \"" + key() + "\" is not a job run. Use the job's own hold");
        }
        return lease.run();
    }

    /** Returns the time until the lock is lost if no renewal succeeds, or zero once it is lost or released. */
    public final Duration remaining() {
        return Duration.ofNanos(lease.left());
    }

    /** Returns whether the lock is neither lost nor released. This does not send a request. */
    public final boolean isHeld() {
        return lease.left() > 0;
    }

    /**
     * Checks that the lock {@linkplain #isHeld is still held}. Call it before each step of the work.
     *
     * @throws LostException if the lock was lost or released
     */
    public final void check() {
        if (!isHeld()) {
            throw lostException();
        }
    }

    /**
     * Returns a new future that completes when the lock is lost. It never completes if the lock is released first. A
     * listener that blocks does not delay the futures returned by other calls. To poll, use {@link #isHeld}.
     */
    public final CompletableFuture<Void> lost() {
        return lease.lost();
    }

    /** Releases the lock, even if this thread is interrupted, and returns whether it was still held. */
    public final boolean release() {
        return !isReleased.getAndSet(true) && (leaveToTransaction() ? isHeld() : lease.end() && sendRelease());
    }

    /** Releases the lock asynchronously, like {@link #release}. Cancelling the future does not stop the release. */
    public final CompletableFuture<Boolean> releaseAsync() {
        if (isReleased.getAndSet(true)) {
            return CompletableFuture.completedFuture(false);
        }
        return !leaveToTransaction() && lease.end() ? sendReleaseAsync() : CompletableFuture.completedFuture(isHeld());
    }

    /**
     * Releases the lock. Does nothing if it was already released.
     *
     * @throws LostException if the lock was lost
     */
    @Override
    public final void close() {
        if (!isReleased.getAndSet(true) && (leaveToTransaction() ? !isHeld() : lease.end() && !sendRelease())) {
            throw lostException();
        }
    }

    /**
     * Stops renewing a lock that was acquired with {@link LockOptions#detached}, and returns a secret token. Another
     * process must use the token to {@linkplain Leasehold#adopt adopt} the lock within one TTL.
     *
     * <pre>{@code
     * String token = client.acquire("orders/42", LockOptions.defaults().detached()).detach();
     *
     * // In the other process:
     * try (Hold hold = client.adopt("orders/42", token)) {
     *     ship(hold.fence());
     * }
     * }</pre>
     *
     * @throws LostException if the lock is no longer held
     */
    public final String detach() {
        String token = (String) call(Fields.op("detach"));
        lease.end();
        session.forget(lease);
        return token;
    }

    @Override
    public final String toString() {
        return getClass().getSimpleName() + "[key=" + key() + ", fence=" + fence() + "]";
    }

    final Session session() {
        return session;
    }

    final Lease lease() {
        return lease;
    }

    final Scopes.Claim claim() {
        return claim;
    }

    /** Makes later releases do nothing, because a transaction ends the hold. Returns false if it is too late. */
    final boolean suppressRelease() {
        return !isReleased.getAndSet(true);
    }

    private boolean leaveToTransaction() {
        return claim != null && claim.leave();
    }

    /** Keeps the client from releasing the lock under work that is about to start, or throws if it is too late. */
    final void beginWork() {
        lease.addUsers(1);
        if (lease.isRecalled()) {
            throw lostException();
        }
    }

    final Object call(Fields request) {
        check();
        return session.send(request.with("hold", lease.number())).joinWithin(REQUEST_TIMEOUT);
    }

    final LostException lostException() {
        String reason = lease.whyLost() == null ? "it expired, or was broken or released" : lease.whyLost();
        return new LostException("lost", "the lock on \"" + key() + "\" was lost: " + reason + ". Stop the work that it"
                + " protects");
    }

    /** Runs the work and closes the hold when its stage completes, like an asynchronous try-with-resources. */
    final <T> CompletableFuture<T> closeAfter(Function<? super Hold, ? extends CompletionStage<T>> work) {
        CompletableFuture<T> done = CompletableFuture.completedFuture(this).thenCompose(hold -> {
            beginWork();
            return work.apply(hold);
        });
        return done.handle((value, failure) -> lease.end())
                .thenCompose(isOpen -> isOpen ? sendReleaseAsync() : CompletableFuture.completedFuture(true))
                .handle((wasHeld, error) -> {
                    T value = done.join();
                    if (error != null) {
                        throw error instanceof CompletionException same ? same : new CompletionException(error);
                    }
                    if (!wasHeld) {
                        throw lostException();
                    }
                    return value;
                });
    }

    /**
     * Releases the hold and throws if the client is closing and the work may have noticed the loss. That work may have
     * returned early, so it must not be recorded as done.
     */
    final void rejectEarlyReturn() {
        if (lease.isRecalled() && lease.mayKnowOfLoss()) {
            release();
            throw lostException();
        }
    }

    /** Releases the hold with a request that writes a record. {@code what} precedes the key in error messages. */
    final void end(Fields request, String what) {
        if (!lease.end()) {
            throw lostException();
        }
        if (lease.whyLost() != null && !lease.isRecalled()) {
            sendRelease();
            throw lostException();
        }
        try {
            session.finish(lease, request).joinWithin(REQUEST_TIMEOUT);
        } catch (UnavailableException e) {
            // Report a loss, because the hold is gone and the caller cannot retry.
            throw new LostException("lost", what + " \"" + key() + "\" may not have been recorded, so another process"
                    + " may run it again: " + e.getMessage());
        }
    }

    final boolean sendRelease() {
        return wasHeld(session.release(lease));
    }

    private CompletableFuture<Boolean> sendReleaseAsync() {
        Call call = session.release(lease);
        return lease.whyLost() == null ? session.toFuture(call, this::wasHeld)
                : CompletableFuture.completedFuture(false);
    }

    /** Waits for the release and returns whether the lock was still held. Without a response, the deadline decides. */
    private boolean wasHeld(Call call) {
        boolean wasHeld = lease.whyLost() == null;
        try {
            return Boolean.TRUE.equals(wasHeld ? call.join() : call.joinWithin(LOST_RELEASE_TIMEOUT)) && wasHeld;
        } catch (UnavailableException e) {
            return wasHeld;
        } catch (LostException e) {
            return false;
        }
    }
}
