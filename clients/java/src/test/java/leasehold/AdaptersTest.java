package leasehold;

import static java.time.Duration.ZERO;
import static java.time.Duration.ofHours;
import static java.time.Duration.ofSeconds;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.lang.ref.Reference;
import java.lang.ref.WeakReference;
import java.net.URL;
import java.net.URLClassLoader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.Callable;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import leasehold.shedlock.LeaseholdLockProvider;
import leasehold.spring.LeaseholdLockRegistry;
import net.javacrumbs.shedlock.core.DefaultLockingTaskExecutor;
import net.javacrumbs.shedlock.core.LockConfiguration;
import net.javacrumbs.shedlock.core.LockProvider;
import net.javacrumbs.shedlock.core.LockingTaskExecutor.TaskWithResult;
import net.javacrumbs.shedlock.core.SimpleLock;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The adapters, through the classes of their frameworks. */
class AdaptersTest {
    @AutoClose
    private final Site site = new Site();
    private final Leasehold client = site.client();
    private final LockProvider provider = new LeaseholdLockProvider(client);

    @Test
    void aRegistryRunsWorkUnderAReentrantLock() throws Exception {
        LeaseholdLockRegistry registry = new LeaseholdLockRegistry(client, "orders/");
        int holders = registry.executeLocked(42, () -> {
            assertThrows(TimeoutException.class,
                    site.later(() -> registry.executeLocked(42, Duration.ofMillis(50), () -> true))::end);
            return registry.executeLocked("42", () -> client.inspect("orders/42").holders().size());
        });
        assertEquals(1, holders);
        assertEquals(List.of(), client.inspect("orders/42").holders());
    }

    @Test
    void closeAfterReleaseLeavesAHoldToItsWork() throws Exception {
        Site.Watched closing = site.watched(site.builder(site.url()));
        Hold hold = closing.client().acquire("work", Site.LONG);
        assertFalse(closing.client().closeAfterRelease(ZERO));
        assertEquals("closed", assertThrows(LeaseholdException.class, () -> closing.client().acquire("new")).problem());
        // Longer than the three seconds that `close` gives.
        assertThrows(NotAcquiredException.class, () -> client.acquire("work", Site.LONG.waitAtMost(ofSeconds(4))));
        assertEquals(1, closing.client().openHolds());
        assertTrue(hold.release());
        Site.awaitEnd(closing.child());
    }

    @Test
    void aTaskIsSkippedOnlyWhileAnotherRuns() {
        LockProvider other = new LeaseholdLockProvider(site.client());
        long fence = 0;
        for (int round = 0; round < 5; round++) {
            SimpleLock lock = provider.lock(task(ofHours(1), ZERO)).orElseThrow();
            assertTrue(LeaseholdLockProvider.currentHold().fence() > fence);
            fence = LeaseholdLockProvider.currentHold().fence();
            assertTrue(other.lock(task(ofHours(1), ZERO)).isEmpty());
            lock.unlock();
        }
        assertThrows(IllegalStateException.class, LeaseholdLockProvider::currentHold);
    }

    @Test
    void aJobInsideATaskOfItsNameIsNested() throws Exception {
        Schedule hourly = Schedule.every(ofHours(1));
        SimpleLock lock = provider.lock(task(ofHours(1), ZERO)).orElseThrow();
        assertEquals("nested",
                assertThrows(NotAcquiredException.class, () -> client.runJob("task", hourly, turn -> { })).problem());
        assertTrue(client.runJob("other", hourly, turn -> { }));
        lock.unlock();
        assertTrue(client.migrate("task", "v1", turn -> { }));
    }

    @Test
    void lockAtLeastForAlsoFollowsATaskThatThrew() {
        Runnable failing = () -> {
            throw new ArithmeticException();
        };
        assertThrows(ArithmeticException.class,
                () -> new DefaultLockingTaskExecutor(provider).executeWithLock(failing, task(ofHours(1), ofHours(1))));
        assertTrue(new LeaseholdLockProvider(site.client()).lock(task(ofHours(1), ofHours(1))).isEmpty());
    }

    @Test
    void tooSoonSkipsATriggerButNotAUuidVersion() {
        provider.lock(task(ofHours(1), ofHours(1))).orElseThrow().unlock();
        assertTrue(provider.lock(task(ofHours(1), ofHours(1))).isEmpty());
        Schedule version = Schedule.version(UUID.randomUUID().toString()).atLeast(ofHours(1));
        assertEquals("job-missed",
                assertThrows(LeaseholdException.class, () -> client.runJob("task", version, run -> { })).problem());
    }

