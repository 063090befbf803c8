package leasehold;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Consumer;
import java.util.function.Function;
import leasehold.concurrent.Pending;
import leasehold.internal.Fields;
import leasehold.internal.Json;
import leasehold.internal.Lease;
import leasehold.internal.Log;
import leasehold.internal.Problem;
import leasehold.internal.Telemetry;
import leasehold.internal.ThreadSet;
import leasehold.internal.Threads;

/**
 * Routes a client's requests to its child process. If the child has exited or stopped responding, the next request
 * starts a new one.
 */
final class Connection {
    /** Attempts per acquisition. A grant can expire before it arrives, for example during a pause, and is retried. */
    private static final int TRIES = 3;
    /** Limits the number of children on a machine that stalls repeatedly. */
    private static final int MOST_CHILDREN = 4;
    private static final Duration TIME_TO_STOP = Duration.ofSeconds(3);
    private static final Duration LOOK_AT_HOLDS = Duration.ofMillis(50);
    /** How long {@link #close} waits for blocked listeners, and then again for a blocked logger. */
    private static final Duration TIME_TO_JOIN = Duration.ofSeconds(2);
    private static final Duration TIME_TO_SCRAPE = Duration.ofSeconds(5);

    private final Session.Settings settings;
    private final Log log;
    private final Telemetry telemetry;
    private final ThreadSet threads = new ThreadSet();
    /** The current child, and any stalled children that keep their holds. */
    private final List<Session> sessions = new CopyOnWriteArrayList<>();
    private final List<Consumer<Hold>> releaseListeners = new CopyOnWriteArrayList<>();
    private final Scopes scopes = new Scopes();
    private final ReentrantLock starting = new ReentrantLock();
    private volatile Session session;
    private volatile boolean isClosed;

    /** How a thread waits: {@link Call#get} or {@link Call#join}. */
    interface Waiter<E extends Exception> {
        Object await(Call call) throws E;
    }

    /** A constructor for {@link Hold} or one of its subclasses. */
    interface Kind<H> {
        H of(Session session, Lease lease);
    }

    Connection(Session.Settings settings, Log log) {
        this.settings = settings;
        this.log = log;
        telemetry = new Telemetry(this::scrape, this::tell, log, threads);
        start();
        try {
            session.awaitOpen();
        } catch (LeaseholdException e) {
            close();
            throw e;
        }
    }

    Scopes scopes() {
        return scopes;
    }

    ThreadSet threads() {
        return threads;
    }

    Log log() {
        return log;
    }

    Telemetry telemetry() {
        return telemetry;
    }

    private Object scrape(Fields request) {
        Call call = session().send(request);
        if (!Threads.uninterruptibly(TIME_TO_SCRAPE, call::await)) {
            call.cancel(new Problem("child-away", "timed out after " + TIME_TO_SCRAPE.toSeconds() + " s"));
        }
        return call.join();
    }

    private void tell(Fields request) {
        try {
            session().tell(request);
        } catch (LeaseholdException e) {
            // The client is closed or the child cannot start. The next call reports that.
        }
    }

    void onRelease(Consumer<Hold> listener) {
        releaseListeners.add(listener);
    }

    private void announceRelease(Hold hold) {
        for (Consumer<Hold> listener : releaseListeners) {
            try {
                listener.accept(hold);
            } catch (RuntimeException e) {
                log.error("an onRelease listener failed for " + hold, e);
            }
        }
    }

    Session session() {
        Session present = session;
        if (!isClosed && present.takesCalls() && !present.needsReplacement()) {
            return present;
        }
        starting.lock();
        try {
            if (isClosed) {
                throw LeaseholdException.of(Problem.CLOSED);
            }
            sessions.removeIf(Session::hasEnded);
            if (!session.takesCalls() || session.needsReplacement() && sessions.size() < MOST_CHILDREN) {
                session.retire();
                start();
            }
            return session;
        } finally {
            starting.unlock();
        }
    }

    private void start() {
        session = Session.start(settings, telemetry, threads, this::announceRelease);
        sessions.add(session);
    }

    Object ask(Fields request) {
        return session().send(request).join();
    }

    /**
     * Force-releases a key and marks this client's own holds on it as lost. Before it responds, the child reports
     * neither a detached hold nor one that belongs to a replaced child.
     */
    List<Party> breakLock(String key, String reason) {
        List<Lease> own = sessions.stream().flatMap(each -> each.leasesOf(key)).toList();
        List<Party> holders = Party.all(ask(Fields.op("break", key).with("reason", reason)));
        own.forEach(lease -> lease.lose("it was force-released with breakLock"));
        return holders;
    }

    <E extends Exception> Hold acquire(String key, LockOptions options, Waiter<E> waiter) throws E {
        return lock(Fields.op("acquire", key), List.of(key), options, Hold::new, waiter).get(0);
    }

    Hold acquireAny(List<String> keys, LockOptions options) throws InterruptedException {
        scopes.refuseNestedPool(keys, options.isExclusive());
        Fields request = Fields.op("acquire_any").with("keys", keys).with(options.fields());
        return claim(request, keys, options.waitOr(Fields.FOREVER), Hold::new, Call::get).get(0);
    }

