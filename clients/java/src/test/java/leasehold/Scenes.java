package leasehold;

import java.lang.management.ManagementFactory;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicLong;
import leasehold.internal.Program;
import leasehold.internal.Threads;

/** The programs that the tests start: {@code Scenes STORE SCENE KEY CODE}, or a silent child. */
final class Scenes {
    private static final LockOptions LONG = LockOptions.defaults().ttl(Duration.ofHours(1));
    /** These scenes first print the id of their child. */
    private static final List<String> TELL_THEIR_CHILD = List.of("exit with a hold", "end with a hold", "lock at exit",
            "die beside a child", "hold");

    private Scenes() {
    }

    public static void main(String[] args) throws Exception {
        if (args.length < 4) {
            fallSilent();
        }
        AtomicLong shift = new AtomicLong();
        Leasehold.Builder builder = Leasehold.builder();
        Leasehold client = (args[0].equals("default") ? builder : builder.store(args[0]))
                .responseTimeout(Duration.ofMinutes(1))
                .wallClock(() -> System.currentTimeMillis() + shift.get()).open();
        String key = args[2];
        int code = Integer.parseInt(args[3]);
        if (TELL_THEIR_CHILD.contains(args[1])) {
            System.out.println(ProcessHandle.current().children()
                    .filter(child -> !child.info().command().orElse("").endsWith("conhost.exe"))
                    .findAny().orElseThrow().pid());
        }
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
            case "hold" -> {
                System.out.println(client.acquire(key, LONG).fence());
                System.in.read();
            }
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

    /** The test ends the input when it has seen the wait. It then kills this JVM, and later the child. */
    private static void dieBesideAChild(Leasehold client, String key) throws Exception {
        Threads.create("test-wait", client.lock(key, LONG)::lock).start();
        System.in.read();
        System.out.println(new ProcessBuilder(System.getProperty("java.home") + "/bin/java", "-XX:+UseSerialGC", "-cp",
                System.getProperty("java.class.path"), Scenes.class.getName()).start().pid());
        Thread.sleep(Long.MAX_VALUE);
    }

    /** Plays a child that opens its store, and then reads nothing. Its line ends with CRLF. */
    private static void fallSilent() throws Exception {
        if (System.in.read() >= 0) {
            System.out.print("{\"id\":1,\"value\":{\"protocol\":1,\"store\":\"memory:\",\"version\":\""
                    + Program.MIN_VERSION + "\"}}\r\n");
            System.out.flush();
        }
        Thread.sleep(Duration.ofMinutes(5).toMillis());
        System.exit(1);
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
