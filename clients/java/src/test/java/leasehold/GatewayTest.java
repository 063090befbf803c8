package leasehold;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import leasehold.credentials.Credentials;
import leasehold.servers.Gateway;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The settings for a gateway. {@link CasesTest} runs the client's calls through one. */
class GatewayTest {
    /** Writes a CA, a certificate for both ends of a connection, and a token for the keys under {@code app/}. */
    private static final String SETUP = """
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
    void aHoldFailsOverWithAClientCertificate(@TempDir Path folder) throws Exception {
        assertEquals(0, site.start(List.of("bash", "-ec", SETUP, folder.toString())).waitFor());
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
    void theOptionsOfAStoreAreRejected() throws Exception {
        String url = site.gateway("--no-auth").url().toString();
        for (Leasehold.Builder builder : List.of(site.builder(url).history(true), site.builder(url).demand("line"),
                site.builder(url).linger(Duration.ofSeconds(1)))) {
            assertEquals("unsupported", assertThrows(LeaseholdException.class, builder::open).problem());
        }
    }
}
