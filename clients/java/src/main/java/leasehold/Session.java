package leasehold;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BiConsumer;
import java.util.function.Function;
import java.util.function.LongSupplier;
import java.util.stream.Stream;
import leasehold.credentials.CredentialsProvider;
import leasehold.internal.Fields;
import leasehold.internal.Json;
import leasehold.internal.Lease;
import leasehold.internal.Log;
import leasehold.internal.Logins;
import leasehold.internal.Moment;
import leasehold.internal.Pipe;
import leasehold.internal.Problem;
import leasehold.internal.Program;
import leasehold.internal.Signals;
import leasehold.internal.Telemetry;
import leasehold.internal.ThreadSet;
import leasehold.internal.Threads;

/** One child process and its holds. Together with {@link Watchdog}, it implements the rules in docs/pipe.md. */
final class Session {
    private static final long PROTOCOL = 1;
    /** The timer sleeps on the monotonic clock, so this bounds how late it notices a resume from suspend. */
    private static final long MAX_TIMER_INTERVAL = TimeUnit.MILLISECONDS.toNanos(100);
    private static final long MIN_TIMER_INTERVAL = TimeUnit.MILLISECONDS.toNanos(5);
    private static final int MAX_HOLDS_PER_REQUEST = 10_000;
    private static final Duration STARTUP_TIMEOUT = Duration.ofSeconds(30);
    private static final Problem REPLACED = new Problem("child-away", "the child process was restarted. Retry the"
            + " call");

    private final Pipe pipe;
    private final Log log;
    private final Telemetry telemetry;
    /** Keys of lost holds, queued until {@link #reportLosses} knows which child should count them. */
    private final Queue<String> losses = new ConcurrentLinkedQueue<>();
    private final boolean storesFailureMessages;
    private final LongSupplier wallClock;
    private final Map<Long, Lease> leases = new ConcurrentHashMap<>();
    private final Set<Call> calls = ConcurrentHashMap.newKeySet();
    private final ThreadSet threads;
    private final Signals signals;
    private final Thread timer;
    private final Watchdog watchdog;
    private final CountDownLatch opening = new CountDownLatch(1);
    /** The store's name, or null until the child has opened it. */
    private volatile String store;
    /** The error for new requests, or null while they are accepted. */
    private volatile Problem rejection;
    /** False until the first call. Before that, only {@link #awaitOpen} waits, and it has its own timeout. */
    private volatile boolean hasSentCall;
    private volatile boolean isRetired;
    private volatile boolean hasReportedShutdown;
    private volatile boolean areAllLost;
    // Accessed only by the timer thread.
    private boolean hasHolds;
    private boolean hasLostHolds;
    private long busyAt = System.nanoTime();

    /** The response to a successful lock request. */
    record Grant(List<Lease> leases) {
    }

    /** The settings shared by all of a client's children. {@code credentials} may be null. */
    record Settings(Program program, Fields open, Duration responseTimeout, LongSupplier wallClock,
            CredentialsProvider credentials, boolean storesFailureMessages) {
    }

    private Session(Settings settings, Telemetry telemetry, ThreadSet threads) {
        pipe = new Pipe(settings.program(), LeaseholdException::of);
        this.telemetry = telemetry;
        log = telemetry.log();
        storesFailureMessages = settings.storesFailureMessages();
        wallClock = settings.wallClock();
        this.threads = threads;
        signals = new Signals(threads);
        timer = threads.create("timer", this::runTimer);
        watchdog = new Watchdog(pipe, calls, settings.responseTimeout());
    }

    /**
     * Starts a child without waiting for it. The store URL is sent through the pipe, because any user can read a
     * process's arguments.
     */
    static Session start(Settings settings, Telemetry telemetry, ThreadSet threads) {
        Session session = new Session(settings, telemetry, threads);
        session.pipe.send(Fields.op("open").with("protocol", PROTOCOL).with(settings.open()), session::open);
        session.pipe.withholdRequests();
        if (settings.credentials() != null) {
            Logins.serve(session.pipe, settings.credentials());
        }
        if (telemetry.isCounting()) {
            session.sendAndForget(Fields.op("metrics"));
        }
        session.timer.start();
        session.pipe.start(threads, session::handleNotification, session::handleExit);
        return session;
    }

