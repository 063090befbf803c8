package leasehold;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Consumer;
import java.util.function.Supplier;
import leasehold.internal.Fields;
import leasehold.internal.Json;
import leasehold.internal.Lease;

/** The requests of a client. If the child has ended, the next request starts a new child. */
final class Connection {
    /** A grant can be lost before it arrives, for example during a pause. It is then asked for again. */
    private static final int TRIES = 3;
    /** The child waits for a job that is due within this time. */
    private static final Duration DUE_SOON = Duration.ofSeconds(30);

    private final Supplier<Session> starter;
    private final Scopes scopes = new Scopes();
    private final ReentrantLock starting = new ReentrantLock();
    private volatile Session session;
    private volatile boolean isClosed;

    /** How a thread waits: {@link Call#get} or {@link Call#join}. */
    interface Waiter<E extends Exception> {
        Object await(Call call, Duration limit) throws E;
    }

    /** The constructor of a kind of hold. */
    interface Kind<H> {
        H of(Session session, Lease lease, String key);
    }

    Connection(Supplier<Session> starter) {
        this.starter = starter;
        session = starter.get();
    }

    Scopes scopes() {
        return scopes;
    }

    Session session() {
        Session present = session;
        if (!isClosed && !present.hasEnded()) {
            return present;
        }
        starting.lock();
        try {
            if (isClosed) {
                throw Problem.CLOSED.exception();
            }
            if (session.hasEnded()) {
                session = starter.get();
            }
            return session;
        } finally {
            starting.unlock();
        }
    }

    Object ask(Fields request) {
        return session().send(request).join(Session.ANSWER);
    }

    <E extends Exception> Hold acquire(String key, LockOptions options, Waiter<E> waiter) throws E {
        return lock(Fields.op("acquire", key), List.of(key), options, Hold::new, waiter).get(0);
    }

    /** Takes the locks of an {@code acquire}, an {@code acquire_all} or a {@code campaign}. */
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
        return claim(request, List.of(key), wait, Run::new, Call::get, onSkip).stream().findAny();
    }

    /** {@code onSkip} is null unless this is a job. The result is empty if the job is skipped. */
    private <H, E extends Exception> List<H> claim(Fields request, List<String> keys, Duration wait, Kind<H> kind,
            Waiter<E> waiter, Consumer<Skip> onSkip) throws E {
        long start = System.nanoTime();
        Duration left = wait;
        for (int tries = 1;; tries++) {
            Session asked = session();
            Fields timed = left == null ? request : request.withWait(left).with(scopes.within(asked));
            Duration limit = Session.ANSWER.plus(left == null ? Duration.ZERO : left);
            Object answer = waiter.await(asked.claim(timed), onSkip == null ? limit : limit.plus(DUE_SOON));
            if (!(answer instanceof Session.Grant grant)) {
                onSkip.accept(skipOf(keys.get(0), Json.object(answer)));
                return List.of();
            }
            List<H> holds = new ArrayList<>();
            for (int i = 0; i < keys.size() && grant.leases().get(i).left() > 0; i++) {
                holds.add(kind.of(asked, grant.leases().get(i), keys.get(i)));
            }
            if (holds.size() == keys.size()) {
                return List.copyOf(holds);
            }
            asked.discard(grant);
            if (tries == TRIES || wait == null) {
                throw new LostException("lost", "the hold on " + keys + " was lost before it arrived; give a longer"
                        + " `ttl` or `maxHold`");
            }
            if (!wait.equals(Fields.FOREVER)) {
                left = Duration.ofNanos(Math.max(0, wait.toNanos() - (System.nanoTime() - start)));
            }
        }
    }

    void close() {
        starting.lock();
        try {
            isClosed = true;
        } finally {
            starting.unlock();
        }
        session.close();
    }

    /** Throws the error that an answer to {@code begin} names, or returns why the caller skips the work. */
    private static Skip skipOf(String key, Map<String, Object> answer) {
        // The program of 0.2.0 sends only the outcome.
        String outcome = String.valueOf(answer.get("outcome"));
        String message = (String) answer.getOrDefault("message", "the job \"" + key + "\" is not run: " + outcome);
        String usual = List.of("ran", "running", "too_soon", "paused").contains(outcome) ? "skip" : "error";
        if (answer.getOrDefault("action", usual).equals("skip")) {
            return new Skip((String) answer.getOrDefault("reason", outcome.equals("ran") ? "done" : outcome), message);
        }
        String error = List.of("failed", "missed").contains(outcome) ? "job-" + outcome : "program";
        throw new Problem((String) answer.getOrDefault("error", error), message).exception();
    }
}