    @Test
    void ofManyTriggersOneRunsATaskThatFailsAtOnce() throws Exception {
        AtomicInteger runs = new AtomicInteger();
        List<Background<Boolean>> triggers = new ArrayList<>();
        for (int i = 0; i < 8; i++) {
            triggers.add(site.later(() -> fails(provider, runs)));
        }
        for (Background<Boolean> trigger : triggers) {
            trigger.end();
        }
        assertFalse(fails(provider, runs));
        assertEquals(1, runs.get());
        assertEquals("failed", job().get("state"));
        // The failure is older than this `lockAtLeastFor`.
        Site.until("the next trigger runs", () -> {
            provider.lock(task(ofHours(1), Duration.ofMillis(1))).ifPresent(SimpleLock::unlock);
            return job().get("state").equals("succeeded");
        });
    }

    private static boolean fails(LockProvider provider, AtomicInteger runs) {
        try {
            TaskWithResult<Void> work = () -> LeaseholdLockProvider.recordingFailure(() -> {
                runs.incrementAndGet();
                throw new ArithmeticException();
            });
            new DefaultLockingTaskExecutor(provider).executeWithLock(work, task(ofHours(1), ofHours(1)));
            return false;
        } catch (ArithmeticException e) {
            return true;
        } catch (Throwable e) {
            throw new AssertionError(e);
        }
    }

    @Test
    void theBeansOfTheReferenceKeepALockThroughTerm(@TempDir Path folder) throws Exception {
        String beans = Files.readString(Path.of("REFERENCE.md")).lines().filter(line -> line.startsWith("@Bean"))
                .collect(Collectors.joining("\n")).replace("redis://localhost:6379", site.url());
        Path source = Files.writeString(folder.resolve("Beans.java"), """
                import java.time.*;
                import java.util.concurrent.locks.Lock;
                import leasehold.*;
                import leasehold.shedlock.*;
                import leasehold.spring.*;
                import net.javacrumbs.shedlock.core.*;
                import org.springframework.context.annotation.*;
                import org.springframework.integration.support.locks.LockRegistry;
                import org.springframework.scheduling.concurrent.ThreadPoolTaskScheduler;

                class Beans {
                    @Bean ThreadPoolTaskScheduler taskScheduler() {
                        var scheduler = new ThreadPoolTaskScheduler();
                        scheduler.setWaitForTasksToCompleteOnShutdown(true);
                        scheduler.setAwaitTerminationSeconds(120);
                        return scheduler;
                    }
                    %s
                    public static void main(String[] args) {
                        var context = new AnnotationConfigApplicationContext(Beans.class);
                        context.registerShutdownHook();
                        Runnable work = () -> {
                            System.out.println(LeaseholdLockProvider.currentHold().fence());
                            new java.util.Scanner(System.in).hasNext();
                        };
                        var locking = new DefaultLockingTaskExecutor(context.getBean(LockProvider.class));
                        context.getBean(ThreadPoolTaskScheduler.class).execute(() -> locking.executeWithLock(work,
                                new LockConfiguration(Instant.now(), "task", Duration.ofHours(1), Duration.ZERO)));
                    }
                }""".formatted(beans));
        Process program = site.start(Site.java("-cp", System.getProperty("java.class.path"), source.toString()));
        site.number(program);
        Site.signal("TERM", program.pid());
        // A client that closes gives its locks away after three seconds.
        assertThrows(NotAcquiredException.class, () -> client.acquire("task", Site.LONG.waitAtMost(ofSeconds(5))));
        program.getOutputStream().close();
        site.end(program);
        assertEquals("succeeded", job().get("state"));
    }

    @Test
    void aTriggerInTheLastTenthWaitsAndRuns() throws Exception {
        LockConfiguration task = task(ofHours(1), ofSeconds(5));
        provider.lock(task).orElseThrow().unlock();
        long first = (Long) job().get("started_unix_ms");
        // sleep: until the last tenth. After a stall the trigger comes later, and runs too.
        Thread.sleep(Math.max(0, first + 4600 - System.currentTimeMillis()));
        provider.lock(task).orElseThrow().unlock();
        assertTrue((Long) job().get("started_unix_ms") >= first + 5000);
        assertEquals("fine", job().get("health"));
        assertEquals(null, job().get("overdue_unix_ms"));
    }

