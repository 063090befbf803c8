package leasehold;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.lang.management.ThreadInfo;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.ReadWriteLock;
import java.util.stream.Stream;
import leasehold.internal.Threads;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;

/** The parts of the API that only Java has. */
class LockTest {
    @AutoClose
    private final Site site = new Site();
    private final Leasehold client = site.client();
    private final FencedLock lock = client.lock("k", Site.LONG);

    @Test
    void aLockIsReentrantForItsThreadOnly() throws Exception {
        lock.lock();
        assertTrue(client.lock("k").tryLock());
        assertEquals(2, lock.getHoldCount());
        assertFalse(site.later(() -> lock.tryLock(50, TimeUnit.MILLISECONDS)).end());
        assertThrows(IllegalMonitorStateException.class, site.later(() -> {
            lock.unlock();
            return null;
        })::end);
        lock.unlock();
        assertEquals(1, client.inspect("k").holders().size());
        lock.unlock();
        assertEquals(List.of(), client.inspect("k").holders());
        assertThrows(IllegalMonitorStateException.class, lock::unlock);
        assertThrows(UnsupportedOperationException.class, lock::newCondition);
    }

    @Test
    void isLockedAsksForAnyHolder() throws Exception {
        assertFalse(lock.isLocked() || lock.isHeldByCurrentThread());
        Hold reader = site.client().acquire("k", Site.LONG.shared());
        assertTrue(lock.isLocked());
        assertFalse(lock.isHeldByCurrentThread());
        reader.close();
        lock.lock();
        assertTrue(lock.isLocked() && lock.isHeldByCurrentThread());
        assertFalse(site.later(lock::isHeldByCurrentThread).end());
        lock.unlock();
        assertTrue(new Inspection(List.of(), List.of(), true).isLocked());
    }

    /** Users of Redisson write {@code if (lock.isHeldByCurrentThread()) lock.unlock()}. */
    @Test
    void aThreadThatKnowsOfALossMaySkipTheUnlock() throws Exception {
        FencedLock usual = client.lock("k");
        for (int round = 0; round < 3; round++) {
            usual.lock();
            assertEquals(1, usual.getHoldCount());
            client.breakLock("k", "a test");
            Site.await(usual.hold().lost());
            assertFalse(usual.isHeldByCurrentThread());
            if (round == 1) {
                client.runWithLock("k", Hold::check);
            }
        }
        assertThrows(LostException.class, usual::unlock);
    }

    @Test
    void aBlockNeedsNoResult() throws Exception {
        List<Long> fences = new ArrayList<>();
        client.runWithLock("k", hold -> fences.add(0, hold.fence()));
        assertTrue(client.withLock("k", Hold::fence) > fences.get(0));
        assertThrows(IOException.class, () -> client.runWithLock("k", Site.LONG, hold -> {
            assertTrue(lock.isLocked());
            throw new IOException("a test");
        }));
        assertFalse(lock.isLocked());
    }

    @Test
    void threadsExcludeEachOtherInTheOrderOfFences() throws Exception {
        List<Long> fences = new ArrayList<>();
        List<Background<Object>> threads = Stream.generate(() -> site.later(() -> {
            for (int i = 0; i < 10; i++) {
                assertTrue(lock.tryLock(Long.MAX_VALUE, TimeUnit.DAYS));
                int before = fences.size();
                Thread.yield();
                fences.add(before, lock.hold().fence());
                lock.unlock();
            }
            return null;
        })).limit(8).toList();
        for (Background<Object> thread : threads) {
            thread.end();
        }
        assertEquals(80, fences.size());
        assertEquals(fences.stream().sorted().toList(), fences);
    }

    @Test
    void anInterruptEndsNeitherLockNorUnlock() throws Exception {
        Hold ahead = site.client().acquire("k", Site.LONG);
        Background<Boolean> waiting = site.later(() -> {
            lock.lock();
            assertFalse(ahead.isHeld());
            lock.unlock();
            return Thread.interrupted();
        });
        Site.until("it waits", () -> client.inspect("k").waiters().size() == 1);
        waiting.interrupt();
        assertEquals(1, client.inspect("k").waiters().size());
        ahead.close();
        assertTrue(waiting.end());
        assertEquals(List.of(), client.inspect("k").holders());
    }

    @Test
    void interruptsAtAnyMomentLeaveNoHoldBehind() throws Exception {
        for (int round = 0; round < 100; round++) {
            Background<Boolean> asking = site.later(() -> {
                try {
                    lock.lockInterruptibly();
                } catch (InterruptedException e) {
                    return false;
                }
                lock.unlock();
                return true;
            });
            TimeUnit.MICROSECONDS.sleep(round % 4 * 1000);
            asking.interrupt();
            asking.end();
        }
        assertTrue(site.later(() -> site.client().acquire("k").release()).end());
    }

    /** A virtual thread is pinned to its carrier if it waits while it has a monitor. */
    @Test
    void aThreadThatWaitsHasNoMonitor() throws Exception {
        lock.lock();
        Thread waiter = Threads.create("test-wait", new FutureTask<>(() -> lock.tryLock(1, TimeUnit.HOURS)));
        waiter.start();
        Site.until("it waits", () -> waiter.getState() == Thread.State.WAITING);
        long[] ids = {waiter.getId()};
        ThreadInfo info = ManagementFactory.getThreadMXBean().getThreadInfo(ids, true, false)[0];
        assertEquals(List.of(), List.of(info.getLockedMonitors()));
    }

    @Test
    void aLostLockIsNotEnteredAgain() throws Exception {
        FencedLock limited = client.lock("k", LockOptions.defaults().maxHold(Duration.ofSeconds(5)));
        limited.lock();
        Site.await(limited.hold().lost());
        assertThrows(LostException.class, limited::lock);
        assertThrows(LostException.class, limited::unlock);
        lock.lock();
        lock.unlock();
    }

