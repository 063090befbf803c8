package leasehold.internal;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.lang.ProcessBuilder.Redirect;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Consumer;
import java.util.function.Function;

/** Runs the child process and exchanges lines with it (see docs/pipe.md). No method blocks on a full pipe. */
public final class Pipe {
    private static final int MAX_LINE_BYTES = 1 << 20;
    private static final String SYSTEM = System.getProperty("os.name", "");
    private static final boolean WINDOWS = SYSTEM.startsWith("Windows");
    /** The guaranteed capacity of a pipe. Only Linux promises more than the POSIX minimum of 512 (see pipe(7)). */
    private static final int MIN_PIPE_CAPACITY = SYSTEM.equals("Linux") ? 4096 : 512;
    /** More unacknowledged bytes than this, or about five requests, means that many callers are active. */
    private static final int BATCHING_THRESHOLD = 256;
    private static final byte[] END = {};
    /** On Unix, the JVM reports death by a signal as this value plus the signal number, like a shell. */
    private static final int EXIT_SIGNAL = 128;
    /** How long to wait for the exit code after stdout closes. */
    private static final Duration EXIT_CODE_TIMEOUT = Duration.ofSeconds(1);

    private final Program program;
    private final Process process;
    private final Map<Long, Request> pending = new ConcurrentHashMap<>();
    private final AtomicLong ids = new AtomicLong();
    private final ReentrantLock sendLock = new ReentrantLock();
    private final BlockingQueue<byte[]> backlog = new LinkedBlockingQueue<>();
    /** The number of lines that are queued or being written. Zero means that everything is flushed. */
    private final AtomicInteger unwritten = new AtomicInteger();
    /** The lines that {@link #withholdRequests} keeps from the child, or null. Guarded by {@code sendLock}. */
    private List<byte[]> withheld;
    private long bytesSent;
    /** A lower bound on the bytes that the child has read: it has responded to the request at this offset. */
    private volatile long bytesRead;
    private final AtomicLong linesRead = new AtomicLong();
    /** The id of the latest {@link #listen} request. */
    private volatile long listening;
    private volatile boolean isClosing;
    /** Why this client killed the child, or null. */
    private volatile Problem abortedBy;
    private volatile Problem end;

    private record Request(long endsAt, Consumer<Object> answer) {
    }

    /** Starts the child process, and throws the exception that {@code failure} creates if it cannot. */
    public Pipe(Program program, Function<Problem, RuntimeException> failure) {
        this.program = program;
        // On Windows, a child that inherits a stream shares the console, so Ctrl-C or closing the console would reach
        // it. Any other child gets its own hidden console (see the JDK's ProcessImpl_md.c).
        Redirect errors = WINDOWS ? Redirect.PIPE : Redirect.INHERIT;
        try {
            process = program.start(errors);
        } catch (IOException e) {
            throw failure.apply(unusable("could not start: " + e.getMessage()));
        }
    }

    /** Starts the I/O threads. Both callbacks and all response handlers run on the reader, so they must not block. */
    public void start(ThreadSet threads, Consumer<Map<String, Object>> onNotice, Consumer<Problem> onEnd) {
        threads.create("writer", this::writeBacklog).start();
        threads.create("reader", () -> read(onNotice, onEnd)).start();
        if (WINDOWS) {
            threads.create("errors", this::copyErrors).start();
        }
    }

    private void copyErrors() {
        try (InputStream errors = process.getErrorStream()) {
            errors.transferTo(System.err);
        } catch (IOException e) {
            // The reader thread reports the child's exit.
        }
    }

    @Override
    public String toString() {
        return "the child process `leasehold pipe` (pid " + process.pid() + ")";
    }

    public Problem unusable(String why) {
        return new Problem("program", program.explain(why));
    }

    public boolean hasEnded() {
        return end != null || abortedBy != null;
    }

    public boolean isClosing() {
        return isClosing;
    }

    public boolean owesAnswers() {
        return pending.size() > (pending.containsKey(listening) ? 1 : 0);
    }

    public long linesRead() {
        return linesRead.get();
    }

    /** Sends a request and returns its id. {@code answer} is called once, with the value or a {@link Problem}. */
    public long send(Fields request, Consumer<Object> answer) {
        long id = ids.incrementAndGet();
        byte[] line = request.line(id).getBytes(UTF_8);
        if (line.length > MAX_LINE_BYTES) {
            answer.accept(new Problem("invalid", "the request exceeds 1 MiB. Pass fewer or shorter strings"));
            return id;
        }
        sendLock.lock();
        try {
            pending.put(id, new Request(bytesSent + line.length, answer));
            write(line);
        } finally {
            sendLock.unlock();
        }
        if (end != null) {
            failRequest(id, end);
        }
        return id;
    }

    /** Keeps later requests from the child, so that it cannot act on them if it is rejected. Call it before start. */
    public void withholdRequests() {
        withheld = new ArrayList<>();
    }

    public void sendWithheldRequests() {
        sendLock.lock();
        try {
            unwritten.addAndGet(withheld.size());
            backlog.addAll(withheld);
            withheld = null;
        } finally {
            sendLock.unlock();
        }
    }

    /** Sends the one request that may stay pending indefinitely. It does not cause an idle child to be probed. */
    public void listen(Fields request, Consumer<Object> answer) {
        listening = send(request, answer);
    }

