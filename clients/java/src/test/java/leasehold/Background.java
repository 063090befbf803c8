package leasehold;

import static org.junit.jupiter.api.Assertions.assertDoesNotThrow;

import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import leasehold.internal.Threads;

/** A call on a thread of its own. From Java 21 on, this is a virtual thread. */
final class Background<T> implements AutoCloseable {
    private final FutureTask<T> task;
    private final Thread thread;

    Background(Callable<T> call) {
        task = new FutureTask<>(call);
        thread = start(task);
    }

    private static Thread start(Runnable work) {
        if (Runtime.version().feature() >= 21) {
            return (Thread) assertDoesNotThrow(
                    () -> Thread.class.getMethod("startVirtualThread", Runnable.class).invoke(null, work));
        }
        Thread thread = Threads.create("test-call", work);
        thread.start();
        return thread;
    }

    boolean hasEnded() {
        return task.isDone();
    }

    T end() throws Exception {
        return end(Site.PATIENCE_MS);
    }

    /** Returns the result of the call, or throws its exception. */
    T end(long millis) throws Exception {
        try {
            return task.get(millis, TimeUnit.MILLISECONDS);
        } catch (TimeoutException e) {
            throw new AssertionError("the call goes on after " + millis + " ms", e);
        } catch (ExecutionException e) {
            if (e.getCause() instanceof Exception cause) {
                throw cause;
            }
            throw new AssertionError(e.getCause());
        }
    }

    void interrupt() {
        thread.interrupt();
    }

    @Override
    public void close() {
        interrupt();
    }
}
