package leasehold;

import java.time.Duration;
import java.util.Set;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import leasehold.internal.Fields;
import leasehold.internal.Pipe;
import leasehold.internal.Problem;
import leasehold.internal.Threads;

/**
 * A request that a thread waits for. It is settled exactly once, by either its response or a cancellation.
 *
 * <p>It is not a {@code CompletableFuture}, because a {@code ForkJoinPool} thread runs other tasks while it waits for
 * one, and those tasks could enter the thread's re-entrant locks.
 */
final class Call {
    private static final long CANCELLED = -1;
    /**
     * Operations with no timeout unless they set {@code wait_ms}. The last four are included because a caller that gave
     * up after a brief stall would lose their result.
     */
    private static final Set<String> UNTIMED_OPS = Set.of("acquire", "acquire_all", "acquire_any", "campaign", "begin",
            "idempotent", "take", "next", "end", "finish", "detach", "fence_write");

    private final Pipe pipe;
    private final Set<Call> pendingCalls;
    private final long waitDeadline;
    private final boolean survivesClose;
    private final AtomicBoolean isSettled = new AtomicBoolean();
    private final CountDownLatch done = new CountDownLatch(1);
    /** The request's id: 0 before it is sent, and {@code CANCELLED} after a cancellation. */
    private final AtomicLong id = new AtomicLong();
    private final AtomicReference<Runnable> listener = new AtomicReference<>();
    private Object result;

    private Call(Pipe pipe, Set<Call> pendingCalls, Fields request) {
        this.pipe = pipe;
        this.pendingCalls = pendingCalls;
        Object op = request.get("op");
        survivesClose = op.equals("release") || op.equals("end") || op.equals("finish");
        long wait = UNTIMED_OPS.contains(op) ? Fields.FOREVER.toNanos() : 0;
        waitDeadline = System.nanoTime()
                + (request.get("wait_ms") instanceof Long millis ? TimeUnit.MILLISECONDS.toNanos(millis) : wait);
    }

    /** Creates a call that stays in {@code pendingCalls} until it is settled. */
    static Call of(Pipe pipe, Set<Call> pendingCalls, Fields request) {
        Call call = new Call(pipe, pendingCalls, request);
        pendingCalls.add(call);
        return call;
    }

    /** Whether the request's wait has timed out. */
    boolean isPastDeadline(long now) {
        return now - waitDeadline >= 0;
    }

    /** Whether the call continues while the client is closing. */
    boolean survivesClose() {
        return survivesClose;
    }

    /** Records the request's id, and sends the cancellation if another thread cancelled the call during the send. */
    void markSent(long requestId) {
        if (id.getAndSet(requestId) == CANCELLED) {
            pipe.cancel(requestId);
        }
    }

    /** Settles the call. Returns false if it was already settled. */
    boolean settle(Object response) {
        if (!isSettled.compareAndSet(false, true)) {
            return false;
        }
        result = response;
        done.countDown();
        pendingCalls.remove(this);
        notifyListener();
        return true;
    }

    /** Sets the only listener. The reader thread or the timer thread may run it, so it must not block. */
    void whenSettled(Runnable action) {
        listener.set(action);
        if (done.getCount() == 0) {
            notifyListener();
        }
    }

    private void notifyListener() {
        Runnable action = listener.getAndSet(null);
        if (action != null) {
            action.run();
        }
    }

    /** Cancels the call. Returns false if it was already settled, for example by its response. */
    boolean cancel(Problem reason) {
        if (!settle(reason)) {
            return false;
        }
        long sent = id.getAndSet(CANCELLED);
        if (sent != 0) {
            pipe.cancel(sent);
        }
        return true;
    }

    boolean await(long nanos) throws InterruptedException {
        return done.await(nanos, TimeUnit.NANOSECONDS);
    }

    /** Waits for the response, or until the {@link Watchdog} fails the call. An interrupt cancels an unsettled call. */
    Object get() throws InterruptedException {
        try {
            done.await();
        } catch (InterruptedException e) {
            if (cancel(Problem.CANCELLED)) {
                throw e;
            }
            Thread.currentThread().interrupt();
        }
        return join();
    }

    /** Like {@link #get}, but uninterruptible. */
    Object join() {
        // An untimed wait avoids an operating system timer.
        Threads.uninterruptibly(Fields.FOREVER, nanos -> {
            done.await();
            return true;
        });
        if (result instanceof Problem problem) {
            throw LeaseholdException.of(problem);
        }
        return result;
    }

    /**
     * Like {@link #join} with a timeout, for requests where the child may wait for the store until the lock is lost.
     */
    Object joinWithin(Duration limit) {
        if (!Threads.uninterruptibly(limit, this::await)) {
            cancel(new Problem("store-away", "timed out after " + limit.toSeconds() + " s with no answer from the"
                    + " store"));
        }
        return join();
    }
}