    /** Acquires the locks for an {@code acquire}, {@code acquire_all} or {@code campaign} request. */
    <H, E extends Exception> List<H> lock(Fields request, List<String> keys, LockOptions options, Kind<H> kind,
            Waiter<E> waiter) throws E {
        scopes.refuseNested(keys, options.isExclusive());
        return claim(request.with(options.fields()), keys, options.waitOr(Fields.FOREVER), kind, waiter);
    }

    /** Returns a hold for each key. {@code wait} is null for an {@code adopt}. */
    <H, E extends Exception> List<H> claim(Fields request, List<String> keys, Duration wait, Kind<H> kind,
            Waiter<E> waiter) throws E {
        return claim(request, keys, wait, kind, waiter, null);
    }

    Optional<Run> begin(Fields request, String key, Duration wait, Consumer<Skip> onSkip) throws InterruptedException {
        List<Skip> skips = new ArrayList<>();
        List<Run> runs = claim(request, List.of(key), wait, Run::new, Call::get, json -> skips.add(skipOf(key, json)));
        skips.forEach(onSkip);
        return runs.stream().findAny();
    }

    /** If the response has no grant, passes it to {@code otherwise} and returns no holds. Plain locks never do this. */
    <H, E extends Exception> List<H> claim(Fields request, List<String> keys, Duration wait, Kind<H> kind,
            Waiter<E> waiter, Consumer<Map<String, Object>> otherwise) throws E {
        Telemetry.Wait span = wait == null ? null : telemetry.beginWait(keys);
        try {
            List<H> holds = tryToClaim(request, keys, wait, kind, waiter, otherwise);
            endWait(span, holds, null);
            return holds;
        } catch (Exception e) {
            endWait(span, null, e);
            throw e;
        }
    }

    private static void endWait(Telemetry.Wait span, List<?> holds, Throwable failure) {
        if (span == null) {
            return;
        }
        if (failure == null) {
            Long fence = holds.isEmpty() ? null : ((Hold) holds.get(0)).fence();
            span.end(fence == null ? "skipped" : "granted", fence, null);
            return;
        }
        Throwable cause = failure instanceof CompletionException ? failure.getCause() : failure;
        String problem = cause instanceof LeaseholdException known ? known.problem() : cause.getClass().getName();
        switch (cause instanceof InterruptedException ? "cancelled" : problem) {
            case "held", "in-progress", "superseded" -> span.end("refused", null, null);
            case "cancelled", "closed" -> span.end("given_up", null, null);
            default -> span.end("failed", null, problem);
        }
    }

    private <H, E extends Exception> List<H> tryToClaim(Fields request, List<String> keys, Duration wait, Kind<H> kind,
            Waiter<E> waiter, Consumer<Map<String, Object>> otherwise) throws E {
        long start = System.nanoTime();
        Duration left = wait;
        for (int tries = 1;; tries++) {
            Session asked = session();
            Fields timed = left == null ? request : request.withWait(left).with(scopes.within(asked));
            List<H> holds = holdsOf(asked, waiter.await(asked.claim(timed, keys)), kind, otherwise);
            if (holds != null) {
                return holds;
            }
            left = waitOfNextTry(keys, wait, start, tries);
        }
    }

    /** Acquires locks asynchronously. {@code result} converts the holds to the type that the caller gets. */
    <T> Pending<T> lockAsync(Fields request, List<String> keys, LockOptions options,
            Function<CompletableFuture<List<Hold>>, CompletableFuture<T>> result) {
        return lockAsync(request, keys, options, null, result);
    }

    /** Acquires locks asynchronously, for a request whose response may have no grant, as in {@link #claim}. */
    <T> Pending<T> lockAsync(Fields request, List<String> keys, LockOptions options,
            Consumer<Map<String, Object>> otherwise,
            Function<CompletableFuture<List<Hold>>, CompletableFuture<T>> result) {
        Duration wait = options.waitOr(Fields.FOREVER);
        CompletableFuture<Void> stop = new CompletableFuture<>();
        Telemetry.Wait span = telemetry.beginWait(keys);
        CompletableFuture<List<Hold>> sent = new AsyncClaim(request.with(options.fields()), keys, wait, stop, otherwise)
                .send(1, wait);
        CompletableFuture<List<Hold>> all = span == null ? sent
                : sent.whenComplete((holds, failure) -> endWait(span, holds, failure));
        return Pending.of(result.apply(all), () -> stop.complete(null),
                grant -> all.thenAccept(holds -> holds.forEach(Hold::releaseAsync)));
    }

    /** Sends a {@link #lockAsync} request, and retries it if the grant has expired on arrival. */
    private final class AsyncClaim {
        private final long start = System.nanoTime();
        private final Fields request;
        private final List<String> keys;
        private final Duration wait;
        private final CompletableFuture<?> stop;
        private final Consumer<Map<String, Object>> otherwise;

