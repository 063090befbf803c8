package leasehold;

import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.locks.ReentrantLock;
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

    /** Returns a hold for each key, or none if a job is to be skipped. {@code wait} is null for an {@code adopt}. */
    <H, E extends Exception> List<H> claim(Fields request, List<String> keys, Duration wait, Kind<H> kind,
            Waiter<E> waiter) throws E {
        boolean isJob = request.get("op").equals("begin");
        long start = System.nanoTime();
        Duration left = wait;
        for (int tries = 1;; tries++) {
            Session asked = session();
            Fields timed = left == null ? request : request.withWait(left).with(scopes.within(asked));
            Duration limit = Session.ANSWER.plus(left == null ? Duration.ZERO : left);
            Object answer = waiter.await(asked.claim(timed), isJob ? limit.plus(DUE_SOON) : limit);
            if (!(answer instanceof Session.Grant grant)) {
                checkSkipped(keys.get(0), Json.object(answer));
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

    /** Throws unless the outcome of a {@code begin} is known to mean "skip it". */
    private static void checkSkipped(String key, Map<String, Object> answer) {
        String job = "the job \"" + key + "\" ";
        String outcome = String.valueOf(answer.get("outcome"));
        switch (outcome) {
            case "ran", "running", "too_soon", "paused" -> { }
            case "failed" -> throw new LeaseholdException("job-failed", job + "failed, and is not repeated: to run it"
                    + " again, use more `retries` or a new version; `leasehold forget KEY` deletes all its runs");
            case "missed" -> throw new LeaseholdException("job-missed", job + whyMissed(answer));
            default -> throw new LeaseholdException("program", job + "has the unknown outcome `" + outcome
                    + "`; use the client of the same release as the program");
        }
    }

    private static String whyMissed(Map<String, Object> answer) {
        if (answer.get("pause") instanceof Map<?, ?> pause) {
            return "is paused, and is not done: " + pause.get("reason");
        }
        if (!(answer.get("times") instanceof Map<?, ?> times)) {
            return "was missed: its period began too long ago";
        }
        return "was missed: this is not its time. Previous time: " + time(times.get("previous_unix_ms"))
                + "; next time: " + time(times.get("next_unix_ms")) + " (its time zone is " + times.get("zone") + ")"
                + (times.get("note") == null ? "" : ". Note: " + times.get("note"));
    }

    private static Object time(Object unixMillis) {
        return unixMillis instanceof Long ms ? Instant.ofEpochMilli(ms).truncatedTo(ChronoUnit.SECONDS) : "none";
    }
}