    /** Waits for the child's response to {@code open}. */
    void awaitOpen() {
        if (!Threads.uninterruptibly(STARTUP_TIMEOUT, nanos -> opening.await(nanos, TimeUnit.NANOSECONDS))) {
            open(new Problem("child-away", pipe + " timed out at startup, with no answer in "
                    + STARTUP_TIMEOUT.toSeconds() + " s"));
        }
        if (store == null) {
            throw LeaseholdException.of(rejection);
        }
    }

    String storeName() {
        awaitOpen();
        return store;
    }

    private void open(Object response) {
        Problem problem = response instanceof Problem reason ? reason : incompatibility(response);
        if (problem == null) {
            store = String.valueOf(Json.object(response).get("store"));
            pipe.sendWithheldRequests();
        } else if (rejection == null) {
            rejection = problem;
            pipe.abort(problem);
        }
        opening.countDown();
    }

    /** Returns why the child that sent this response to {@code open} cannot be used, or null if it can. */
    private Problem incompatibility(Object response) {
        if (!(response instanceof Map<?, ?> opened && Long.valueOf(PROTOCOL).equals(opened.get("protocol")))) {
            return pipe.unusable("does not support protocol " + PROTOCOL);
        }
        String version = Objects.toString(opened.get("version"), "unknown");
        return Program.isSupported(version) ? null : pipe.unusable("is too old (version " + version
                + ", but this client needs " + Program.MIN_VERSION + " or later)");
    }

    boolean storesFailureMessages() {
        return storesFailureMessages;
    }

    boolean hasEnded() {
        return pipe.hasEnded();
    }

    boolean acceptsCalls() {
        return !isRetired && !pipe.hasEnded();
    }

    /**
     * Whether the child has stalled and should be replaced. A child that is still starting is merely slow, and one with
     * a {@code memory:} store cannot be replaced, because its replacement would have a separate store.
     */
    boolean needsReplacement() {
        return watchdog.isStalled() && store != null && !store.startsWith("memory:");
    }

    /** Stops routing new calls to this child. It is shut down after its last hold. */
    void retire() {
        if (acceptsCalls()) {
            log.write("warn", pipe + " is not responding. New calls will use a new child process");
        }
        isRetired = true;
    }

    Stream<Lease> leasesOf(String key) {
        return leases.values().stream().filter(lease -> lease.key().equals(key));
    }

    void sendAndForget(Fields request) {
        pipe.tell(request);
    }

    Call send(Fields request) {
        return send(request, Call::settle);
    }

    private Call send(Fields request, BiConsumer<Call, Object> onResponse) {
        Call call = Call.of(pipe, calls, request);
        hasSentCall = true;
        if (rejection != null) {
            call.settle(rejection);
        } else {
            call.markSent(pipe.send(request, response -> onResponse.accept(call, response)));
        }
        return call;
    }

    /** Sends a request whose response may be a {@link Grant}. */
    Call requestGrant(Fields request, List<String> keys) {
        Moment requestedAt = now();
        return send(request, (call, response) -> {
            if (response instanceof Map<?, ?> grant && grant.get("holds") != null) {
                accept(call, requestedAt.plusMillis((Long) grant.get("waited_ms")), Json.objects(grant.get("holds")),
                        keys, request.get("op").equals("begin"));
            } else {
                call.settle(response);
            }
        });
    }

    Call release(Lease lease) {
        Fields request = Fields.op("release");
        return finish(lease, lease.isOverdue() ? request.with("overdue", true) : request);
    }

    /** Sends {@code release}, {@code end} or {@code finish} for a finished lease, even if the client is closed. */
    Call finish(Lease lease, Fields request) {
        Call call = Call.of(pipe, calls, request);
        pipe.send(request.with("hold", lease.number()), response -> {
            forget(lease);
            call.settle(response);
        });
        // Fail now if the child is stalled, so that a series of releases does not wait once per key.
        if (watchdog.isStalled() && call.isPastDeadline(System.nanoTime())) {
            call.settle(watchdog.problem());
        }
        return call;
    }

    /** Applies {@code reader} once the call is settled. The future completes on a thread that may run user code. */
    <T> CompletableFuture<T> toFuture(Call call, Function<Call, T> reader) {
        CompletableFuture<T> future = new CompletableFuture<>();
        call.whenSettled(() -> threads.execute(() -> {
            try {
                future.complete(reader.apply(call));
            } catch (RuntimeException e) {
                future.completeExceptionally(e);
            }
        }));
        return future;
    }

