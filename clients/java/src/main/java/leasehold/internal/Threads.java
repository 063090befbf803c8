package leasehold.internal;

import java.time.Duration;

/** Helpers for threads and waits. All of the client's threads are daemons, so they never keep the JVM alive. */
public final class Threads {
    /** A wait with a timeout in nanoseconds, which returns whether the event happened. */
    public interface Wait {
        boolean await(long nanos) throws InterruptedException;
    }

    private Threads() {
    }

    public static Thread create(String name, Runnable work) {
        Thread thread = new Thread(null, work, "leasehold-" + name, 0, false);
        thread.setDaemon(true);
        return thread;
    }

    /** Throws if the thread is already interrupted, so that it sends no request. */
    public static void checkInterrupt() throws InterruptedException {
        if (Thread.interrupted()) {
            throw new InterruptedException();
        }
    }

    /** Waits uninterruptibly, and then restores the interrupt status. */
    public static boolean uninterruptibly(Duration limit, Wait wait) {
        long end = System.nanoTime() + limit.toNanos();
        boolean wasInterrupted = false;
        try {
            while (true) {
                try {
                    return wait.await(end - System.nanoTime());
                } catch (InterruptedException e) {
                    wasInterrupted = true;
                }
            }
        } finally {
            if (wasInterrupted) {
                Thread.currentThread().interrupt();
            }
        }
    }
}
