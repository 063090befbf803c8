package leasehold.concurrent;

import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.BiConsumer;
import java.util.function.BiFunction;
import java.util.function.Consumer;
import java.util.function.Function;

/**
 * A future for a lock that is being acquired. Closing it stops the wait, or releases the lock if it was granted.
 *
 * <pre>{@code
 * try (Pending<Hold> pending = client.acquireAsync("orders/42")) {
 *     Hold hold = pending.get(10, TimeUnit.SECONDS);
 *     ship(hold.fence());
 *     hold.check(); // close() does not report a lost lock
 * }
 * }</pre>
 *
 * <p>If {@code cancel}, {@code orTimeout} or {@code complete} completes this future first, the wait stops, and a lock
 * that is granted late is released. Completing a dependent stage in one of these ways also stops the wait. If the lock
 * was granted first, a function passed to {@code thenApply}, {@code thenAccept}, {@code thenRun}, {@code thenCompose},
 * {@code handle} or {@code whenComplete} still runs, and can release it.
 *
 * <p>A {@code get} that times out or is interrupted cancels this future, unless a stage or another thread is still
 * waiting for the lock. On a dependent stage it cancels nothing, because that stage's work is still expected to run.
 *
 * <p>Cancelling a completed future releases nothing, because work may already be running under the lock. You must call
 * {@link #close} if you can give up without knowing whether the lock was granted. That applies to {@code anyOf},
 * Kotlin's {@code await}, and a timeout on a later stage that only passes the lock on.
 *
 * @param <T> the type of the granted lock
 */
public final class Pending<T> extends CompletableFuture<T> implements AutoCloseable {
    /** Stops the wait. Does nothing once the lock is granted. */
    private final Runnable stop;
    /** Releases the lock, either now or when it is granted. */
    private final Runnable releaseGrant;
    /** Whether this is a dependent stage, as opposed to the future of the lock itself. */
    private final boolean isDependent;

    private Pending(Runnable stop, Runnable releaseGrant, boolean isDependent) {
        this.stop = stop;
        this.releaseGrant = releaseGrant;
        this.isDependent = isDependent;
    }

    /**
     * Creates a future for a pending acquisition. The callbacks must not block, and may be called more than once.
     *
     * @param grant completes when the wait finishes. No other code may use it
     * @param stop stops the wait
     * @param release releases a granted lock
     */
    public static <T> Pending<T> of(CompletionStage<T> grant, Runnable stop, Consumer<? super T> release) {
        CompletableFuture<Void> stopped = new CompletableFuture<>();
        Pending<T> pending = new Pending<>(() -> stopped.complete(null), () -> grant.thenAccept(release), false);
        stopped.thenRun(() -> {
            pending.cancelOnlyThis();
            stop.run();
        });
        grant.whenComplete((value, failure) -> {
            Throwable cause = failure instanceof CompletionException ? failure.getCause() : failure;
            if (!pending.settle(value, cause) && failure == null) {
                release.accept(value);
            }
        });
        return pending;
    }

    /**
     * Stops the wait, or releases the lock if it was granted. This does not wait for the store or report a lost lock,
     * so check the hold after the last step of the work.
     */
    @Override
    public void close() {
        stop.run();
        releaseGrant.run();
    }

    @Override
    public T get() throws InterruptedException, ExecutionException {
        try {
            return super.get();
        } catch (InterruptedException e) {
            return afterInterrupt(e);
        }
    }

    @Override
    public T get(long timeout, TimeUnit unit) throws InterruptedException, ExecutionException, TimeoutException {
        try {
            return super.get(timeout, unit);
        } catch (InterruptedException e) {
            return afterInterrupt(e);
        } catch (TimeoutException e) {
            if (giveUp()) {
                throw e;
            }
            return super.get();
        }
    }

    @Override
    public boolean cancel(boolean mayInterruptIfRunning) {
        return thenStop(super.cancel(mayInterruptIfRunning));
    }

    @Override
    public boolean complete(T value) {
        return thenStop(super.complete(value));
    }

    @Override
    public boolean completeExceptionally(Throwable failure) {
        return thenStop(super.completeExceptionally(failure));
    }

    @Override
    public <U> CompletableFuture<U> newIncompleteFuture() {
        return new Pending<>(stop, releaseGrant, true);
    }

    @Override
    public <U> CompletableFuture<U> thenApply(Function<? super T, ? extends U> function) {
        return shield(super.thenApply(function));
    }