    void forget(Lease lease) {
        leases.remove(lease.number());
        lease.markReleased();
    }

    void discard(Grant grant) {
        for (Lease lease : grant.leases()) {
            lease.end();
            release(lease);
        }
    }

    /** Fails all current waits and later requests, and signals to every holder that its lock is lost. */
    void revokeAll(Problem reason) {
        rejectCalls(reason);
        leases.values().forEach(Lease::recall);
    }

    /** Fails all current waits and later requests. Existing holds are kept, and a grant in flight is released. */
    void rejectCalls(Problem reason) {
        rejection = reason;
        calls.stream().filter(call -> !call.survivesClose()).forEach(call -> call.cancel(reason));
    }

    int openHolds() {
        return (int) leases.values().stream().filter(lease -> !lease.hasEnded() && lease.whyLost() == null).count();
    }

    /** Waits for the work under recalled holds to stop. */
    void awaitReleases(long untilNanos) {
        for (Lease lease : leases.values()) {
            long left = pipe.hasEnded() ? 0 : untilNanos - System.nanoTime();
            Threads.uninterruptibly(Duration.ofNanos(left), lease::awaitRelease);
        }
    }

    Stream<Lease> leasesInUse() {
        return pipe.hasEnded() ? Stream.empty() : leases.values().stream().filter(Lease::isInUse);
    }

    /** Releases the holds that no running block relies on. */
    void releaseUnused() {
        leases.values().stream().filter(lease -> !lease.isInUse() && !lease.hasEnded()).forEach(this::release);
    }

    /** Tells the child to release all remaining holds and exit. */
    void close() {
        // The child releases other holds in bulk, but it would record an unreleased run as "died".
        leases.values().stream().filter(Lease::isRun).forEach(this::release);
        pipe.close();
    }

    /** Waits for the child to exit. No timeout is needed, because the watchdog kills an unresponsive child. */
    void awaitExit() {
        pipe.exitCode(Fields.FOREVER);
    }

    private Moment now() {
        return new Moment(System.nanoTime(), wallClock.getAsLong());
    }

    /** Registers a grant's leases. It runs on the reader thread, before the next line can report one as lost. */
    private void accept(Call call, Moment reported, List<Map<String, Object>> holds, List<String> keys, boolean isRun) {
        Moment now = now();
        // Cap the reported time, because the clock of a child in a virtual machine can run ahead during a long wait.
        Moment granted = reported.noLaterThan(now);
        List<Lease> all = new ArrayList<>();
        List<Lease> late = new ArrayList<>();
        for (Map<String, Object> hold : holds) {
            String key = holds.size() == 1 && hold.get("key") instanceof String member ? member : keys.get(all.size());
            Lease.RunInfo run = !isRun ? null
                    : new Lease.RunInfo(((Long) hold.get("attempt")).intValue(), (String) hold.get("scheduled_at"));
            Lease lease = new Lease((Long) hold.get("hold"), key, (Long) hold.get("fence"), run, this::now,
                    this::signal, losses::add);
            long left = (Long) hold.get("left_ms");
            all.add(lease);
            leases.put(lease.number(), lease);
            if (now.until(granted.plusMillis(left / 2)) > 0) {
                extend(lease, granted, left);
            } else {
                late.add(lease);
            }
        }
        Grant grant = new Grant(all);
        Runnable deliver = () -> {
            if (rejection != null) {
                call.settle(rejection);
            }
            if (!call.settle(grant)) {
                discard(grant);
            }
        };
        if (late.isEmpty()) {
            deliver.run();
        } else {
            refreshDeadlines(late, deliver);
        }
    }

    private void refreshDeadlines(List<Lease> batch, Runnable then) {
        Moment requestedAt = now();
        pipe.send(Fields.op("remaining").with("holds", batch.stream().map(Lease::number).toList()), response -> {
            for (int i = 0; i < batch.size(); i++) {
                if (response instanceof List<?> remainingMillis) {
                    extend(batch.get(i), requestedAt, (Long) remainingMillis.get(i));
                } else {
                    batch.get(i).lose(((Problem) response).detail());
                }
            }
            then.run();
        });
    }

    private void extend(Lease lease, Moment requestedAt, long leftMillis) {
        lease.extend(requestedAt, leftMillis);
        if (TimeUnit.MILLISECONDS.toNanos(leftMillis) < 6 * MAX_TIMER_INTERVAL) {
            LockSupport.unpark(timer);
        }
    }

