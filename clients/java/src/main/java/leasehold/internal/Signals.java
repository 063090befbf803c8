package leasehold.internal;

import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * Completes the futures of losses. Their listeners are code of the user, and may block. So one thread completes all
 * futures while it is quick, and the number of threads doubles while a future has to wait.
 */
public final class Signals {
    private static final long PATIENCE = TimeUnit.MILLISECONDS.toNanos(20);

    private final Queue<Signal> queue = new ConcurrentLinkedQueue<>();
    private final AtomicInteger threads = new AtomicInteger();
    private final ThreadSet all;
    private long lastStart = System.nanoTime() - PATIENCE;

    private record Signal(CompletableFuture<Void> future, long since) {
    }

    public Signals(ThreadSet all) {
        this.all = all;
    }

    public void add(CompletableFuture<Void> future) {
        queue.add(new Signal(future, System.nanoTime()));
    }

    /** Starts the threads that are needed. Returns whether futures wait. Only one thread calls this. */
    public boolean dispatch() {
        Signal first = queue.peek();
        if (first == null) {
            return false;
        }
        long now = System.nanoTime();
        int busy = threads.get();
        if (busy == 0 || now - lastStart >= PATIENCE) {
            lastStart = now;
            int more = now - first.since() < PATIENCE ? 1 : Math.max(1, Math.min(busy, queue.size()));
            for (int i = 0; i < more; i++) {
                all.create("signal", this::drain).start();
                threads.incrementAndGet();
            }
        }
        return true;
    }

    private void drain() {
        try {
            for (Signal signal = queue.poll(); signal != null; signal = queue.poll()) {
                signal.future().complete(null);
            }
        } finally {
            threads.decrementAndGet();
        }
    }
}
