package leasehold.internal;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.Supplier;

/** Tracks a hold's deadline and whether it is lost. No method blocks or runs user code while holding the monitor. */
public final class Lease {
    private static final String OVERDUE = "it was not renewed in time, or reached its `maxHold`";

    private final long number;
    private final String key;
    private final long fence;
    /** Null unless the hold is a job run. */
    private final RunInfo run;
    private final Supplier<Moment> clock;
    private final Consumer<CompletableFuture<Void>> signal;
    private final Consumer<String> onLoss;
    private final CountDownLatch released = new CountDownLatch(1);
    private final List<CompletableFuture<Void>> listeners = new ArrayList<>();
    /** Null until the first call to {@link #extend}. */
    private Moment deadline;
    /** When to query the child next, or null while a query is in flight. */
    private Moment nextRefresh;
    private String whyLost;
    private boolean hasEnded;
    private boolean isRecalled;
    private boolean mayKnowOfLoss;
    /** How many blocks and transactions rely on the lock. Closing the client does not release it under them. */
    private int users;
    /** Cleared on loss or release, because the thread is the weak key of a map that references this lease. */
    private Thread owner;

    /** A job run's attempt, and its scheduled time or null. */
    public record RunInfo(int attempt, String scheduledAt) {
    }

    public Lease(long number, String key, long fence, RunInfo run, Supplier<Moment> clock,
            Consumer<CompletableFuture<Void>> signal, Consumer<String> onLoss) {
        this.number = number;
        this.key = key;
        this.fence = fence;
        this.run = run;
        this.clock = clock;
        this.signal = signal;
        this.onLoss = onLoss;
    }

    public long number() {
        return number;
    }

    public String key() {
        return key;
    }

    public long fence() {
        return fence;
    }

    /** Whether the hold is a job run. */
    public boolean isRun() {
        return run != null;
    }

    public RunInfo run() {
        return run;
    }

    /** Marks the thread as the only one that can release the hold, so the hold is lost if that thread exits. */
    public synchronized void belongTo(Thread thread) {
        owner = thread;
    }

    public synchronized void addUsers(int change) {
        users += change;
    }

    public synchronized boolean isInUse() {
        return users > 0 && !hasEnded;
    }

    /** Updates the deadline, unless it has already passed, because a loss is final. */
    public synchronized void extend(Moment asked, long leftMillis) {
        Moment now = clock.get();
        if (deadline != null && left(now) == 0) {
            return;
        }
        deadline = asked.plusMillis(leftMillis);
        nextRefresh = now.plusMillis(TimeUnit.NANOSECONDS.toMillis(left(now)) / 3);
    }

    /** Returns the nanoseconds until the hold is lost. It checks the clocks, so it is accurate right after a pause. */
    public synchronized long left() {
        long left = left(clock.get());
        mayKnowOfLoss |= left == 0;
        return left;
    }

    private long left(Moment now) {
        long left = deadline == null ? 0 : now.until(deadline);
        if (deadline != null && left <= 0) {
            lose(OVERDUE);
        }
        return hasEnded || whyLost != null ? 0 : left;
    }

    /** Checks the deadline. Returns the nanoseconds until the next check, or 0 if the child must be queried now. */
    public synchronized long look(Moment now) {
        long left = left(now);
        if (left == 0) {
            return Long.MAX_VALUE;
        }
        long next = nextRefresh == null ? left : Math.max(0, now.until(nextRefresh));
        if (next == 0 && owner != null && !owner.isAlive()) {
            lose("its thread exited without calling `unlock`");
            return Long.MAX_VALUE;
        }
        nextRefresh = next == 0 ? null : nextRefresh;
        return next;
    }

    public synchronized void lose(String why) {
        if (whyLost == null && !hasEnded) {
            whyLost = why;
            owner = null;
            onLoss.accept(key);
            listeners.forEach(signal);
            listeners.clear();
        }
    }

    /** Signals a loss because the client is closing. The child still has the hold. */
    public synchronized void recall() {
        isRecalled |= left(clock.get()) > 0;
        if (owner != null && owner != Thread.currentThread() && owner.isAlive()) {
            users++;
        }
        lose("its client was closed");
    }

    /** Whether the hold was lost because its deadline passed, which the child may not have noticed. */
    public synchronized boolean isOverdue() {
        return OVERDUE.equals(whyLost);
    }

    public synchronized boolean isRecalled() {
        return isRecalled;
    }

    /** Whether the work has requested the loss signal or has observed the loss. */
    public synchronized boolean mayKnowOfLoss() {
        return mayKnowOfLoss;
    }

    public synchronized boolean hasEnded() {
        return hasEnded;
    }

    /** Returns why the hold was lost, or null if it was not lost before {@link #end}. */
    public synchronized String whyLost() {
        return whyLost;
    }

    public synchronized CompletableFuture<Void> lost() {
        left();
        mayKnowOfLoss = true;
        CompletableFuture<Void> future = whyLost == null ? new CompletableFuture<>()
                : CompletableFuture.completedFuture(null);
        if (whyLost == null && !hasEnded) {
            listeners.removeIf(CompletableFuture::isDone);
            listeners.add(future);
        }
        return future;
    }

    /** Stops tracking the deadline, so that {@link #whyLost} is final. Returns false if it was already called. */
    public synchronized boolean end() {
        left();
        boolean isFirst = !hasEnded;
        hasEnded = true;
        owner = null;
        listeners.clear();
        return isFirst;
    }

    public void markReleased() {
        released.countDown();
    }

    public boolean awaitRelease(long nanos) throws InterruptedException {
        return released.await(nanos, TimeUnit.NANOSECONDS);
    }
}
