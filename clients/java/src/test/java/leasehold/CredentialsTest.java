package leasehold;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.net.Socket;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import leasehold.credentials.Credentials;
import leasehold.servers.Gateway;
import leasehold.servers.Redis;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Users of a real Redis that come and go, and the settings for a gateway. */
class CredentialsTest {
    /** Writes a CA, a certificate for both ends of a connection, and a token for the keys under {@code app/}. */
    private static final String GATEWAY_SETUP = """
            cd "$0"
            new="openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes"
            $new -subj /CN=ca -keyout ca.key -out ca.pem
            $new -subj /CN=leaf -keyout key.pem -out cert.pem -CA ca.pem -CAkey ca.key \\
                -addext subjectAltName=IP:127.0.0.1 -addext basicConstraints=CA:false
            printf '[[token]]\\nname = "app"\\nsha256 = "%s"\\nallow = [{ prefix = "app/", verbs = ["acquire"] }]' \\
                "$(printf sesame | sha256sum | cut -c-64)" >tokens.toml
            """;

    @AutoClose
    private final Site site = new Site();

    @Test
    void rotationsCostNoHoldAndReachANewChild() throws Exception {
        AtomicReference<Credentials> login = new AtomicReference<>(user(0));
        Site.Watched watched = site.watched(site.builder(url()).credentials(login::get));
        Leasehold client = watched.client();
        Hold leader = client.acquire("k", Site.LONG);
        var standby = client.acquireAsync("k", Site.LONG.owner("standby"));
        for (int round = 1; round <= 3; round++) {
            // This also closes the connections of the user.
            redis("ACL DELUSER " + login.getAndSet(user(round).withExpiresAt(Instant.MAX)).user());
            assertTrue(client.acquire("round").release());
        }
        assertTrue(leader.release());
        Hold next = Site.await(standby);
        Site.signal("KILL", watched.child());
        Site.await(next.lost());
        redis("ACL DELUSER " + login.getAndSet(user(4)).user());
        assertTrue(client.acquire("new child").release());
        assertFalse((login.get() + " " + site.log()).contains("sesame"));
    }

    @Test
    void aRefreshThatHangsBlocksNothing() throws Exception {
        Credentials login = user(0);
        AtomicInteger calls = new AtomicInteger();
        CompletableFuture<Thread> hanging = new CompletableFuture<>();
        Leasehold client = site.connected(site.builder(url()).credentials(() -> {
            if (calls.incrementAndGet() == 2) {
                hanging.complete(Thread.currentThread());
                Thread.currentThread().join();
            }
            return login.withExpiresAt(Instant.now().plusSeconds(2));
        }));
        Site.until("the child asks again", () -> client.acquire("k").release() && hanging.isDone());
        assertTrue(client.acquire("k").release());
        client.close();
        Site.until("the callback is interrupted", () -> !hanging.get().isAlive());
    }

    @Test
    void theExceptionOfACallbackIsNamed() {
        Leasehold client = site.keep(site.builder(url()).credentials(() -> {
            throw new IOException("the vault is sealed");
        }).open());
        String message = assertThrows(LeaseholdException.class, () -> client.tryAcquire("k")).getMessage();
        assertTrue(message.contains("IOException: the vault is sealed"), message);
    }

    @Test
    void aCommandGivesThePassword() throws Exception {
        Leasehold client = site.keep(site.builder(url()).credentialsCommand("echo", user(0).password()).open());
        assertTrue(client.acquire("k").release());
        Leasehold wrong = site.keep(site.builder(url()).credentialsCommand("echo", "wrong").open());
        assertEquals("store-failed", assertThrows(LeaseholdException.class, () -> wrong.acquire("k")).problem());
    }

    @Test
    void aGatewayHoldFailsOverWithAClientCertificate(@TempDir Path folder) throws Exception {
        assertEquals(0, site.start(List.of("bash", "-ec", GATEWAY_SETUP, folder.toString())).waitFor());
        String[] flags = ("--tls-cert=@/cert.pem --tls-key=@/key.pem --tls-client-ca=@/ca.pem --tokens=@/tokens.toml")
                .replace("@", folder.toString()).split(" ");
        Gateway first = site.gateway(flags);
        String url = first.url() + "," + site.gateway(flags).url() + "?ca=" + folder.resolve("ca.pem");
        Leasehold.Builder builder = site.builder(url).credentials(() -> Credentials.of("sesame"));
        Leasehold anonymous = site.keep(builder.open());
        assertThrows(LeaseholdException.class, () -> anonymous.tryAcquire("app/k"));

        Leasehold client = site.keep(builder.store(url + "&cert=" + folder.resolve("cert.pem") + "&key="
                + folder.resolve("key.pem")).open());
        assertEquals("store-failed", assertThrows(LeaseholdException.class, () -> client.acquire("other/k")).problem());
        Hold hold = client.acquire("app/k", LockOptions.defaults().ttl(Duration.ofSeconds(15)));
        var next = client.acquireAsync("app/k", Site.LONG);
        first.close();
        long deadline = System.nanoTime() + hold.remaining().toNanos();
        Site.until("a renewal", () -> System.nanoTime() + hold.remaining().toNanos() - deadline > 1e9);
        assertTrue(hold.release());
        assertTrue(Site.await(next).release());
        assertFalse(site.log().toString().contains("sesame"));
    }

    @Test
    void aGatewayRejectsTheOptionsOfAStore() throws Exception {
        String url = site.gateway("--no-auth").url().toString();
        for (Leasehold.Builder builder : List.of(site.builder(url).history(true), site.builder(url).demand("line"),
                site.builder(url).linger(Duration.ofSeconds(1)))) {
            assertEquals("unsupported", assertThrows(LeaseholdException.class, builder::open).problem());
        }
    }

    /** The URL names a user, because the default user of this server needs no password. */
    private String url() {
        return site.url().replace("//", "//" + name(0) + "@");
    }

    private String name(int round) {
        return "app-" + site.database() + "-" + round;
    }

    private Credentials user(int round) throws IOException {
        redis("ACL SETUSER " + name(round) + " on >sesame" + round + " ~* &* +@all");
        return Credentials.of("sesame" + round).withUser(name(round));
    }

    private static void redis(String command) throws IOException {
        try (Socket socket = new Socket(Redis.HOST, Redis.PORT)) {
            socket.getOutputStream().write((command + "\r\n").getBytes(UTF_8));
            assertNotEquals('-', socket.getInputStream().read(), command);
        }
    }
}
