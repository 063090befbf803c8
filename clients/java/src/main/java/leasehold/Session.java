package leasehold;

import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BiConsumer;
import java.util.function.LongSupplier;
import leasehold.internal.Fields;
import leasehold.internal.Json;
import leasehold.internal.Lease;
import leasehold.internal.Log;
import leasehold.internal.Moment;
import leasehold.internal.Signals;
import leasehold.internal.Threads;

/** One child process with its holds. This class has the four rules of a client in docs/pipe.md. */
final class Session {
    /** How long the child may take beyond the wait of a request. Its own limits for the store are shorter. */
    static final Duration ANSWER = Duration.ofSeconds(30);

    private static final long PROTOCOL = 1;
    private static final int EXIT_USAGE = 64;
    private static final String INSTALL = ". Install leasehold 0.2.0 or later: in its checkout, run `cargo install"
            + " --locked --profile source --path crates/cli` (docs/install.md has other ways). Then put it into"
            + " PATH, or name it in LEASEHOLD_PROGRAM or with `Leasehold.builder().program(...)`";
    /** The timer sleeps by the monotonic clock. So it sees the end of a suspend after this time at most. */
    private static final long LONGEST_SLEEP = TimeUnit.MILLISECONDS.toNanos(100);
    private static final long SHORTEST_SLEEP = TimeUnit.MILLISECONDS.toNanos(5);
    private static final int HOLDS_IN_A_QUESTION = 10_000;
    private static final Duration TIME_TO_STOP = Duration.ofSeconds(3);
    private static final Duration TIME_TO_EXIT = Duration.ofSeconds(10);

    private final Pipe pipe;
    private final Log log;
    private final LongSupplier wallClock;
    private final Map<Long, Lease> leases = new ConcurrentHashMap<>();
    private final Set<Call> calls = ConcurrentHashMap.newKeySet();
    private final Signals signals = new Signals();
    private final Thread timer = Threads.create("timer", this::keepDeadlines);
    private volatile boolean isClosed;
    private volatile boolean areAllLost;

    /** The answer to a request that got its holds. */
    record Grant(List<Lease> leases) {
    }

    private Session(Pipe pipe, Log log, LongSupplier wallClock) {
        this.pipe = pipe;
        this.log = log;
        this.wallClock = wallClock;
    }

    /** Starts a child. The store goes through the pipe, because every user can read the arguments of a process. */
    static Session open(List<String> command, Fields settings, Log log, LongSupplier wallClock) {
        String program = "the program `" + command.get(0) + "`";
        Pipe pipe;
        try {
            pipe = new Pipe(command);
        } catch (IOException e) {
            throw new LeaseholdException("program", "could not start " + program + ": " + e.getMessage() + INSTALL);
        }
        Session session = new Session(pipe, log, wallClock);
        session.timer.start();
        pipe.start(session::notice, session::end);
        try {
            Object answer = session.send(Fields.op("open").with("protocol", PROTOCOL).with(settings)).join(ANSWER);
            if (answer instanceof Map<?, ?> opened && Long.valueOf(PROTOCOL).equals(opened.get("protocol"))) {
                return session;
            }
            throw new LeaseholdException("program", program + " does not speak protocol " + PROTOCOL + INSTALL);
        } catch (LeaseholdException e) {
            boolean hasEnded = e instanceof UnavailableException && pipe.hasEnded();
            int code = hasEnded ? pipe.exitCode(TIME_TO_EXIT) : 0;
            pipe.kill();
            String why = code == EXIT_USAGE ? " is too old" : " ended with the exit code " + code + " at its start";
            throw hasEnded ? new LeaseholdException("program", program + why + INSTALL) : e;
        }
    }

    boolean hasEnded() {
        return pipe.hasEnded();
    }

    Call send(Fields request) {
        return send(request, Call::settle);
    }

    private Call send(Fields request, BiConsumer<Call, Object> onAnswer) {
        Call call = new Call(pipe);
        calls.add(call);
        if (isClosed) {
            calls.remove(call);
            call.settle(Problem.CLOSED);
            return call;
        }
        call.sentAs(pipe.send(request, answer -> {
            onAnswer.accept(call, answer);
            calls.remove(call);
        }));
        return call;
    }

    /** Sends a request whose answer may be a {@link Grant}. */
    Call claim(Fields request) {
        Moment asked = now();
        return send(request, (call, answer) -> {
            if (answer instanceof Map<?, ?> grant && grant.get("holds") != null) {
                accept(call, asked.plusMillis((Long) grant.get("waited_ms")), Json.objects(grant.get("holds")));
            } else {
                call.settle(answer);
            }
        });
    }

    /** Sends the {@code release} or the {@code end} of a lease that has ended. A closed client still does this. */
    Call finish(Lease lease, Fields request) {
        Call call = new Call(pipe);
        pipe.send(request.with("hold", lease.number()), answer -> {
            forget(lease);
            call.settle(answer);
        });
        return call;
    }

