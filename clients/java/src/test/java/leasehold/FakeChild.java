package leasehold;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicLong;
import leasehold.internal.Json;
import leasehold.internal.Program;

/** A child whose lines the test writes, so that it decides their order. The test also moves the wall clock. */
final class FakeChild {
    /** Joins the pipe with the socket of the test, and tells the end of the input as the request {@code eof}. */
    private static final String BRIDGE = "exec 3<>/dev/tcp/127.0.0.1/$0;"
            + " { cat; echo '{\"op\":\"eof\"}'; } <&0 >&3 2>/dev/null & exec cat <&3 2>/dev/null";
    private static final long HOUR_MS = 3_600_000;

    private final Site site;
    private final AtomicLong shift = new AtomicLong();
    private volatile boolean lacksMemory;
    private final Leasehold client;
    private final Socket socket;
    private final BufferedReader requests;

    FakeChild(Site site, System.Logger logger, Duration responseTimeout) throws Exception {
        this.site = site;
        try (ServerSocket server = new ServerSocket(0, 1, InetAddress.getByName("127.0.0.1"))) {
            Background<Leasehold> opening = site.later(Leasehold.builder().logger(logger)
                    .responseTimeout(responseTimeout)
                    .program("bash", "-c", BRIDGE, String.valueOf(server.getLocalPort()))
                    .wallClock(this::wallClock)::open);
            socket = site.keep(server.accept());
            socket.setSoTimeout((int) Site.PATIENCE_MS);
            socket.setTcpNoDelay(true);
            requests = new BufferedReader(new InputStreamReader(socket.getInputStream(), StandardCharsets.UTF_8));
            answer(expect("open"), "{\"protocol\":1,\"version\":\"" + Program.MIN_VERSION + "\"}");
            client = site.keep(opening.end());
        }
    }

    FakeChild(Site site, System.Logger logger) throws Exception {
        this(site, logger, Duration.ofHours(1));
    }

    FakeChild(Site site) throws Exception {
        this(site, new Site.Lines(site.log()::add));
    }

    Leasehold client() {
        return client;
    }

    /** Moves only the wall clock, as a suspend does. */
    void suspend(Duration time) {
        shift.addAndGet(time.toMillis());
    }

    /** Returns when the timer thread has met an {@link OutOfMemoryError}. No other thread may use the client. */
    void starveTimer() throws Exception {
        lacksMemory = true;
        Site.until("the timer reads the clock", () -> !lacksMemory);
    }

    private long wallClock() {
        if (lacksMemory) {
            lacksMemory = false;
            throw new OutOfMemoryError("a test");
        }
        return System.currentTimeMillis() + shift.get();
    }

    /** Leaves probes without an answer. */
    Map<String, Object> expect(String op) throws IOException {
        Map<String, Object> request = Json.object(Json.parse(requests.readLine()));
        if (List.of().equals(request.get("holds"))) {
            return expect(op);
        }
        assertEquals(op, request.get("op"), request.toString());
        return request;
    }

    void say(String line) throws IOException {
        socket.getOutputStream().write((line + "\n").getBytes(StandardCharsets.UTF_8));
    }

    void answer(Map<String, Object> request, String value) throws IOException {
        say("{\"id\":" + request.get("id") + ",\"value\":" + value + "}");
    }

    /** Grants a hold for an hour. Its number is also its fencing token. */
    void grant(Map<String, Object> request, long number, Duration waited) throws IOException {
        String run = "begin".equals(request.get("op")) ? ",\"attempt\":1" : "";
        answer(request, "{\"waited_ms\":" + waited.toMillis() + ",\"holds\":[{\"hold\":" + number + ",\"fence\":"
                + number + ",\"left_ms\":" + HOUR_MS + run + "}]}");
    }

    Hold hold(long number) throws Exception {
        Background<Hold> asking = site.later(() -> client.acquire("k" + number));
        grant(expect("acquire"), number, Duration.ZERO);
        return asking.end();
    }

    /** Returns when the client has read all earlier lines. */
    void flush() throws Exception {
        Background<?> asking = site.later(() -> client.leader("k"));
        answer(expect("leader"), "null");
        asking.end();
    }
}
