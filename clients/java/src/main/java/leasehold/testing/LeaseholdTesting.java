package leasehold.testing;

import java.time.Duration;
import java.util.List;
import leasehold.Hold;
import leasehold.Leasehold;
import leasehold.LockOptions;
import leasehold.Schedule;
import leasehold.internal.Bridge;
import leasehold.internal.Fields;

/**
 * Helpers for unit tests on the {@code memory:} store. With a client of any other store, each throws a
 * {@link leasehold.LeaseholdException} with the problem {@code invalid} before it has any effect.
 *
 * <pre>{@code
 * try (var provided = LeaseholdTesting.provideHold(client, "orders/7")) {
 *     assertEquals(provided.hold().fence(), new Orders().ship(7));
 * }
 * }</pre>
 */
public final class LeaseholdTesting {
    /** A simulated outage. */
    public interface Outage extends AutoCloseable {
        /** Ends the outage, unless it has already ended. */
        @Override
        void close();
    }

    /** A hold that is current on the thread that acquired it, until this is closed. */
    public static final class ProvidedHold implements AutoCloseable {
        private final List<Hold> holds;
        private final Runnable withdraw;

        private ProvidedHold(Leasehold client, List<Hold> holds) {
            this.holds = holds;
            holds.forEach(client::bindToThread);
            withdraw = Bridge.provide(holds);
        }

        /** Returns the hold, or the first key's hold if there are several. */
        public Hold hold() {
            return holds.get(0);
        }

        /** Releases the hold. Unlike {@link Hold#close}, it does not throw if the lock was lost. */
        @Override
        public void close() {
            withdraw.run();
            holds.forEach(Hold::release);
        }
    }

    private LeaseholdTesting() {
    }

    /**
     * Empties the client's store, so that the next test of a shared client starts fresh. This removes all holds,
     * freezes, jobs, pauses, idempotency keys, rate limit counts and history, and ends any simulated outage. Holders
     * have lost their locks by the time it returns.
     */
    public static void reset(Leasehold client) {
        requireMemory(client);
        Bridge.get().call(client, Fields.op("reset"));
        Bridge.get().discardLostLocks(client);
    }

    /**
     * Makes the client's store unreachable until the result is closed. All holds are lost at once, as if the outage had
     * outlasted their TTL. Calls throw {@link leasehold.UnavailableException}, except that a waiting call keeps
     * retrying until its wait or the outage ends.
     */
    public static Outage simulateOutage(Leasehold client) {
        requireMemory(client);
        Object outage = Bridge.get().call(client, Fields.op("simulate_outage"));
        return () -> Bridge.get().call(client, Fields.op("end_outage").with("outage", outage));
    }

    /**
     * Acquires the keys without waiting. On this thread, {@code CurrentHold} and
     * {@code LeaseholdLockProvider.currentHold()} then return the hold, without Spring or ShedLock.
     */
    public static ProvidedHold provideHold(Leasehold client, String... keys) throws InterruptedException {
        requireMemory(client);
        LockOptions options = LockOptions.defaults().waitAtMost(Duration.ZERO).untilCommit(false);
        return new ProvidedHold(client, client.acquireAll(List.of(keys), options).all());
    }

    /**
     * Starts a run of a job, and makes it current like {@link #provideHold}, also for {@code CurrentHold.run()}. It
     * records no result, so the job stays due. Throws if the job would be skipped.
     */
    public static ProvidedHold provideTurn(Leasehold client, String key, Schedule schedule)
            throws InterruptedException {
        requireMemory(client);
        Hold run = client.begin(key, schedule, LockOptions.defaults()).orElseThrow(() -> Bridge.get().exception(
                "invalid", "the job \"" + key + "\" is not due, or is already running. Reset the store first"));
        return new ProvidedHold(client, List.of(run));
    }

    private static void requireMemory(Leasehold client) {
        if (!Bridge.get().storeName(client).startsWith("memory:")) {
            throw Bridge.get().exception("invalid",
                    "test helpers only work on the memory store. Open the client with \"memory:\"");
        }
    }
}
