package leasehold.internal;

import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * Completes the futures that signal lost locks. Their listeners are user code and may block. One thread completes all
 * futures as long as it keeps up, and the number of threads doubles whenever a future has waited too long.
 */
public final class Signals {
    private static final long MAX_QUEUE_DELAY = TimeUnit.MILLISECONDS.toNanos(20);

    private final Queue<Signal> queue = new ConcurrentLinkedQueue<>();
    private final AtomicInteger threads = new AtomicInteger();
    private final ThreadSet all;
    private long lastStart = System.nanoTime() - MAX_QUEUE_DELAY;

    private record Signal(CompletableFuture<Void> future, long since) {
    }

    public Signals(ThreadSet all) {
        this.all = all;
    }

    public void add(CompletableFuture<Void> future) {
        queue.add(new Signal(future, System.nanoTime()));
    }

    /** Starts threads as needed, and returns whether any futures are queued. Only one thread may call this. */
    public boolean dispatch() {
        Signal first = queue.peek();
        if (first == null) {
            return false;
        }
        long now = System.nanoTime();
        int busy = threads.get();
        if (busy == 0 || now - lastStart >= MAX_QUEUE_DELAY) {
            lastStart = now;
            int more = now - first.since() < MAX_QUEUE_DELAY ? 1 : Math.max(1, Math.min(busy, queue.size()));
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
