package leasehold;

import static java.time.Duration.ZERO;
import static java.util.concurrent.CompletableFuture.completedFuture;
import static java.util.concurrent.TimeUnit.MICROSECONDS;
import static java.util.concurrent.TimeUnit.MILLISECONDS;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Queue;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.TimeoutException;
import java.util.function.Consumer;
import leasehold.concurrent.Pending;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;

/** The forms with a future. However a caller gives up, no grant may stay. */
class AsyncTest {
    @AutoClose
    private final Site site = new Site();

    @Test
    void theFuturesHaveTheResultsOfTheBlockingForms() throws Exception {
        Leasehold client = site.client();
        Hold first = Site.await(client.tryAcquireAsync("k", Site.LONG)).orElseThrow();
        assertEquals(Optional.empty(), Site.await(client.tryAcquireAsync("k")));
        assertInstanceOf(NotAcquiredException.class,
                Site.await(client.acquireAsync("k", Site.LONG.waitAtMost(ZERO)).handle((hold, failure) -> failure)));
        assertEquals("invalid", failure(LeaseholdException.class, client.tryAcquireAsync("")).problem());
        Pending<Holds> both = client.acquireAllAsync(List.of("k", "l"), Site.LONG);
        assertTrue(Site.await(client.inspectAsync("k")).isLocked());
        assertTrue(Site.await(first.releaseAsync()));
        assertFalse(Site.await(first.releaseAsync()));
        assertTrue(Site.await(both).fence("k") > first.fence());
        both.close();
        Site.until("both are free", () -> !client.inspect("k").isLocked() && !client.inspect("l").isLocked());
        RateLimiter limiter = client.rateLimiter("r", "1/h");
        assertTrue(Site.await(limiter.tryAcquireAsync(1, ZERO)));
        assertFalse(Site.await(limiter.tryAcquireAsync(1, ZERO)));
    }

    @Test
    void eachWayToGiveUpReleasesACrossingGrant() throws Exception {
        FakeChild child = new FakeChild(site);
        List<Consumer<Pending<Hold>>> ways = List.of(Pending::close, pending -> pending.cancel(false),
                pending -> pending.orTimeout(1, MILLISECONDS),
                pending -> pending.completeOnTimeout(null, 1, MILLISECONDS),
                pending -> pending.thenApply(Hold::fence).thenAccept(Long::signum).orTimeout(1, MILLISECONDS),
                pending -> pending.copy().cancel(true),
                pending -> {
                    assertThrows(TimeoutException.class, () -> pending.get(1, MILLISECONDS));
                    assertThrows(CancellationException.class, () -> pending.get(1, MILLISECONDS));
                },
                pending -> {
                    Thread.currentThread().interrupt();
                    assertThrows(InterruptedException.class, pending::get);
                });
        long number = 0;
        for (Consumer<Pending<Hold>> way : ways) {
            way.accept(child.client().acquireAsync("k"));
            expectCancelAndRelease(child, ++number);
        }
        child.client().tryAcquireAsync("k").cancel(false);
        expectCancelAndRelease(child, ++number);
        child.client().withLockAsync("k", hold -> new CompletableFuture<>()).cancel(false);
        expectCancelAndRelease(child, ++number);
    }

    /** The answer has been read, and a thread is about to complete the future. */
    @Test
    void aGrantForAnEndedFutureIsReleased() {
        CompletableFuture<String> grant = new CompletableFuture<>();
        List<String> released = new ArrayList<>();
        Pending.of(grant, () -> { }, released::add).cancel(false);
        grant.complete("late");
        assertEquals(List.of("late"), released);
    }

    @Test
    void aStageThatEndsAfterTheGrantStillRuns() throws Exception {
        Leasehold client = site.client();
        Pending<Hold> pending = client.acquireAsync("k", Site.LONG);
        Hold hold = Site.await(pending);
        Queue<Runnable> queue = new ConcurrentLinkedQueue<>();
        assertTrue(pending.thenAcceptAsync(Hold::close, queue::add).cancel(false));
        assertTrue(hold.isHeld());
        queue.remove().run();
        assertFalse(client.inspect("k").isLocked());
    }

    @Test
    void aTimedOutGetKeepsTheWaitForAStage() throws Exception {
        CompletableFuture<String> grant = new CompletableFuture<>();
        Pending<String> pending = Pending.of(grant, () -> { }, value -> { });
        CompletableFuture<Integer> stage = pending.thenApply(String::length);
        assertThrows(TimeoutException.class, () -> pending.get(1, MILLISECONDS));
        assertThrows(TimeoutException.class, () -> stage.get(1, MILLISECONDS));
        grant.complete("late");
        assertEquals(4, Site.await(stage));
    }

    @Test
    void aGetAroundTheGrantReturnsOrReleasesIt() throws Exception {
        for (int i = 0; i < 500; i++) {
            CompletableFuture<String> grant = new CompletableFuture<>();
            CompletableFuture<String> owner = new CompletableFuture<>();
            Pending<String> pending = Pending.of(grant, () -> { }, owner::complete);
            grant.completeAsync(() -> "hold");
            try {
                assertTrue(owner.complete(pending.get(i % 100, MICROSECONDS)));
            } catch (TimeoutException e) {
                assertEquals("hold", Site.await(owner));
            }
        }
    }