    void forget(Lease lease) {
        leases.remove(lease.number());
        lease.markReleased();
    }

    void discard(Grant grant) {
        for (Lease lease : grant.leases()) {
            lease.end();
            finish(lease, Fields.op("release"));
        }
    }

    /** Signals the loss of all holds, gives their work time to stop, and then releases them. */
    void close() {
        isClosed = true;
        calls.forEach(call -> call.cancel(Problem.CLOSED));
        List<Lease> held = List.copyOf(leases.values());
        held.forEach(Lease::recall);
        long end = System.nanoTime() + (pipe.hasEnded() ? 0 : TIME_TO_STOP.toNanos());
        for (Lease lease : held) {
            Threads.uninterruptibly(Duration.ofNanos(end - System.nanoTime()), lease::awaitRelease);
        }
        // The child would take a run that is left for a death.
        leases.values().forEach(lease -> finish(lease, Fields.op("release")));
        pipe.close(TIME_TO_EXIT);
    }

    private Moment now() {
        return new Moment(System.nanoTime(), wallClock.getAsLong());
    }

    /** Runs on the reader thread, so the leases are known before the next line can tell of their loss. */
    private void accept(Call call, Moment reported, List<Map<String, Object>> holds) {
        Moment now = now();
        // The clock of a child in a virtual machine may gain during a long wait.
        Moment granted = reported.noLaterThan(now);
        List<Lease> all = new ArrayList<>();
        List<Lease> late = new ArrayList<>();
        for (Map<String, Object> hold : holds) {
            Lease lease = new Lease((Long) hold.get("hold"), (Long) hold.get("fence"), this::now, this::signal);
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
            if (isClosed) {
                call.settle(Problem.CLOSED);
            }
            if (!call.settle(grant)) {
                discard(grant);
            }
        };
        if (late.isEmpty()) {
            deliver.run();
        } else {
            ask(late, deliver);
        }
    }

    private void ask(List<Lease> some, Runnable then) {
        Moment asked = now();
        pipe.send(Fields.op("remaining").with("holds", some.stream().map(Lease::number).toList()), answer -> {
            for (int i = 0; i < some.size(); i++) {
                if (answer instanceof List<?> lefts) {
                    extend(some.get(i), asked, (Long) lefts.get(i));
                } else {
                    some.get(i).lose(((Problem) answer).detail());
                }
            }
            then.run();
        });
    }

    private void extend(Lease lease, Moment asked, long leftMillis) {
        lease.extend(asked, leftMillis);
        if (TimeUnit.MILLISECONDS.toNanos(leftMillis) < 6 * LONGEST_SLEEP) {
            LockSupport.unpark(timer);
        }
    }

    private void signal(CompletableFuture<Void> future) {
        signals.add(future);
        LockSupport.unpark(timer);
    }

    private void notice(Map<String, Object> message) {
        Lease lease = message.get("lost") instanceof Long number ? leases.get(number) : null;
        if (lease != null) {
            lease.lose("it has lapsed, was broken, or has reached its `maxHold`");
        } else if (message.get("log") instanceof String text) {
            log.write(message.get("level"), text);
        } else if (message.get("problem") instanceof Map<?, ?> problem) {
            log.write("error", "`leasehold pipe` could not read a request: " + problem.get("detail"));
        }
    }

    private void end(Problem why) {
        leases.values().forEach(lease -> lease.lose(why.detail()));
        areAllLost = true;
        LockSupport.unpark(timer);
    }

    /** The timer thread. It waits neither for the pipe nor for code of the user. */
    private void keepDeadlines() {
        while (true) {
            boolean isLast = areAllLost;
            long sleep;
            try {
                sleep = lookAtLeases();
                if (signals.dispatch()) {
                    sleep = SHORTEST_SLEEP;
                } else if (isLast) {
                    return;
                }
            } catch (OutOfMemoryError e) {
                // A program can survive a lack of memory or threads. Without this thread, it would hear of no loss.
                sleep = LONGEST_SLEEP;
            }
            LockSupport.parkNanos(Math.max(sleep, SHORTEST_SLEEP));
            // With its interrupt status set, the thread would never sleep again.
            Thread.interrupted();
        }
    }

    /** Returns the nanoseconds until the next look. */
    private long lookAtLeases() {
        Moment now = now();
        long sleep = LONGEST_SLEEP;
        List<Lease> due = new ArrayList<>();
        for (Lease lease : leases.values()) {
            long next = lease.look(now);
            sleep = Math.min(sleep, next);
            if (next == 0) {
                due.add(lease);
            } else if (lease.whyLost() != null && !isClosed) {
                // If the user never releases it, the child does so after a TTL without a question.
                leases.remove(lease.number());
            }
        }
        for (int from = 0; from < due.size(); from += HOLDS_IN_A_QUESTION) {
            ask(due.subList(from, Math.min(due.size(), from + HOLDS_IN_A_QUESTION)), () -> { });
        }
        return sleep;
    }
}
