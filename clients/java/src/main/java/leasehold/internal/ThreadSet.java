package leasehold.internal;

import java.time.Duration;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.SynchronousQueue;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;

/** Threads that the client joins on close, because containers such as Tomcat report leaked threads. */
public final class ThreadSet {
    private final Set<Thread> threads = ConcurrentHashMap.newKeySet();
    private final ExecutorService pool = new ThreadPoolExecutor(0, Integer.MAX_VALUE, 10, TimeUnit.SECONDS,
            new SynchronousQueue<>(), work -> create("async", work), (work, closed) -> create("async", work).start());

    public Thread create(String name, Runnable work) {
        threads.removeIf(thread -> thread.getState() == Thread.State.TERMINATED);
        Thread thread = Threads.create(name, work);
        threads.add(thread);
        return thread;
    }

    /** Runs user code. It may block, so tasks never queue behind each other. */
    public void execute(Runnable work) {
        pool.execute(work);
    }

    /** Waits for all threads except the caller's. The timeout is needed because user code may block. */
    public void join(Duration limit) {
        pool.shutdown();
        Threads.uninterruptibly(limit, nanos -> {
            long end = System.nanoTime() + nanos;
            // A thread may start another before it exits.
            for (Thread next = anyOther(); next != null && end - System.nanoTime() > 0; next = anyOther()) {
                TimeUnit.NANOSECONDS.timedJoin(next, end - System.nanoTime());
            }
            return true;
        });
    }

    private Thread anyOther() {
        return threads.stream().filter(thread -> thread.isAlive() && thread != Thread.currentThread()).findAny()
                .orElse(null);
    }
}