    @Test
    void onlyCloseReleasesADeliveredGrant() throws Exception {
        Leasehold client = site.client();
        Pending<Hold> pending = client.acquireAsync("k", Site.LONG);
        Hold hold = Site.await(pending);
        assertFalse(pending.cancel(true));
        assertTrue(hold.isHeld());
        pending.close();
        assertFalse(hold.isHeld());
        assertTrue(Site.await(client.acquireAsync("k")).release());
    }

    @Test
    void timeoutsAroundTheGrantLeaveNoHolder() throws Exception {
        Leasehold client = site.client();
        for (int i = 0; i < 400; i++) {
            CompletableFuture<?> attempt = i % 2 == 0
                    ? client.acquireAsync("k" + i, Site.LONG).thenCompose(Hold::releaseAsync)
                    : client.withLockAsync("k" + i, Site.LONG, hold -> completedFuture(hold.fence()));
            Throwable failure = Site.await(attempt.orTimeout(10L * i, MICROSECONDS).handle((value, why) -> why));
            assertTrue(failure == null || failure instanceof TimeoutException, String.valueOf(failure));
        }
        for (int i = 0; i < 400; i++) {
            assertTrue(Site.await(client.acquireAsync("k" + i)).release());
        }
    }

    @Test
    void workThatHasBegunKeepsItsLockUntilItsEnd() throws Exception {
        Leasehold client = site.client();
        CompletableFuture<Hold> begun = new CompletableFuture<>();
        CompletableFuture<String> work = new CompletableFuture<>();
        CompletableFuture<String> result = client.withLockAsync("k", Site.LONG, hold -> {
            begun.complete(hold);
            return work;
        });
        Hold hold = Site.await(begun);
        assertTrue(result.cancel(true));
        assertTrue(hold.isHeld() && client.inspect("k").isLocked());
        work.complete("done");
        assertTrue(Site.await(client.acquireAsync("k")).release());
    }

    @Test
    void theResultOfWorkFollowsItsRelease() throws Exception {
        Leasehold client = site.client();
        assertEquals("k", Site.await(client.withLockAsync("k", hold -> completedFuture(hold.key()))));
        assertFalse(client.inspect("k").isLocked());
        failure(IllegalStateException.class, client.withLockAsync("k", hold -> {
            throw new IllegalStateException("a test");
        }));
        failure(NullPointerException.class, client.withLockAsync("k", hold -> null));
        assertFalse(client.inspect("k").isLocked());
        failure(LostException.class, client.withLockAsync("k", hold -> completedFuture(client.breakLock("k", "test"))));
    }

    @Test
    void callbacksThatBlockHoldUpNothing() throws Exception {
        FakeChild child = new FakeChild(site);
        CompletableFuture<Void> end = new CompletableFuture<>();
        site.keep(() -> end.complete(null));
        for (long number = 1; number <= 20; number++) {
            CompletableFuture<String> thread = new CompletableFuture<>();
            child.client().acquireAsync("k" + number).thenRun(() -> {
                thread.complete(Thread.currentThread().getName());
                end.join();
            });
            child.grant(child.expect("acquire"), number, ZERO);
            assertEquals("leasehold-async", Site.await(thread));
        }
        child.flush();
    }

    @Test
    void aGrantThatArrivesLostIsAskedForAgain() throws Exception {
        FakeChild child = new FakeChild(site);
        Pending<Hold> pending = child.client().acquireAsync("k");
        Map<String, Object> request = child.expect("acquire");
        child.suspend(Duration.ofHours(2));
        child.grant(request, 1, ZERO);
        child.answer(child.expect("remaining"), "[0]");
        child.expect("release");
        child.grant(child.expect("acquire"), 2, ZERO);
        assertEquals(2, Site.await(pending).fence());
    }

    @Test
    void theEndOfTheChildOrTheClientFailsAWait() throws Exception {
        site.client().acquire("k", Site.LONG);
        Site.Watched watched = site.watched(site.builder(site.url()));
        Pending<Hold> first = watched.client().acquireAsync("k");
        Site.signal("KILL", watched.child());
        failure(UnavailableException.class, first);
        Pending<Hold> second = watched.client().acquireAsync("k");
        watched.client().close();
        assertEquals("closed", failure(LeaseholdException.class, second).problem());
        assertEquals("closed", failure(LeaseholdException.class, watched.client().tryAcquireAsync("k")).problem());
    }

    private static void expectCancelAndRelease(FakeChild child, long number) throws Exception {
        Map<String, Object> request = child.expect("acquire");
        assertEquals(request.get("id"), child.expect("cancel").get("id"));
        child.grant(request, number, ZERO);
        assertEquals(number, child.expect("release").get("hold"));
    }

    private static <E extends Throwable> E failure(Class<E> kind, Future<?> future) {
        return assertInstanceOf(kind, assertThrows(ExecutionException.class, () -> Site.await(future)).getCause());
    }
}