    @Override
    public <U> CompletableFuture<U> thenApplyAsync(Function<? super T, ? extends U> function) {
        return shield(super.thenApplyAsync(function));
    }

    @Override
    public <U> CompletableFuture<U> thenApplyAsync(Function<? super T, ? extends U> function, Executor executor) {
        return shield(super.thenApplyAsync(function, executor));
    }

    @Override
    public CompletableFuture<Void> thenAccept(Consumer<? super T> action) {
        return shield(super.thenAccept(action));
    }

    @Override
    public CompletableFuture<Void> thenAcceptAsync(Consumer<? super T> action) {
        return shield(super.thenAcceptAsync(action));
    }

    @Override
    public CompletableFuture<Void> thenAcceptAsync(Consumer<? super T> action, Executor executor) {
        return shield(super.thenAcceptAsync(action, executor));
    }

    @Override
    public CompletableFuture<Void> thenRun(Runnable action) {
        return shield(super.thenRun(action));
    }

    @Override
    public CompletableFuture<Void> thenRunAsync(Runnable action) {
        return shield(super.thenRunAsync(action));
    }

    @Override
    public CompletableFuture<Void> thenRunAsync(Runnable action, Executor executor) {
        return shield(super.thenRunAsync(action, executor));
    }

    @Override
    public <U> CompletableFuture<U> thenCompose(Function<? super T, ? extends CompletionStage<U>> function) {
        return shield(super.thenCompose(function));
    }

    @Override
    public <U> CompletableFuture<U> thenComposeAsync(Function<? super T, ? extends CompletionStage<U>> function) {
        return shield(super.thenComposeAsync(function));
    }

    @Override
    public <U> CompletableFuture<U> thenComposeAsync(Function<? super T, ? extends CompletionStage<U>> function,
            Executor executor) {
        return shield(super.thenComposeAsync(function, executor));
    }

    @Override
    public <U> CompletableFuture<U> handle(BiFunction<? super T, Throwable, ? extends U> function) {
        return shield(super.handle(function));
    }

    @Override
    public <U> CompletableFuture<U> handleAsync(BiFunction<? super T, Throwable, ? extends U> function) {
        return shield(super.handleAsync(function));
    }

    @Override
    public <U> CompletableFuture<U> handleAsync(BiFunction<? super T, Throwable, ? extends U> function,
            Executor executor) {
        return shield(super.handleAsync(function, executor));
    }

    @Override
    public CompletableFuture<T> whenComplete(BiConsumer<? super T, ? super Throwable> action) {
        return shield(super.whenComplete(action));
    }

    @Override
    public CompletableFuture<T> whenCompleteAsync(BiConsumer<? super T, ? super Throwable> action) {
        return shield(super.whenCompleteAsync(action));
    }

    @Override
    public CompletableFuture<T> whenCompleteAsync(BiConsumer<? super T, ? super Throwable> action, Executor executor) {
        return shield(super.whenCompleteAsync(action, executor));
    }

    /**
     * Returns a copy of the stage, so that the caller cannot complete the original. The JDK skips the function of a
     * stage that is already complete, which would leave the lock unreleased.
     */
    private <U> CompletableFuture<U> shield(CompletableFuture<U> stage) {
        Pending<U> copy = new Pending<>(stop, releaseGrant, true);
        ((Pending<U>) stage).relayTo(copy);
        return copy;
    }

    private T afterInterrupt(InterruptedException interrupt) throws InterruptedException, ExecutionException {
        if (giveUp()) {
            throw interrupt;
        }
        Thread.currentThread().interrupt();
        return super.get(); // a completed future ignores the interrupt
    }

    /** Stops the wait if nobody else would receive the lock. Returns false if this future completed first. */
    private boolean giveUp() {
        if (isDependent || getNumberOfDependents() > 0) {
            return true;
        }
        return completeExceptionally(new CancellationException("the wait for the lock stopped because get() timed out"
                + " or was interrupted. Request the lock again, or poll with isDone()."));
    }

    private void relayTo(Pending<T> copy) {
        super.handle(copy::settle);
    }

    private boolean settle(T value, Throwable failure) {
        return failure == null ? super.complete(value) : super.completeExceptionally(failure);
    }

    private void cancelOnlyThis() {
        super.cancel(false);
    }

    private boolean thenStop(boolean result) {
        stop.run();
        return result;
    }
}
