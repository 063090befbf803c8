package leasehold;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.BufferedReader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Kills, pauses and signals, with the real program. */
class FaultsTest {
    private static final LockOptions SHORT = LockOptions.defaults().ttl(Duration.ofSeconds(6));

    @AutoClose
    private final Site site = new Site();

    @Test
    void anInspectionNamesAQuarantine() {
        try (Leasehold usual = site.builder(site.url()).open();
             Leasehold doubtful = site.builder(site.url() + "&quarantine=1h").open()) {
            assertFalse(usual.inspect("k").inQuarantine());
            assertTrue(doubtful.inspect("k").inQuarantine());
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"redis", "sqlite"})
    void aKilledChildLosesAllHoldsAndIsReplaced(String store, @TempDir Path folder) throws Exception {
        String url = store.equals("redis") ? site.url() : "sqlite:" + folder.resolve("locks.db");
        Site.Watched watched = site.watched(site.builder(url));
        Leasehold client = watched.client();
        Hold hold = client.acquire("k", Site.LONG);
        CompletableFuture<Void> lost = hold.lost();
        Background<Hold> waiting = site.later(() -> client.acquire("k", Site.LONG.owner("other")));
        Site.until("it waits", () -> client.inspect("k").waiters().size() == 1);
        long killed = watched.child();
        Site.signal("KILL", killed);
        Site.await(lost);
        assertThrows(UnavailableException.class, waiting::end);
        assertThrows(LostException.class, hold::close);
        assertTrue(client.acquire("other").release());
        assertNotEquals(killed, watched.child());
        assertTrue(client.tryAcquire("k").isEmpty(), "the work under the hold may still run");
        client.close();
    }

    @Test
    void aStoppedChildWithAFullPipeDelaysNoLoss() throws Exception {
        // This wall clock stands still, so the monotonic clock must end the hold.
        Site.Watched watched = site.watched(site.builder(site.url()).wallClock(() -> 0));
        CompletableFuture<Void> lost = watched.client().acquire("k", SHORT).lost();
        site.stop(watched.child());
        LockOptions big = LockOptions.defaults().note("x".repeat(500_000));
        List<Background<Hold>> stuck = Stream.generate(() -> site.later(() -> watched.client().acquire("big", big)))
                .limit(4).toList();
        Site.await(lost);
        for (Background<Hold> call : stuck) {
            call.interrupt();
            assertThrows(InterruptedException.class, call::end);
        }
        Site.signal("CONT", watched.child());
        assertTrue(watched.client().acquire("later").release());
    }

    @Test
    void aPausedParentLosesItsLockAndKnowsIt() throws Exception {
        Process parent = site.start(site.scene("pause", "k", 0));
        BufferedReader output = parent.inputReader();
        long fence = Long.parseLong(output.readLine());
        site.stop(parent.pid());
        try (Hold next = site.client().acquire("k")) {
            assertTrue(next.fence() > fence);
            parent.getOutputStream().close();
            Site.signal("CONT", parent.pid());
            assertEquals("false", output.readLine());
        }
    }

    @Test
    void aShutdownHookKeepsItsLocksAfterASignal() throws Exception {
        Process parent = site.start(site.scene("hook", "k", 0));
        BufferedReader output = parent.inputReader();
        assertEquals("ready", output.readLine());
        Site.signal("TERM", -parent.pid());
        assertEquals("true 1 true", output.readLine());
        assertEquals(128 + 15, site.end(parent));
    }

    @Test
    void tenThousandHoldsNeedNoFurtherThread() throws Exception {
        Process parent = site.start(Site.java(Scenes.class.getName(), "memory:", "many holds", "", "10000"));
        BufferedReader output = parent.inputReader();
        int threads = Integer.parseInt(output.readLine());
        assertTrue(threads <= 2, threads + " more threads");
        assertEquals("1", output.readLine());
        assertEquals(0, site.end(parent));
    }

    @Test
    void closeEndsTheChild() throws Exception {
        Site.Watched watched = site.watched(site.builder(site.url()));
        ProcessHandle child = ProcessHandle.of(watched.child()).orElseThrow();
        assertTrue(watched.client().acquire("k").release());
        watched.client().close();
        Site.await(child.onExit());
        assertFalse(child.isAlive());
    }

    @Test
    void aMissingOrBrokenProgramSaysHowToInstallIt(@TempDir Path folder) {
        String missing = programError(Leasehold.builder().program(folder.resolve("leasehold").toString()));
        assertTrue(missing.contains("could not start") && missing.contains("leasehold:leasehold"), missing);
        String broken = programError(Leasehold.builder().program("bash", "-c", "exit 64"));
        assertTrue(broken.contains("exit code 64 at startup") && broken.contains("leasehold:leasehold"), broken);
    }

    @Test
    void aPasswordIsInNoArgumentAndNoError() throws Exception {
        String url = site.url().replace("//", "//nobody:sesame@");
        Site.Watched watched = site.watched(site.builder(url));
        for (String file : List.of("cmdline", "environ")) {
            byte[] text = Files.readAllBytes(Path.of("/proc", String.valueOf(watched.child()), file));
            assertFalse(new String(text).contains("sesame"), file);
        }
        String refused = assertThrows(LeaseholdException.class, () -> watched.client().tryAcquire("k")).getMessage();
        String unknown = assertThrows(LeaseholdException.class, site.builder("x" + url)::open).getMessage();
        assertFalse((refused + unknown + site.log()).contains("sesame"), refused + unknown);
    }

    @Test
    void aCheckAfterTheOwnBreakAlwaysFails() throws Exception {
        Leasehold client = site.keep(site.builder("memory:").open());
        for (int round = 0; round < 300; round++) {
            Hold hold = client.acquire("k", round % 10 == 0 ? Site.LONG.detached() : Site.LONG);
            client.breakLock("k", "a test");
            assertThrows(LostException.class, hold::check);
            assertFalse(hold.release());
        }
    }

    @Test
    void aBadRequestEndsNoHold() throws Exception {
        Leasehold client = site.client();
        try (Hold hold = client.acquire("?", Site.LONG)) {
            for (String key : List.of("", "\ud800", "x".repeat(2 << 20))) {
                assertEquals("invalid", assertThrows(LeaseholdException.class, () -> client.tryAcquire(key)).problem());
            }
            assertThrows(IllegalArgumentException.class, () -> Site.LONG.waitAtMost(Duration.ofSeconds(-1)));
            assertTrue(client.acquire("\"\\\ud83d\udd12").release());
            hold.check();
        }
    }

    private static String programError(Leasehold.Builder builder) {
        LeaseholdException error = assertThrows(LeaseholdException.class, builder::open);
        assertEquals("program", error.problem());
        return error.getMessage();
    }
}
