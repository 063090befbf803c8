package leasehold;

import static java.time.Duration.ZERO;
import static java.time.Duration.ofHours;
import static java.time.Duration.ofMinutes;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;

/** The rules of a client in docs/pipe.md, with a child that the test plays. */
class RulesTest {
    @AutoClose
    private final Site site = new Site();

    @Test
    void theDeadlineCountsFromTheRequest() throws Exception {
        FakeChild child = new FakeChild(site);
        Background<Hold> asking = site.later(() -> child.client().acquire("k"));
        Map<String, Object> request = child.expect("acquire");
        child.suspend(ofMinutes(30));
        child.grant(request, 1, ofMinutes(10));
        long left = asking.end().remaining().toMinutes();
        assertTrue(35 <= left && left <= 40, left + " minutes");
    }

    @Test
    void aFastClockOfTheChildStretchesNoHold() throws Exception {
        FakeChild child = new FakeChild(site);
        Background<Hold> asking = site.later(() -> child.client().acquire("k"));
        child.grant(child.expect("acquire"), 1, ofMinutes(10));
        assertTrue(asking.end().remaining().toMinutes() <= 60);
    }

    @Test
    void aLossIsSignalledAfterALackOfMemory() throws Exception {
        FakeChild child = new FakeChild(site);
        CompletableFuture<Void> lost = child.hold(1).lost();
        child.starveTimer();
        child.say("{\"lost\":1}");
        Site.await(lost);
    }

    @Test
    void anAnswerCountsFromItsQuestion() throws Exception {
        FakeChild child = new FakeChild(site);
        Hold hold = child.hold(1);
        child.suspend(ofMinutes(21));
        Map<String, Object> question = child.expect("remaining");
        child.suspend(ofMinutes(10));
        child.answer(question, "[3600000]");
        child.flush();
        long left = hold.remaining().toMinutes();
        assertTrue(45 <= left && left <= 50, left + " minutes");
    }

    @Test
    void aSuspendEndsAHoldForGood() throws Exception {
        FakeChild child = new FakeChild(site);
        Hold hold = child.hold(1);
        CompletableFuture<Void> lost = hold.lost();
        child.suspend(ofMinutes(21));
        Map<String, Object> question = child.expect("remaining");
        child.suspend(ofMinutes(40));
        Site.await(lost);
        child.answer(question, "[7200000]");
        child.flush();
        assertThrows(LostException.class, hold::check);
        Background<Boolean> releasing = site.later(hold::release);
        child.answer(child.expect("release"), "true");
        assertFalse(releasing.end());
    }

    @Test
    void aLateGrantIsUsedOnlyAfterAQuestion() throws Exception {
        FakeChild child = new FakeChild(site);
        Background<Hold> asking = site.later(() -> child.client().acquire("k"));
        Map<String, Object> request = child.expect("acquire");
        child.suspend(ofHours(2));
        child.grant(request, 1, ZERO);
        child.answer(child.expect("remaining"), "[0]");
        assertEquals(1L, child.expect("release").get("hold"));
        request = child.expect("acquire");
        child.suspend(ofHours(2));
        child.grant(request, 2, ZERO);
        child.answer(child.expect("remaining"), "[3600000]");
        assertEquals(2, asking.end().fence());
        asking.end().check();
    }

    @Test
    void aGrantThatCrossesItsCancellationIsReleased() throws Exception {
        FakeChild child = new FakeChild(site);
        Background<Hold> asking = site.later(() -> child.client().acquire("k"));
        Map<String, Object> request = child.expect("acquire");
        asking.interrupt();
        assertThrows(InterruptedException.class, asking::end);
        assertEquals(request.get("id"), child.expect("cancel").get("id"));
        child.grant(request, 7, ZERO);
        assertEquals(7L, child.expect("release").get("hold"));
    }

    @Test
    void aGrantAfterTheResponseTimeoutIsReleased() throws Exception {
        FakeChild child = new FakeChild(site, new Site.Lines(site.log()::add), Duration.ofMillis(100));
        Background<Boolean> asking = site.later(() -> child.client().lock("k").tryLock(1, TimeUnit.MILLISECONDS));
        Map<String, Object> request = child.expect("acquire");
        assertTrue(assertThrows(UnavailableException.class, asking::end).getMessage().contains("responseTimeout"));
        child.expect("cancel");
        child.grant(request, 7, ZERO);
        assertEquals(7L, child.expect("release").get("hold"));
    }

    @Test
    void anInterruptedThreadReleases() throws Exception {
        FakeChild child = new FakeChild(site);
        Hold hold = child.hold(1);
        Background<Boolean> releasing = site.later(() -> {
            Thread.currentThread().interrupt();
            return hold.release() && Thread.interrupted();
        });
        Map<String, Object> request = child.expect("release");
        releasing.interrupt();
        child.answer(request, "true");
        assertTrue(releasing.end());
    }

