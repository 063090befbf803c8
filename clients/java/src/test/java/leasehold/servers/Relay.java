package leasehold.servers;

import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicInteger;
import leasehold.internal.Threads;

/** A relay for TCP in front of Redis or a gateway. It keeps its port while it is killed, so nobody else takes it. */
public final class Relay implements AutoCloseable {
    private final String host;
    private final InetSocketAddress target;
    private final ServerSocket server;
    private final Set<Socket> sockets = ConcurrentHashMap.newKeySet();
    private final AtomicInteger connections = new AtomicInteger();
    private final AtomicInteger requests = new AtomicInteger();
    private volatile CountDownLatch thawed = new CountDownLatch(0);
    private boolean refuses;

    public Relay(String host) throws IOException {
        this(host, new InetSocketAddress(Redis.HOST, Redis.PORT));
    }

    public Relay(String host, InetSocketAddress target) throws IOException {
        this.target = target;
        this.host = host;
        server = new ServerSocket(0, 200, InetAddress.getByName(host));
        Threads.create("test-relay", () -> {
            try {
                while (true) {
                    connect(server.accept());
                }
            } catch (IOException e) {
                kill();
            }
        }).start();
    }

    public String url(int database) {
        return Redis.url(host, server.getLocalPort(), database);
    }

    public String gatewayUrl() {
        return "http://" + host + ":" + server.getLocalPort();
    }

    public void freeze() {
        thawed = new CountDownLatch(1);
    }

    public void thaw() {
        thawed.countDown();
    }

    public synchronized void refuse() {
        refuses = true;
    }

    public synchronized void restart() {
        refuses = false;
    }

    public synchronized void kill() {
        refuse();
        sockets.forEach(Relay::shut);
        thaw();
    }

    public int connections() {
        return connections.get();
    }

    public int requests() {
        return requests.get();
    }

    @Override
    public void close() throws IOException {
        server.close();
    }

    private synchronized void connect(Socket caller) throws IOException {
        if (refuses) {
            caller.close();
            return;
        }
        connections.incrementAndGet();
        Socket called = new Socket(target.getAddress(), target.getPort());
        sockets.add(caller);
        sockets.add(called);
        Threads.create("test-relay", () -> pass(caller, called)).start();
        Threads.create("test-relay", () -> pass(called, caller)).start();
    }

    private void pass(Socket from, Socket to) {
        byte[] buffer = new byte[8192];
        try {
            to.setTcpNoDelay(true);
            for (int n = from.getInputStream().read(buffer); n >= 0; n = from.getInputStream().read(buffer)) {
                requests.addAndGet(new String(buffer, 0, n, StandardCharsets.ISO_8859_1).startsWith("POST /") ? 1 : 0);
                thawed.await();
                to.getOutputStream().write(buffer, 0, n);
            }
            thawed.await();
            to.shutdownOutput();
        } catch (IOException | InterruptedException e) {
            shut(to);
        }
    }

    private static void shut(Socket socket) {
        try {
            socket.close();
        } catch (IOException e) {
            throw new AssertionError(e);
        }
    }
}
