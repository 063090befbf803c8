package leasehold;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.Lock;
import leasehold.internal.Fields;
import leasehold.internal.Threads;

/**
 * A re-entrant, distributed {@link Lock} that is owned by a thread. All instances for the same client and key represent
 * the same lock. A writer may also acquire the read lock, and the lock then stays exclusive until the thread's last
 * unlock.
 *
 * <pre>{@code
 * FencedLock lock = client.lock("orders/42");
 * lock.lock();
 * try {
 *     ship(lock.hold().fence());
 * } finally {
 *     lock.unlock(); // throws LostException if the lock was lost
 * }
 * }</pre>
 *
 * <p>Unlike a local lock, it can be lost while it is held. Use {@link #hold} to detect that and to get the fencing
 * token. If the store does not respond, {@code tryLock} throws {@link UnavailableException} instead of returning false.
 * Inside a transaction, the lock is {@linkplain LockOptions#untilCommit kept until the commit}, and {@link #lock}
 * throws {@link NotAcquiredException} after 30 seconds unless the options set another timeout.
 */
public final class FencedLock implements Lock {
    private final Connection connection;
    private final String key;
    private final LockOptions options;

    FencedLock(Connection connection, String key, LockOptions options) {
        this.connection = connection;
        this.key = key;
        this.options = options;
    }

    @Override
    public void lock() {
        enter(options, Call::join);
    }

    @Override
    public void lockInterruptibly() throws InterruptedException {
        Threads.checkInterrupt();
        enter(options, Call::get);
    }

    @Override
    public boolean tryLock() {
        return tryEnter(Duration.ZERO, Call::join);
    }

    @Override
    public boolean tryLock(long time, TimeUnit unit) throws InterruptedException {
        Threads.checkInterrupt();
        return tryEnter(Duration.ofNanos(Math.max(0, unit.toNanos(time))), Call::get);
    }

    /**
     * Decrements this thread's hold count, and releases the lock on the last unlock.
     *
     * @throws LostException from the last unlock, after releasing, if the lock was lost
     * @throws IllegalMonitorStateException if this thread has not locked it
     */
    @Override
    public void unlock() {
        Scopes.Scope scope = ownScope();
        scope.count(options.isExclusive(), -1);
        if (!scope.isEntered()) {
            connection.scopes().leave(scope);
            scope.hold().close();
        }
    }

    /** Always throws {@link UnsupportedOperationException}, because conditions are not supported. */
    @Override
    public Condition newCondition() {
        throw new UnsupportedOperationException("a distributed lock does not support conditions");
    }

    /**
     * Returns this thread's hold, which provides the fencing token and signals a lost lock.
     *
     * @throws IllegalMonitorStateException if this thread has not locked it
     */
    public Hold hold() {
        return ownScope().hold();
    }

    /** Returns how many times this thread must still call {@link #unlock}. Losing the lock does not change it. */
    public int getHoldCount() {
        Scopes.Scope scope = scope();
        return scope == null ? 0 : scope.count(options.isExclusive(), 0);
    }

    /**
     * Returns whether this thread holds the lock and has not lost it. This does not send a request. A thread that finds
     * out about a loss this way may skip {@link #unlock}, because its next wait for a lock discards the lost hold.
     */
    public boolean isHeldByCurrentThread() {
        return getHoldCount() > 0 && scope().checkHeld();
    }

    /** Queries the store for whether the key {@linkplain Inspection#isLocked is locked}, even if only by a reader. */
    public boolean isLocked() {
        return Inspection.of(connection.call(Fields.op("inspect", key))).isLocked();
    }

    @Override
    public String toString() {
        return "FencedLock[key=" + key + "]";
    }

    private <E extends Exception> boolean tryEnter(Duration wait, Connection.Waiter<E> waiter) throws E {
        try {
            enter(options.waitAtMost(wait), waiter);
            return true;
        } catch (NotAcquiredException e) {
            return false;
        }
    }

    private <E extends Exception> void enter(LockOptions timed, Connection.Waiter<E> waiter) throws E {
        enterAll(connection, List.of(this), timed, waiter);
    }

    /** Locks distinct keys, all or none. A single request acquires the keys that this thread does not hold yet. */
    static <E extends Exception> void enterAll(Connection connection, List<FencedLock> locks, LockOptions options,
            Connection.Waiter<E> waiter) throws E {
        connection.scopes().releaseKnownLosses();
        List<Scopes.Scope> scopes = new ArrayList<>();
        List<String> keys = new ArrayList<>();
        for (FencedLock lock : locks) {
            Scopes.Scope scope = lock.scope();
            if (scope == null) {
                keys.add(lock.key);
            } else if (scope.options().covers(options)) {
                scope.hold().check();
                if (scope.hold().claim() != null) {
                    scope.hold().claim().joinTransaction(options.isUntilCommit());
                }
                scopes.add(scope);
            } else {
                throw new NotAcquiredException("nested", "nested lock on \"" + lock.key + "\": a reader cannot upgrade"
                        + " to a writer, and a semaphore holder cannot take more slots. Unlock it first");
            }
        }
        if (!keys.isEmpty()) {
            for (Hold hold : connection.lock(Connection::acquireRequest, keys, options, waiter)) {
                hold.lease().belongTo(Thread.currentThread());
                scopes.add(connection.scopes().enter(hold, options));
            }
        }
        scopes.forEach(scope -> scope.count(options.isExclusive(), 1));
    }

    private Scopes.Scope scope() {
        for (Scopes.Scope scope : connection.scopes().all()) {
            if (scope.isEntered() && scope.hold().key().equals(key)) {
                return scope;
            }
        }
        return null;
    }

    private Scopes.Scope ownScope() {
        if (getHoldCount() == 0) {
            throw new IllegalMonitorStateException("this thread does not hold the lock on \"" + key + "\". To release a"
                    + " lock from another thread, take it with `Leasehold.acquire`");
        }
        return scope();
    }
}
