package leasehold;

import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import leasehold.answers.DecisionDetails;
import leasehold.internal.Fields;
import leasehold.internal.Json;
import leasehold.internal.Threads;

/**
 * A rate limit that is shared by all callers of a key. Instances are immutable and thread-safe.
 *
 * <pre>{@code
 * RateLimiter api = client.rateLimiter("api", "100/s");
 * if (!api.tryAcquire(1, Duration.ofSeconds(10))) {
 *     throw new IllegalStateException("no permit within 10 seconds");
 * }
 * }</pre>
 *
 * <p>Being denied is not an exception. A call throws {@link UnavailableException} if the store does not respond (but
 * see {@link #failOpen}), and {@link LeaseholdException} with the problem {@code invalid} for a malformed rate.
 */
public final class RateLimiter {
    private final Connection connection;
    private final Fields request;

    /**
     * The result of a request for permits.
     *
     * @param allowed whether the caller got the permits
     * @param remaining how many permits are available now
     * @param retryAfter the time until enough permits may be available, or zero if the caller got them
     */
    public record Decision(boolean allowed, long remaining, Duration retryAfter) {
    }

    RateLimiter(Connection connection, Fields request) {
        this.connection = connection;
        this.request = request;
    }

    /** Returns a limiter that is a token bucket of this size. By default, no period admits more than the rate. */
    public RateLimiter burst(int permits) {
        return new RateLimiter(connection, request.with("burst", permits));
    }

    /** Returns a limiter that enforces the rate locally while the store is unreachable, instead of throwing. */
    public RateLimiter failOpen() {
        return new RateLimiter(connection, request.with("away", "open"));
    }

    /** Takes permits, waiting as long as necessary. Callers on the same client are served in order. */
    public void acquire(int permits) throws InterruptedException {
        tryAcquire(permits, Fields.FOREVER);
    }

    /** Takes all the permits or none, waiting up to the given time, and returns whether it got them. */
    public boolean tryAcquire(int permits, Duration wait) throws InterruptedException {
        Threads.checkInterrupt();
        return take(permits, Fields.bounded("wait", wait), Call::get).allowed();
    }

    /**
     * Takes permits asynchronously, like {@link #tryAcquire(int, Duration)}. Cancelling the future stops the wait, but
     * does not return any permits.
     */
    public CompletableFuture<Boolean> tryAcquireAsync(int permits, Duration wait) {
        return connection.callAsync(request(permits, Fields.bounded("wait", wait)),
                response -> read(response).allowed());
    }

    /** Takes one permit if it is available now, and returns whether it did. */
    public boolean tryAcquire() {
        return decide(1).allowed();
    }

    /** Takes permits if they are available now, and otherwise reports when to retry. */
    public Decision decide(int permits) {
        DecisionDetails decision = decideDetails(permits);
        return new Decision(decision.allowed(), decision.remaining(), decision.retryAfter());
    }

    /** Takes permits like {@link #decide}, and returns all response fields. */
    public DecisionDetails decideDetails(int permits) {
        return take(permits, Duration.ZERO, Call::join);
    }

    private <E extends Exception> DecisionDetails take(int permits, Duration wait, Connection.Waiter<E> waiter)
            throws E {
        return read(waiter.await(connection.session().send(request(permits, wait))));
    }

    private Fields request(int permits, Duration wait) {
        return request.with("permits", permits).withWait(wait);
    }

    private static DecisionDetails read(Object json) {
        return DecisionDetails.of(Json.object(json));
    }
}
