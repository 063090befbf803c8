package leasehold;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import leasehold.answers.Rebalance;
import leasehold.internal.Fields;
import leasehold.internal.Json;
import leasehold.internal.Threads;

/**
 * A worker in a group that shares a set of partitions. Until it is closed, it runs the work for each partition that it
 * owns on a separate thread. These threads do not keep the JVM alive, so call {@link #await}.
 *
 * <pre>{@code
 * try (Partitions worker = client.partitions("orders", 4, LockOptions.defaults(), partition -> {
 *     while (!partition.isRevoked()) { // until it is handed over or lost
 *         consume(partition.name(), partition.hold().fence());
 *     }
 * })) {
 *     worker.await();
 * }
 * }</pre>
 */
public final class Partitions implements AutoCloseable {
    private static final Duration RETRY_DELAY = Duration.ofMillis(500);

    private final Connection connection;
    private final String group;
    private final Fields rebalanceRequest;
    private final LockOptions membershipOptions;
    private final LockOptions partitionOptions;
    private final Work work;
    private final Thread loop;
    private final Map<Thread, Partition> running = new ConcurrentHashMap<>();
    /** Wakes the loop when the membership is lost, so that closing the client need not wait for the next round. */
    private final Semaphore wake = new Semaphore(0);
    private volatile Throwable failure;
    // Accessed only by the loop thread.
    private String state = "";
    private Hold membershipHold;

    /** The work for one partition. */
    @FunctionalInterface
    public interface Work {
        /** Processes a partition until it is revoked. The partition is released when this returns or throws. */
        void run(Partition partition) throws Exception;
    }

    /** A partition that this worker owns. */
    public static final class Partition {
        private final String name;
        private final Hold hold;
        private final Executor listeners;
        private final CompletableFuture<Void> revocation = new CompletableFuture<>();

        private Partition(String name, Hold hold, Executor listeners) {
            this.name = name;
            this.hold = hold;
            this.listeners = listeners;
            hold.lost().thenRun(this::revoke);
        }

        /** Returns the partition's name, without the group prefix. */
        public String name() {
            return name;
        }

        /** Returns the partition's hold, which has this owner's fencing token. */
        public Hold hold() {
            return hold;
        }

        /**
         * Returns whether the work must stop. If the lock {@linkplain Hold#isHeld is still held}, this is a handover,
         * and the work may finish first. Otherwise the partition is lost, and the work must stop immediately.
         */
        public boolean isRevoked() {
            return revocation.isDone() || !hold.isHeld();
        }

        /** Returns a new future that completes when the work must stop. To poll, use {@link #isRevoked}. */
        public CompletableFuture<Void> revoked() {
            return isRevoked() ? CompletableFuture.completedFuture(null)
                    : revocation.thenRunAsync(() -> { }, listeners);
        }

        private void revoke() {
            revocation.complete(null);
        }
    }

    private Partitions(Connection connection, String group, Fields names, LockOptions options, Work work) {
        if (!options.isExclusive()) {
            throw new IllegalArgumentException("partitions of \"" + group + "\" are exclusive. Remove the options"
                    + " `shared` and `slots`");
        }
        String member = UUID.randomUUID().toString();
        this.connection = connection;
        this.group = group;
        this.work = Objects.requireNonNull(work, "work");
        rebalanceRequest = Fields.op("rebalance", group).with(names).with("member", member);
        membershipOptions = options.only("ttl_ms", "owner").shared().waitAtMost(Duration.ZERO);
        partitionOptions = options.waitAtMost(Duration.ZERO);
        loop = connection.threads().create("partitions", this::runWorker);
    }

    static Partitions join(Connection connection, String group, Fields names, LockOptions options, Work work)
            throws InterruptedException {
        Threads.checkInterrupt();
        Partitions worker = new Partitions(connection, group, names, options, work);
        try {
            // This request is read-only. It reports invalid names or an unsupported store to the caller right away.
            connection.session().send(worker.rebalanceRequest).get();
        } catch (UnavailableException e) {
            worker.logRetry(e);
        }
        worker.loop.start();
        return worker;
    }

    /**
     * Waits until the worker has left the group and all its work has returned.
     *
     * @throws LeaseholdException if the worker left because of an error that a retry would not fix, such as a rejected
     *     login or a closed client
     */
    public void await() throws InterruptedException {
        loop.join();
        if (failure != null) {
            String problem = failure instanceof LeaseholdException known ? known.problem() : "program";
            LeaseholdException left = new LeaseholdException(problem, failureMessage());
            left.initCause(failure);
            throw left;
        }
    }

