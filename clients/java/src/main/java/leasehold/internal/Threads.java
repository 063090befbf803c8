package leasehold.internal;

import java.time.Duration;

/** Threads and waits. No thread of the client keeps the JVM running. */
public final class Threads {
    /** A wait for at most so many nanoseconds. It returns whether the event has happened. */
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

    /** A thread that is interrupted already sends no request. */
    public static void checkInterrupt() throws InterruptedException {
        if (Thread.interrupted()) {
            throw new InterruptedException();
        }
    }

    /** Waits through interrupts, and keeps the interrupt status. */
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
