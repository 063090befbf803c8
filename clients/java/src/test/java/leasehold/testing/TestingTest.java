package leasehold.testing;

import static leasehold.testing.LeaseholdTesting.provideHold;
import static leasehold.testing.LeaseholdTesting.provideTurn;
import static leasehold.testing.LeaseholdTesting.reset;
import static leasehold.testing.LeaseholdTesting.simulateOutage;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertSame;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import leasehold.FencedLock;
import leasehold.Hold;
import leasehold.Leasehold;
import leasehold.LeaseholdException;
import leasehold.LostException;
import leasehold.Schedule;
import leasehold.Site;
import leasehold.UnavailableException;
import leasehold.shedlock.LeaseholdLockProvider;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.function.Executable;
import org.junit.jupiter.api.io.TempDir;

/** The helpers in {@code leasehold.testing}. */
class TestingTest {
    private static final Schedule YEARLY = Schedule.every(Duration.ofDays(365));

    @AutoClose
    private final Leasehold client = open("memory:");

    private static Leasehold open(String store) {
        return Leasehold.builder().store(store).program(Site.PROGRAM)
                .responseTimeout(Duration.ofMinutes(1)).open();
    }

    @Test
    void aResetMakesTheSecondTestLikeTheFirst() throws InterruptedException {
        for (int round = 0; round < 3; round++) {
            assertTrue(client.runJob("report", YEARLY, hold -> { }));
            client.tryAcquire("deploy").orElseThrow().close();
            client.freeze("deploy", "incident");
            FencedLock leaked = client.lock("leaked");
            assertTrue(leaked.tryLock());
            assertEquals(1, leaked.getHoldCount());
            Hold hold = leaked.hold();
            reset(client);
            assertFalse(hold.isHeld());
        }
    }

    @Test
    void aBlockReportsALossFromAReset() {
        assertThrows(LostException.class, () -> client.runWithLock("k", hold -> {
            reset(client);
            client.runWithLock("other", inner -> { });
        }));
    }

    @Test
    void anOutageLosesHoldsAndEnds() throws InterruptedException {
        Hold hold = client.acquire("k");
        var outage = simulateOutage(client);
        assertFalse(hold.isHeld());
        assertThrows(UnavailableException.class, () -> client.tryAcquire("k"));
        assertThrows(UnavailableException.class, () -> client.runJob("job", YEARLY, run -> { }));
        outage.close();
        assertTrue(client.tryAcquire("k").orElseThrow().fence() > hold.fence());
    }

    @Test
    void providedHoldsAreRealAndCurrent() throws InterruptedException {
        try (var outer = provideHold(client, "a", "b")) {
            assertEquals(1, client.inspect("b").holders().size());
            try (var turn = provideTurn(client, "report", YEARLY)) {
                assertSame(turn.hold(), LeaseholdLockProvider.currentHold());
            }
            assertSame(outer.hold(), LeaseholdLockProvider.currentHold());
            client.breakLock("a", "a test");
            assertThrows(LostException.class, LeaseholdLockProvider.currentHold()::check);
        }
        assertThrows(IllegalStateException.class, LeaseholdLockProvider::currentHold);
        assertTrue(client.tryAcquire("b").isPresent());
        assertTrue(client.runJob("report", YEARLY, hold -> { }));
        assertThrows(LeaseholdException.class, () -> provideTurn(client, "report", YEARLY));
    }

    @Test
    void otherStoresAreRejectedBeforeAnyEffect(@TempDir Path folder) throws InterruptedException {
        try (Leasehold real = open("sqlite:" + folder.resolve("locks.db")); Hold hold = real.acquire("held")) {
            for (Executable helper : List.<Executable>of(() -> reset(real), () -> simulateOutage(real),
                    () -> provideHold(real, "k"), () -> provideTurn(real, "job", YEARLY))) {
                assertEquals("invalid", assertThrows(LeaseholdException.class, helper).problem());
            }
            hold.check();
            assertEquals(List.of(), real.jobs(""));
        }
    }
}