    private void signal(CompletableFuture<Void> future) {
        signals.add(future);
        LockSupport.unpark(timer);
    }

    private void handleNotification(Map<String, Object> message) {
        Lease lease = message.get("lost") instanceof Long number ? leases.get(number) : null;
        if (lease != null) {
            lease.lose("it expired, was force-released or reached its `maxHold`");
        } else if (message.get("log") instanceof String text) {
            log.write(message.get("level"), text);
        } else if (message.get("problem") instanceof Map<?, ?> problem) {
            log.write("error", "`leasehold pipe` could not parse a request: " + problem.get("detail"));
        } else if (message.get("closed") instanceof Boolean isReleased) {
            hasReportedShutdown = true;
            if (!isReleased) {
                log.write("error", String.valueOf(message.get("detail")));
            }
        }
    }

    private void handleExit(Problem reason) {
        leases.values().forEach(lease -> lease.lose(reason.detail()));
        // If the child did not report whether it released its locks, rely on its exit code.
        if (store != null && !hasReportedShutdown && !(pipe.isClosing() && pipe.exitCode(Duration.ZERO) == 0)) {
            log.write("error", reason.detail() + ". Its locks stay taken until their TTL expires");
        }
        areAllLost = true;
        LockSupport.unpark(timer);
    }

    /** The timer thread's loop. It never waits for the pipe or for user code. */
    private void runTimer() {
        while (true) {
            boolean isLast = areAllLost;
            long sleep;
            try {
                sleep = Math.min(checkLeases(), watchdog.check());
                shutdownIfUnused();
                reportLosses();
                if (signals.dispatch()) {
                    sleep = MIN_TIMER_INTERVAL;
                } else if (isLast) {
                    return;
                }
            } catch (OutOfMemoryError e) {
                // The application may survive running out of memory or threads, and needs this thread to signal losses.
                sleep = MAX_TIMER_INTERVAL;
            }
            LockSupport.parkNanos(Math.max(sleep, MIN_TIMER_INTERVAL));
            // Clear the interrupt status, or parkNanos would never sleep again.
            Thread.interrupted();
        }
    }

    /**
     * Reports losses that the child cannot count. A responsive child counts its own, and a stalled one may still do so
     * until it is replaced.
     */
    private void reportLosses() {
        while (!losses.isEmpty() && !(acceptsCalls() && watchdog.isStalled())) {
            String key = losses.remove();
            if (!acceptsCalls()) {
                telemetry.lostWithChild(key);
            }
        }
    }

    /** Shuts down a child that has no holds, if it has been silent for too long or is retired and idle. */
    private void shutdownIfUnused() {
        if (hasHolds || !calls.isEmpty() || !isRetired) {
            busyAt = System.nanoTime();
        }
        if (hasHolds || rejection != null || pipe.hasEnded()) {
            return;
        }
        if (watchdog.hasStallTimedOut() && (store != null || hasSentCall)) {
            pipe.abort(watchdog.problem());
        } else if (System.nanoTime() - busyAt >= Watchdog.STALL_TIMEOUT && !watchdog.isStalled()) {
            revokeAll(REPLACED);
            // Closing stdin would release a hold whose work may still be running.
            if (hasLostHolds || !leases.isEmpty()) {
                pipe.abort(REPLACED);
            } else {
                pipe.close();
            }
        }
    }

    /** Checks each lease's deadline and queries the child where due. Returns the nanoseconds until the next check. */
    private long checkLeases() {
        Moment now = now();
        long sleep = MAX_TIMER_INTERVAL;
        List<Lease> due = new ArrayList<>();
        hasHolds = false;
        for (Lease lease : leases.values()) {
            long next = lease.look(now);
            hasHolds |= next != Long.MAX_VALUE;
            sleep = Math.min(sleep, next);
            if (next == 0) {
                due.add(lease);
            } else if (lease.whyLost() != null && rejection == null) {
                // If the user never releases it, the child does so once it has not been queried for a TTL.
                hasLostHolds = true;
                leases.remove(lease.number());
            }
        }
        for (int from = 0; from < due.size(); from += MAX_HOLDS_PER_REQUEST) {
            refreshDeadlines(due.subList(from, Math.min(due.size(), from + MAX_HOLDS_PER_REQUEST)), () -> { });
        }
        return sleep;
    }
}