    /** Sends a request and ignores the response. */
    public void tell(Fields request) {
        send(request, response -> { });
    }

    public void cancel(long id) {
        write(Fields.op("cancel").line(id).getBytes(UTF_8));
    }

    /** Closes the child's stdin, which makes it release all holds and exit. */
    public void close() {
        isClosing = true;
        unwritten.incrementAndGet();
        backlog.add(END);
    }

    /** Kills the child, which does not release any locks. All pending requests then fail with this problem. */
    public void abort(Problem why) {
        abortedBy = why;
        kill();
    }

    /** Avoids {@link Process#destroyForcibly}, which also closes the streams and waits for threads that use them. */
    private void kill() {
        if (WINDOWS && process.isAlive()) {
            // Windows scripts cannot exec, so leasehold may be a descendant of the process.
            process.descendants().forEach(ProcessHandle::destroyForcibly);
        }
        process.toHandle().destroyForcibly();
    }

    /** Returns the exit code, or -1 on timeout. It is a long because Windows exit codes are unsigned 32-bit values. */
    public long exitCode(Duration limit) {
        return Threads.uninterruptibly(limit, left -> process.waitFor(left, TimeUnit.NANOSECONDS))
                ? Integer.toUnsignedLong(process.exitValue()) : -1;
    }

    /**
     * Writes the line directly if few callers are active and it is certain to fit, which saves a thread switch.
     * Otherwise queues it for the writer thread, which batches lines into one system call.
     */
    private void write(byte[] line) {
        sendLock.lock();
        try {
            long unread = bytesSent - bytesRead;
            bytesSent += line.length;
            if (withheld != null) {
                withheld.add(line);
            } else if (unwritten.get() == 0 && unread <= BATCHING_THRESHOLD
                    && unread + line.length <= MIN_PIPE_CAPACITY) {
                put(line, true);
            } else if (end == null) {
                unwritten.incrementAndGet();
                backlog.add(line);
            }
        } finally {
            sendLock.unlock();
        }
    }

    private void writeBacklog() {
        try {
            boolean isFlushed = true;
            for (byte[] line = backlog.take(); line != END; line = backlog.take()) {
                if (isFlushed) {
                    // This thread often preempts the caller that woke it. Yield so that others can join the batch.
                    Thread.yield();
                }
                isFlushed = backlog.isEmpty();
                put(line, isFlushed);
                unwritten.decrementAndGet();
            }
            process.getOutputStream().close();
        } catch (IOException | InterruptedException e) {
            kill();
        }
    }

    /** Writes to the child's stdin, which is buffered. */
    private void put(byte[] line, boolean flushes) {
        try {
            OutputStream input = process.getOutputStream();
            input.write(line);
            if (flushes) {
                input.flush();
            }
        } catch (IOException e) {
            // The reader thread then sees EOF and fails the pending requests.
            kill();
        }
    }

    private void read(Consumer<Map<String, Object>> onNotice, Consumer<Problem> onEnd) {
        Problem reason = new Problem("child-away", "could not read from " + this);
        try (BufferedReader output = process.inputReader(UTF_8)) {
            for (String line = output.readLine(); line != null; line = abortedBy == null ? output.readLine() : null) {
                linesRead.incrementAndGet();
                receive(parse(line), onNotice);
            }
            reason = abortedBy != null ? abortedBy : exitProblem(exitCode(EXIT_CODE_TIMEOUT));
        } catch (IOException | RuntimeException e) {
            reason = new Problem(reason.name(), reason.detail() + " (" + e + ")");
        } finally {
            // Kill the child in case it is alive. Closing stdin would release locks whose work may still be running.
            kill();
            end = reason;
            onEnd.accept(end);
            pending.keySet().forEach(id -> failRequest(id, end));
            backlog.add(END);
        }
    }

    private Problem exitProblem(long code) {
        String how = code < 0 ? "closed its output" : "terminated with exit code " + code
                + (code > EXIT_SIGNAL && !WINDOWS ? " (signal " + (code - EXIT_SIGNAL) + ")" : "");
        if (bytesRead == 0) {
            return unusable(how + " at startup");
        }
        return new Problem("child-away", this + " " + how + (isClosing ? "" : ". The next call restarts it"));
    }

    /** Returns an empty map for an unrecognized line, which the protocol requires clients to ignore. */
    private static Map<String, Object> parse(String line) {
        try {
            return Json.parse(line) instanceof Map<?, ?> message ? Json.object(message) : Map.of();
        } catch (IllegalArgumentException e) {
            return Map.of();
        }
    }

    private void receive(Map<String, Object> message, Consumer<Map<String, Object>> onNotice) {
        if (!(message.get("id") instanceof Long id)) {
            onNotice.accept(message);
        } else if (message.get("problem") != null || message.containsKey("value")) {
            Request request = pending.get(id);
            if (request != null) {
                bytesRead = Math.max(bytesRead, request.endsAt());
                Object problem = message.get("problem");
                // If the callback throws, the request stays pending and fails along with the pipe.
                request.answer().accept(problem == null ? message.get("value") : Problem.of(Json.object(problem)));
                pending.remove(id);
            }
        }
    }

    private void failRequest(long id, Problem problem) {
        Request request = pending.remove(id);
        if (request != null) {
            request.answer().accept(problem);
        }
    }
}