    /**
     * Leaves the group, revokes all partitions, and waits without a timeout for their work to return. If it is called
     * from the work itself, it does not wait.
     */
    @Override
    public void close() {
        loop.interrupt();
        if (!running.containsKey(Thread.currentThread())) {
            joinUninterruptibly(loop);
        }
    }

    private void runWorker() {
        try {
            rebalanceLoop();
        } catch (InterruptedException closed) {
            return;
        } catch (RuntimeException | Error e) {
            failure = e;
            if (!(e instanceof LeaseholdException known && known.problem().equals("closed"))) {
                connection.log().write("error", failureMessage());
            }
        } finally {
            running.values().forEach(Partition::revoke);
            if (membershipHold != null) {
                release(membershipHold);
            }
            running.keySet().forEach(Partitions::joinUninterruptibly);
        }
    }

    private void rebalanceLoop() throws InterruptedException {
        boolean isFailing = false;
        while (true) {
            Duration delay = RETRY_DELAY;
            try {
                delay = rebalance();
                isFailing = false;
            } catch (UnavailableException | LostException e) {
                if (!isFailing) {
                    logRetry(e);
                }
                isFailing = true;
            }
            wake.tryAcquire(delay.toNanos(), TimeUnit.NANOSECONDS);
        }
    }

    /** Requests a plan from the child and carries it out. Returns the delay before the next round. */
    private Duration rebalance() throws InterruptedException {
        running.keySet().removeIf(thread -> !thread.isAlive());
        List<String> owned = new ArrayList<>();
        List<String> stopping = new ArrayList<>();
        running.values().forEach(partition -> (partition.isRevoked() ? stopping : owned).add(partition.name));
        Fields request = rebalanceRequest.with("state", state).with("owned", owned).with("stopping", stopping)
                .with("joined", membershipHold != null && membershipHold.isHeld());
        Rebalance plan = Rebalance.of(Json.object(connection.session().send(request).get()));
        state = plan.state();
        List<String> toRelease = plan.release();
        running.values().stream().filter(it -> it.isRevoked() || toRelease.contains(it.name))
                .forEach(Partition::revoke);
        plan.warnings().forEach(warning -> connection.log().write("warn", warning));
        List<String> free = plan.acquire();
        long wanted = plan.wanted();
        for (int i = 0; i < free.size() && wanted > 0; i++) {
            wanted -= tryAcquirePartition(free.get(i)) ? 1 : 0;
        }
        if (plan.join().isPresent()) {
            Hold earlier = membershipHold;
            membershipHold = tryAcquire(group, membershipOptions.note(plan.join().get()));
            if (membershipHold != null) {
                membershipHold.lost().thenRun(wake::release);
            }
            if (earlier != null) {
                release(earlier);
            }
        }
        return plan.again();
    }

    private Hold tryAcquire(String key, LockOptions options) throws InterruptedException {
        try {
            return connection.acquire(key, options, Call::get);
        } catch (NotAcquiredException e) {
            return null;
        }
    }

    private boolean tryAcquirePartition(String name) throws InterruptedException {
        Hold hold = tryAcquire(group + "/" + name, partitionOptions);
        if (hold == null) {
            return false;
        }
        try {
            Partition partition = new Partition(name, hold, connection.threads()::execute);
            Thread thread = connection.threads().create("partition", () -> serve(partition));
            running.put(thread, partition);
            thread.start();
            return true;
        } catch (OutOfMemoryError e) {
            release(hold);
            throw e;
        }
    }

    private void serve(Partition partition) {
        try {
            connection.scopes().runInScope(partition.hold, partitionOptions, hold -> {
                work.run(partition);
                return null;
            });
        } catch (Exception e) {
            connection.log().error("the work for partition \"" + partition.hold.key() + "\" has failed. It will restart"
                    + " on this worker or another one", e);
        } finally {
            partition.revoke();
            release(partition.hold);
        }
    }

    private void release(Hold hold) {
        try {
            hold.release();
        } catch (LeaseholdException e) {
            connection.log().error("could not release \"" + hold.key() + "\". It may stay locked until its TTL"
                    + " expires", e);
        }
    }

    private void logRetry(LeaseholdException error) {
        connection.log().write("warn", "could not rebalance the partitions of \"" + group + "\", retrying: "
                + error.getMessage());
    }

    private String failureMessage() {
        return "the worker left group \"" + group + "\": " + failure.getMessage();
    }

    private static void joinUninterruptibly(Thread thread) {
        Threads.uninterruptibly(Fields.FOREVER, nanos -> {
            thread.join();
            return true;
        });
    }
}