        AsyncClaim(Fields request, List<String> keys, Duration wait, CompletableFuture<?> stop,
                Consumer<Map<String, Object>> otherwise) {
            this.request = request;
            this.keys = keys;
            this.wait = wait;
            this.stop = stop;
            this.otherwise = otherwise;
        }

        CompletableFuture<List<Hold>> send(int tries, Duration left) {
            return inSession(asked -> {
                Call call = asked.claim(request.withWait(left), keys);
                stop.thenRun(() -> call.cancel(Problem.CANCELLED));
                return asked.later(call, done -> holdsOf(asked, done.join(), Hold::new, otherwise));
            }).thenCompose(holds -> holds != null ? CompletableFuture.completedFuture(holds)
                    : send(tries + 1, waitOfNextTry(keys, wait, start, tries)));
        }
    }

    /** Sends a request that does not acquire a lock. Completing the future early cancels the request. */
    <T> CompletableFuture<T> askAsync(Fields request, Function<Object, T> reader) {
        return inSession(asked -> {
            Call call = asked.send(request);
            CompletableFuture<T> future = asked.later(call, done -> reader.apply(done.join()));
            future.whenComplete((value, failure) -> call.cancel(Problem.CANCELLED));
            return future;
        });
    }

    private <T> CompletableFuture<T> inSession(Function<Session, CompletableFuture<T>> request) {
        try {
            return request.apply(session());
        } catch (LeaseholdException e) {
            return CompletableFuture.failedFuture(e);
        }
    }

    /** Converts a response to holds. If one of them is already lost, releases the whole grant and returns null. */
    private static <H> List<H> holdsOf(Session asked, Object answer, Kind<H> kind,
            Consumer<Map<String, Object>> otherwise) {
        if (!(answer instanceof Session.Grant grant)) {
            otherwise.accept(Json.object(answer));
            return List.of();
        }
        List<H> holds = new ArrayList<>();
        for (int i = 0; i < grant.leases().size() && grant.leases().get(i).left() > 0; i++) {
            holds.add(kind.of(asked, grant.leases().get(i)));
        }
        if (holds.size() == grant.leases().size()) {
            return List.copyOf(holds);
        }
        asked.discard(grant);
        return null;
    }

    /** Returns the wait that is left for a retry after an expired grant, or throws if there are no attempts left. */
    private static Duration waitOfNextTry(List<String> keys, Duration wait, long start, int tries) {
        if (tries == TRIES || wait == null) {
            throw new LostException("lost", "the lock on " + keys + " expired before the call could return it. Use a"
                    + " longer `ttl` or `maxHold`");
        }
        return wait.equals(Fields.FOREVER) ? wait
                : Duration.ofNanos(Math.max(0, wait.toNanos() - (System.nanoTime() - start)));
    }

    int openHolds() {
        return sessions.stream().mapToInt(Session::openHolds).sum();
    }

    boolean closeAfterRelease(Duration wait) {
        markClosed();
        sessions.forEach(each -> each.refuse(Problem.CLOSED));
        if (closeIfReleasedWithin(wait)) {
            return true;
        }
        Threads.create("closer", () -> closeIfReleasedWithin(Fields.FOREVER)).start();
        return false;
    }

    private boolean closeIfReleasedWithin(Duration wait) {
        boolean isReleased = Threads.uninterruptibly(wait, nanos -> {
            for (long start = System.nanoTime(); openHolds() > 0; Thread.sleep(LOOK_AT_HOLDS.toMillis())) {
                if (System.nanoTime() - start >= nanos) {
                    return false;
                }
            }
            return true;
        });
        if (isReleased) {
            close();
        }
        return isReleased;
    }

    private void markClosed() {
        starting.lock();
        try {
            isClosed = true;
            telemetry.close();
        } finally {
            starting.unlock();
        }
    }

    void close() {
        markClosed();
        sessions.forEach(each -> each.recall(Problem.CLOSED));
        long until = System.nanoTime() + TIME_TO_STOP.toNanos();
        sessions.forEach(each -> each.close(until));
        sessions.forEach(Session::awaitExit);
        threads.join(TIME_TO_JOIN);
        log.close(TIME_TO_JOIN);
    }

    /** Returns the skip reason from a {@code begin} response, or throws the error that the response names. */
    private static Skip skipOf(String key, Map<String, Object> answer) {
        // A 0.2.0 child sends only the outcome.
        String outcome = String.valueOf(answer.get("outcome"));
        String message = (String) answer.getOrDefault("message", "job \"" + key + "\" did not run: " + outcome);
        String usual = List.of("ran", "running", "too_soon", "paused").contains(outcome) ? "skip" : "error";
        if (answer.getOrDefault("action", usual).equals("skip")) {
            return new Skip((String) answer.getOrDefault("reason", outcome.equals("ran") ? "done" : outcome), message);
        }
        String error = List.of("failed", "missed").contains(outcome) ? "job-" + outcome : "program";
        throw LeaseholdException.of(new Problem((String) answer.getOrDefault("error", error), message));
    }
}
