package leasehold.servers;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.URI;
import java.util.concurrent.atomic.AtomicInteger;

/** The Redis server of all tests. Each test has a database or a prefix of its own. */
public final class Redis {
    /** The shell ends the server when its input ends, which is at the end of this JVM at the latest. */
    private static final String SCRIPT = "dir=$(mktemp -d); redis-server --bind 127.0.0.1 --port $0 --save ''"
            + " --databases 1000 --appendonly yes --appendfsync no --dir $dir &"
            + " exec >/dev/null; read -r; kill $! 2>/dev/null; wait; rm -r $dir";
    private static final AtomicInteger DATABASES = new AtomicInteger();
    /** The garbage collector must not close the pipes. */
    private static Process server;
    /** The URL of a running server, from check-platform.sh. It ends with a prefix. */
    private static final String SHARED = System.getenv("SHARED_REDIS");
    public static final String HOST = SHARED == null ? "127.0.0.1" : URI.create(SHARED).getHost();
    public static final int PORT = SHARED == null ? start() : URI.create(SHARED).getPort();

    private Redis() {
    }

    /** The default limit of a request, two seconds, is too short for a saturated machine. */
    public static String url(String host, int port, int database) {
        if (SHARED != null) {
            return SHARED.replace(HOST + ":" + PORT, host + ":" + port) + database + "/";
        }
        return "redis://" + host + ":" + port + "/" + database + "?timeout=8s";
    }

    public static int newDatabase() {
        return DATABASES.getAndIncrement();
    }

    /** Another program may take the port first. Only the server's own log says that the port is ours. */
    private static int start() {
        try {
            for (int tries = 0; tries < 10; tries++) {
                int port;
                try (ServerSocket free = new ServerSocket(0, 1, InetAddress.getByName("127.0.0.1"))) {
                    port = free.getLocalPort();
                }
                server = new ProcessBuilder("bash", "-c", SCRIPT, String.valueOf(port))
                        .redirectError(ProcessBuilder.Redirect.INHERIT).start();
                BufferedReader log = server.inputReader();
                if (log.lines().anyMatch(line -> line.contains("Ready to accept connections"))) {
                    return port;
                }
                server.getOutputStream().close();
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        throw new IllegalStateException("redis-server did not start; is it installed?");
    }
}
