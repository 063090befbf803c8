package leasehold.internal;

import java.time.Duration;
import java.util.Set;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicReference;
import java.util.stream.Stream;

/** Recognizes a result that is itself unfinished work. Values nested in a result are never inspected. */
public final class Unfinished {
    /** Types that run only when subscribed to, listed by name because most applications lack these classes. */
    private static final Set<String> REACTIVE = Set.of("java.util.concurrent.Flow$Publisher",
            "org.reactivestreams.Publisher", "kotlinx.coroutines.flow.Flow", "io.smallrye.mutiny.Uni",
            "io.reactivex.rxjava3.core.SingleSource", "io.reactivex.rxjava3.core.MaybeSource",
            "io.reactivex.rxjava3.core.CompletableSource", "io.reactivex.rxjava3.core.ObservableSource");
    private static final ClassValue<Boolean> IS_REACTIVE = new ClassValue<>() {
        @Override
        protected Boolean computeValue(Class<?> type) {
            return REACTIVE.contains(type.getName()) || Stream.concat(Stream.ofNullable(type.getSuperclass()),
                    Stream.of(type.getInterfaces())).anyMatch(this::get);
        }
    };
    private static final Duration LOSS_POLL_INTERVAL = Duration.ofMillis(100);

    private Unfinished() {
    }

    public static boolean isReactive(Class<?> type) {
        return IS_REACTIVE.get(type);
    }

    /**
     * Waits for a result that is a future, and returns its failure or null. Its work continues after an interrupt or
     * while the client closes, so only a real loss of the lock ends the wait early.
     */
    public static Throwable await(Object result, Lease lease) {
        AtomicReference<Throwable> failure = new AtomicReference<>();
        Threads.Wait wait;
        if (result instanceof CompletionStage<?> stage) {
            // A ForkJoinPool thread would run other tasks inside `get`, and they could enter its re-entrant locks.
            CountDownLatch done = new CountDownLatch(1);
            stage.whenComplete((value, error) -> {
                failure.set(error instanceof CompletionException && error.getCause() != null ? error.getCause()
                        : error);
                done.countDown();
            });
            wait = nanos -> done.await(nanos, TimeUnit.NANOSECONDS);
        } else if (result instanceof Future<?> future) {
            wait = nanos -> isDoneWithin(future, nanos, failure);
        } else {
            return null;
        }
        boolean isOver = false;
        while (!isOver) {
            isOver = Threads.uninterruptibly(LOSS_POLL_INTERVAL, wait)
                    || lease.whyLost() != null && !lease.isRecalled();
        }
        return failure.get();
    }

    private static boolean isDoneWithin(Future<?> future, long nanos, AtomicReference<Throwable> failure)
            throws InterruptedException {
        try {
            future.get(nanos, TimeUnit.NANOSECONDS);
        } catch (TimeoutException e) {
            return false;
        } catch (ExecutionException e) {
            failure.set(e.getCause() == null ? e : e.getCause());
        } catch (CancellationException e) {
            failure.set(e);
        }
        return true;
    }
}