    @Test
    void aDeclaredScheduleGivesATaskAnAlarm() {
        LockConfiguration task = task(ofHours(1), ZERO);
        new LeaseholdLockProvider(client).expecting(task.getName(), Schedule.every(ofHours(1))).lock(task)
                .orElseThrow().unlock();
        assertEquals((Long) job().get("ended_unix_ms") + 65 * 60_000, job().get("overdue_unix_ms"));
    }

    @Test
    void lockAtMostForEndsATaskThatHangs() throws Exception {
        SimpleLock hanging = provider.lock(task(ofSeconds(5), ZERO)).orElseThrow();
        Hold hold = LeaseholdLockProvider.currentHold();
        LockProvider other = new LeaseholdLockProvider(site.client());
        Site.until("another instance runs", () -> other.lock(task(ofHours(1), ZERO)).isPresent());
        assertFalse(hold.isHeld());
        assertThrows(LostException.class, hanging::unlock);
        assertTrue(provider.lock(task(ofHours(1), ZERO)).isEmpty(), "the late unlock has freed the lock of another");
        LeaseholdLockProvider.currentHold().close();
    }

    @Test
    void aTaskHasAllOfItsLockAtMostFor() throws Exception {
        long start = System.nanoTime();
        SimpleLock lock = provider.lock(task(ofSeconds(8), ZERO)).orElseThrow();
        Site.await(LeaseholdLockProvider.currentHold().lost());
        assertTrue(System.nanoTime() - start >= 8e9);
        assertThrows(LostException.class, lock::unlock);
    }

    @Test
    void aTaskThatIsKeptAliveOutlastsLockAtMostFor() throws Exception {
        SimpleLock lock = LeaseholdLockProvider.keepingAlive(client).lock(task(ofSeconds(1), ZERO)).orElseThrow();
        // sleep: past lockAtMostFor and its margin.
        Thread.sleep(3500);
        assertTrue(provider.lock(task(ofHours(1), ZERO)).isEmpty());
        lock.unlock();
    }

    private Map<String, Object> job() {
        return client.jobs("task").get(0);
    }

    private static LockConfiguration task(Duration atMost, Duration atLeast) {
        return new LockConfiguration(Instant.now(), "task", atMost, atLeast);
    }

    /** Leaves a lock without its unlock, and lets another thread end a task. */
    public static final class Application implements Callable<Void> {
        private static final Leasehold CLIENT = Leasehold.builder().store("memory:")
                .responseTimeout(Duration.ofMinutes(1)).open();

        @Override
        public Void call() throws InterruptedException {
            try (CLIENT) {
                CLIENT.lock("left").lock();
                CLIENT.lock("left").hold().release();
                SimpleLock task = new LeaseholdLockProvider(CLIENT).lock(
                        new LockConfiguration(Instant.now(), "task", Duration.ofHours(1), Duration.ZERO)).orElseThrow();
                Thread other = new Thread(task::unlock);
                other.start();
                other.join();
            }
            return null;
        }
    }

    @Test
    void noThreadKeepsTheLoaderOfAClosedClient() throws Exception {
        assertEquals(0, site.end(site.start(Site.java("-cp", System.getProperty("java.class.path"),
                Container.class.getName()))));
    }

    /** Its thread outlives the application, as the threads of Tomcat do. */
    static final class Container {
        public static void main(String[] arguments) throws Exception {
            // On Java 17, a new reaper thread would keep the loader of its creator (JDK-8279488).
            new ProcessBuilder("true").start().waitFor();
            Site.until("a reaper is idle", () -> Thread.getAllStackTraces().keySet().stream().anyMatch(thread ->
                    thread.getName().startsWith("process reaper") && thread.getState() == Thread.State.TIMED_WAITING));
            Reference<ClassLoader> loader = deploy();
            Site.until("the class loader is collected", () -> {
                System.gc();
                return loader.refersTo(null);
            });
        }
    }

    private static Reference<ClassLoader> deploy() throws Exception {
        URL[] path = Stream.of(Leasehold.class, Site.class, SimpleLock.class)
                .map(type -> type.getProtectionDomain().getCodeSource().getLocation()).toArray(URL[]::new);
        ClassLoader usual = Thread.currentThread().getContextClassLoader();
        try (URLClassLoader loader = new URLClassLoader(path, null)) {
            Thread.currentThread().setContextClassLoader(loader);
            ((Callable<?>) loader.loadClass(Application.class.getName()).getConstructor().newInstance()).call();
            return new WeakReference<>(loader);
        } finally {
            Thread.currentThread().setContextClassLoader(usual);
        }
    }
}
