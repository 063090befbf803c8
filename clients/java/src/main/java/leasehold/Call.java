package leasehold;

import java.time.Duration;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import leasehold.internal.Fields;
import leasehold.internal.Threads;

/**
 * A request that a thread waits for. Either its answer or its cancellation settles it, and never both.
 *
 * <p>It is no {@code CompletableFuture}, because a thread of a {@code ForkJoinPool} runs other tasks while it waits for
 * one. These tasks would enter the re-entrant locks of the thread.
 */
final class Call {
    private static final long CANCELLED = -1;

    private final Pipe pipe;
    private final AtomicBoolean isSettled = new AtomicBoolean();
    private final CountDownLatch done = new CountDownLatch(1);
    /** The id of the request; 0 before it is sent, and {@code CANCELLED} after a cancellation. */
    private final AtomicLong id = new AtomicLong();
    private Object result;

    Call(Pipe pipe) {
        this.pipe = pipe;
    }

    /** Another thread may have cancelled the call while it was sent. */
    void sentAs(long requestId) {
        if (id.getAndSet(requestId) == CANCELLED) {
            pipe.cancel(requestId);
        }
    }

    /** Returns false if the call was settled before. */
    boolean settle(Object answer) {
        if (!isSettled.compareAndSet(false, true)) {
            return false;
        }
        result = answer;
        done.countDown();
        return true;
    }

    /** Returns false if the answer came first. */
    boolean cancel(Problem why) {
        if (!settle(why)) {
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

    /** Waits for the value. An interrupt cancels the call, unless the answer came first. */
    Object get(Duration limit) throws InterruptedException {
        try {
            await(limit.toNanos());
        } catch (InterruptedException e) {
            if (cancel(Problem.CANCELLED)) {
                throw e;
            }
            Thread.currentThread().interrupt();
        }
        return value(limit);
    }

    /** Waits for the value through interrupts. */
    Object join(Duration limit) {
        Threads.uninterruptibly(limit, this::await);
        return value(limit);
    }

    private Object value(Duration limit) {
        if (done.getCount() > 0) {
            cancel(new Problem("child-away", "the child process `leasehold pipe` gave no answer within "
                    + limit.toSeconds() + " s; look whether it is stopped"));
            Threads.uninterruptibly(Fields.FOREVER, this::await);
        }
        if (result instanceof Problem problem) {
            throw problem.exception();
        }
        return result;
    }
}
