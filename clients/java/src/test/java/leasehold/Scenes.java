package leasehold;

import java.lang.management.ManagementFactory;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicLong;
import leasehold.internal.Threads;

/** The programs that the tests start: {@code Scenes STORE SCENE KEY CODE}. */
final class Scenes {
    private static final LockOptions LONG = LockOptions.defaults().ttl(Duration.ofHours(1));

    private Scenes() {
    }

    public static void main(String[] args) throws Exception {
        AtomicLong shift = new AtomicLong();
        Leasehold client = Leasehold.builder().store(args[0]).responseTimeout(Duration.ofMinutes(1))
                .wallClock(() -> System.currentTimeMillis() + shift.get()).open();
        String key = args[2];
        int code = Integer.parseInt(args[3]);
        switch (args[1]) {
            case "exit with a hold" -> {
                client.acquire(key, LONG);
                System.exit(code);
            }
            case "end with a hold" -> client.acquire(key, LONG);
            case "lock at exit" -> {
                atExit(() -> Runtime.getRuntime().halt(client.tryAcquire(key).orElseThrow().release() ? code : 1));
            }
            case "die beside a child" -> dieBesideAChild(client, key);
            case "hook" -> {
                Hold hold = client.acquire(key, LONG);
                atExit(() -> System.out.println(client.tryAcquire(key + "/more", LONG).orElseThrow().release()
                        + " " + client.inspect(key).holders().size() + " " + hold.release()));
                System.out.println("ready");
                System.in.read();
            }
            case "pause" -> {
                Hold hold = client.acquire(key, LockOptions.defaults().ttl(Duration.ofSeconds(6)));
                System.out.println(hold.fence());
                System.in.read();
                System.out.println(hold.isHeld());
            }
            case "many holds" -> manyHolds(client, code, shift);
            case "close" -> printThreadsAfterClose(client, key);
            default -> throw new IllegalArgumentException(args[1]);
        }
    }

    /** The death of the first child starts the threads of the log and of the listeners. */
    private static void printThreadsAfterClose(Leasehold client, String key) throws Exception {
        CompletableFuture<Void> lost = client.acquire(key + "/lost", LONG).lost();
        ProcessHandle.current().children().forEach(ProcessHandle::destroyForcibly);
        lost.get();
        Hold hold = client.acquire(key, LONG);
        hold.lost().thenRun(hold::release);
        client.close();
        System.out.println(Thread.getAllStackTraces().keySet().stream().map(Thread::getName)
                .filter(name -> name.startsWith("leasehold")).toList());
    }

    private static void atExit(Runnable hook) {
        Runtime.getRuntime().addShutdownHook(new Thread(hook));
    }

    /** The test ends the input when it has seen the wait. The child lives until the test ends the group. */
    private static void dieBesideAChild(Leasehold client, String key) throws Exception {
        Threads.create("test-wait", client.lock(key, LONG)::lock).start();
        System.in.read();
        new ProcessBuilder("sleep", "300").start();
        new ProcessBuilder("bash", "-c", "kill -KILL " + ProcessHandle.current().pid()).start().waitFor();
        Thread.sleep(Long.MAX_VALUE);
    }

    /** Prints how many threads and children the holds have added, after each hold has been asked about. */
    private static void manyHolds(Leasehold client, int count, AtomicLong shift) throws Exception {
        int threads = ManagementFactory.getThreadMXBean().getThreadCount();
        List<Hold> holds = new ArrayList<>();
        List<CompletableFuture<Void>> losses = new ArrayList<>();
        for (int i = 0; i < count; i++) {
            holds.add(client.acquire("many/" + i, LONG));
            losses.add(holds.get(i).lost());
        }
        shift.set(Duration.ofMinutes(25).toMillis());
        while (holds.stream().anyMatch(hold -> hold.remaining().toMinutes() < 40)) {
            Thread.sleep(50);
        }
        System.out.println(ManagementFactory.getThreadMXBean().getThreadCount() - threads);
        System.out.println(ProcessHandle.current().children().count());
        shift.set(Duration.ofHours(2).toMillis());
        losses.forEach(CompletableFuture::join);
    }
}