    @Test
    void theEndOfAThreadEndsItsLock() throws Exception {
        FencedLock forgotten = client.lock("k", LockOptions.defaults().ttl(Duration.ofSeconds(6)));
        Hold hold = site.later(() -> {
            forgotten.lock();
            return forgotten.hold();
        }).end();
        assertTrue(site.later(() -> site.client().acquire("k").release()).end());
        assertFalse(hold.isHeld());
    }

    @Test
    void aWriterMayReadAndAReaderMayNotWrite() throws Exception {
        ReadWriteLock both = client.readWriteLock("k");
        both.readLock().lock();
        assertTrue(client.tryAcquire("k", Site.LONG.shared()).orElseThrow().release());
        assertEquals("nested", assertThrows(NotAcquiredException.class, both.writeLock()::lock).problem());
        assertThrows(IllegalMonitorStateException.class, both.writeLock()::unlock);
        both.readLock().unlock();
        both.writeLock().lock();
        both.readLock().lock();
        both.writeLock().unlock();
        assertFalse(site.later(() -> both.writeLock().tryLock()).end());
        both.readLock().unlock();
        assertEquals(List.of(), client.inspect("k").holders());
    }

    @Test
    void aSemaphoreCountsItsUnits() throws Exception {
        LockOptions pool = Site.LONG.slots(3);
        try (Hold two = client.acquire("k", pool.units(2))) {
            assertTrue(client.tryAcquire("k", pool.units(2)).isEmpty());
            assertTrue(client.tryAcquire("k", pool).orElseThrow().release());
            two.check();
        }
    }

    @Test
    void aReentryGetsNoUnitsThatItsThreadLacks() {
        LockOptions pool = Site.LONG.slots(3);
        client.lock("k", pool.units(2)).lock();
        assertFalse(client.lock("k", pool.units(3)).tryLock());
        assertFalse(client.lock("k", Site.LONG.slots(2)).tryLock());
        assertTrue(client.lock("k", pool).tryLock());
    }

    @Test
    void severalKeysAreLostAndReleasedTogether() throws Exception {
        Holds holds = client.acquireAll(List.of("b", "a"), LockOptions.defaults().ttl(Duration.ofSeconds(15)));
        assertEquals(List.of("b", "a"), holds.all().stream().map(Hold::key).toList());
        assertEquals(client.inspect("a").holders().get(0).fence().getAsLong(), holds.fence("a"));
        CompletableFuture<Void> lost = holds.lost();
        site.client().breakLock("b", "a test");
        Site.await(lost);
        assertThrows(LostException.class, holds::close);
        assertFalse(holds.all().get(1).isHeld());
    }

    @Test
    void aJobIsRetriedAndThenThrowsItsException() throws Exception {
        AtomicInteger runs = new AtomicInteger();
        Schedule schedule = Schedule.version("1").retries(1);
        Leasehold.Task<IOException> failing = hold -> {
            throw new IOException("run " + runs.incrementAndGet());
        };
        assertEquals("run 2", assertThrows(IOException.class, () -> client.runJob("job", schedule, failing))
                .getMessage());
        assertEquals("job-failed", assertThrows(LeaseholdException.class,
                () -> client.runJob("job", schedule, failing)).problem());
    }

    @Test
    void aPausedRetryThrowsTheFailure() {
        Schedule schedule = Schedule.every(Duration.ofDays(300)).retries(2);
        IOException failure = assertThrows(IOException.class, () -> client.runJob("job", schedule, hold -> {
            client.job("job").pause("audit");
            throw new IOException();
        }));
        assertTrue(failure.getSuppressed()[0].getMessage().contains("is paused"));
    }

    @Test
    void aRetryDoesNotRunTheNextPeriod() {
        AtomicInteger runs = new AtomicInteger();
        Schedule schedule = Schedule.every(Duration.ofSeconds(1)).retries(2); // no longer than the backoff
        IOException failure = assertThrows(IOException.class, () -> client.runJob("job", schedule, hold -> {
            throw new IOException("run " + runs.incrementAndGet());
        }));
        assertEquals("run 1", failure.getMessage());
        assertEquals("job-missed", ((LeaseholdException) failure.getSuppressed()[0]).problem());
    }

    @Test
    void anErrorFailsAJob() {
        assertThrows(NoClassDefFoundError.class, () -> client.runJob("job", Schedule.version("1"), hold -> {
            throw new NoClassDefFoundError();
        }));
        assertEquals("failed", client.jobs("job").get(0).get("state"));
    }

    @Test
    void closeGivesARunBack() throws Exception {
        client.begin("job", Schedule.version("1"), Site.LONG).orElseThrow();
        client.close();
        assertEquals("interrupted", site.client().jobs("job").get(0).get("state"));
    }

    @Test
    void anInterruptedJobIsGivenBack() throws Exception {
        assertThrows(InterruptedException.class, () -> client.runJob("job", Schedule.version("1"), hold -> {
            Thread.currentThread().interrupt();
            Thread.sleep(1);
        }));
        assertTrue(client.runJob("job", Schedule.version("1"), Hold::check));
    }

    @Test
    void aPollThatEndsEarlyLosesNoEvent() throws Exception {
        Events events = client.events("k");
        assertEquals("free", events.next().type());
        assertTrue(events.poll(Duration.ofMillis(10)).filter(event -> !event.type().equals("trouble")).isEmpty());
        lock.lock();
        assertEquals(lock.hold().fence(), events.next().party().orElseThrow().fence().getAsLong());
        Background<Events.Event> waiting = site.later(events::next);
        events.close();
        assertThrows(LeaseholdException.class, waiting::end);
        lock.unlock();
    }
}