    @Test
    void aBlockedLoggerDelaysNoLoss() throws Exception {
        Semaphore blocked = new Semaphore(0);
        site.keep(() -> blocked.release(10_000));
        FakeChild child = new FakeChild(site, new Site.Lines(line -> blocked.acquireUninterruptibly()));
        CompletableFuture<Void> lost = child.hold(1).lost();
        child.say("{\"log\":\"trouble\",\"level\":\"warn\"}");
        Site.until("the logger blocks", blocked::hasQueuedThreads);
        child.say("{\"log\":\"more\",\"level\":\"warn\"}\n".repeat(2000) + "{\"lost\":1}");
        Site.await(lost);
    }

    @Test
    void aBlockedListenerDelaysNoLoss() throws Exception {
        Semaphore blocked = new Semaphore(0);
        site.keep(() -> blocked.release(100));
        FakeChild child = new FakeChild(site);
        List<Hold> holds = new ArrayList<>();
        for (int number = 1; number <= 10; number++) {
            holds.add(child.hold(number));
            holds.get(number - 1).lost().thenRun(blocked::acquireUninterruptibly);
        }
        CompletableFuture<Void> same = holds.get(0).lost();
        CompletableFuture<Void> other = child.hold(11).lost();
        for (int number = 1; number <= 10; number++) {
            child.say("{\"lost\":" + number + "}");
        }
        Site.until("all listeners block", () -> blocked.getQueueLength() == 10);
        Site.await(same);
        child.suspend(ofHours(2));
        Site.await(other);
    }

    @Test
    void aRetryThatDoesNotBeginKeepsTheException() throws Exception {
        FakeChild child = new FakeChild(site);
        Schedule schedule = Schedule.version("1").retries(1);
        for (String error : List.of("job-failed", "job-missed")) {
            Background<Boolean> job = site.later(() -> child.client().runJob("k", schedule, hold -> {
                throw new ArithmeticException();
            }));
            child.grant(child.expect("begin"), 1, ZERO);
            child.answer(child.expect("end"), "null");
            child.answer(child.expect("begin"), "{\"action\":\"error\",\"error\":\"" + error + "\"}");
            assertThrows(ArithmeticException.class, job::end);
        }
    }

    @Test
    void closeSignalsTheLossBeforeTheRelease() throws Exception {
        FakeChild child = new FakeChild(site);
        CompletableFuture<CompletableFuture<Void>> lost = new CompletableFuture<>();
        CompletableFuture<Void> stopped = new CompletableFuture<>();
        Background<Void> block = site.later(() -> child.client().withLock("k", hold -> {
            lost.complete(hold.lost());
            return stopped.get();
        }));
        child.grant(child.expect("acquire"), 1, ZERO);
        Site.await(lost);
        Background<Hold> waiting = site.later(() -> child.client().acquire("other"));
        child.expect("acquire");
        long start = System.nanoTime();
        Background<Void> closing = site.later(() -> {
            child.client().close();
            return null;
        });
        assertEquals("closed", assertThrows(LeaseholdException.class, waiting::end).problem());
        child.expect("cancel");
        closing.end();
        assertTrue(System.nanoTime() - start >= 3e9, "the work had no time to stop");
        Site.await(lost.get());
        stopped.complete(null);
        child.answer(child.expect("release"), "true");
        child.expect("eof");
        assertTrue(assertThrows(LostException.class, block::end).getMessage().contains("its client was closed"));
        assertEquals("closed", assertThrows(LeaseholdException.class, () -> child.client().tryAcquire("k")).problem());
    }

    @Test
    void unknownLinesEndNoHold() throws Exception {
        FakeChild child = new FakeChild(site);
        Hold hold = child.hold(Long.MAX_VALUE);
        child.say("a banner\n\n[1]\n{\"news\":{\"a\":[1.5e3,\"\\u00e9\\n\"]}}\n{\"id\":99,\"value\":1}\n{\"lost\":5}");
        child.flush();
        hold.check();
        assertEquals(Long.MAX_VALUE, hold.fence());
    }

    @Test
    void anAnswerOfAWrongShapeEndsTheChild() throws Exception {
        FakeChild child = new FakeChild(site);
        Hold hold = child.hold(1);
        Background<Hold> asking = site.later(() -> child.client().acquire("k"));
        child.answer(child.expect("acquire"), "{\"holds\":5}");
        assertThrows(UnavailableException.class, asking::end);
        assertFalse(hold.isHeld());
    }

    @Test
    void aResultThatIsNotRecordedIsALoss() throws Exception {
        FakeChild child = new FakeChild(site);
        Background<Boolean> job = site.later(() -> child.client().runJob("k", Schedule.version("1"), Hold::check));
        child.grant(child.expect("begin"), 1, ZERO);
        child.say("{\"id\":" + child.expect("end").get("id")
                + ",\"problem\":{\"type\":\"/problems#store-away\",\"detail\":\"no answer\"}}");
        assertTrue(assertThrows(LostException.class, job::end).getMessage().contains("no answer"));
    }

    @Test
    void aLostRunRecordsNoResult() throws Exception {
        FakeChild child = new FakeChild(site);
        Background<Boolean> job = site.later(() -> child.client().runJob("k", Schedule.version("1"),
                hold -> child.suspend(ofHours(2))));
        child.grant(child.expect("begin"), 1, ZERO);
        child.answer(child.expect("release"), "true");
        assertThrows(LostException.class, job::end);
    }
}
