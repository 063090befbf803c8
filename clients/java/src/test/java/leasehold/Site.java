package leasehold;

import static org.junit.jupiter.api.Assertions.assertDoesNotThrow;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.Objects;
import java.util.Queue;
import java.util.ResourceBundle;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentLinkedDeque;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import leasehold.servers.Gateway;
import leasehold.servers.Redis;

/** The things of one test: a database, clients, threads and programs. They end with the test. */
public final class Site implements AutoCloseable {
    /** The limit of each wait for an event. It is long, because the machine may be saturated. */
    static final long PATIENCE_MS = 90_000;
    public static final String PROGRAM = Path.of(Objects.requireNonNullElse(System.getenv("LEASEHOLD"),
            "../../target/debug/leasehold")).toAbsolutePath().toString();
    /** No stall of the machine ends such a hold, and no test waits until it lapses. */
    static final LockOptions LONG = LockOptions.defaults().ttl(Duration.ofHours(1));

    private final int database = Redis.newDatabase();
    private final Deque<AutoCloseable> things = new ConcurrentLinkedDeque<>();
    private final Queue<String> log = new ConcurrentLinkedQueue<>();

    /** A client, and the file to which each of its children writes its process id. */
    record Watched(Leasehold client, Path pidFile) {
        long child() throws IOException {
            return Long.parseLong(Files.readString(pidFile).trim());
        }
    }

    /** A logger that hands each line to a function. */
    record Lines(Consumer<String> reader) implements System.Logger {
        @Override
        public String getName() {
            return "test";
        }

        @Override
        public boolean isLoggable(Level level) {
            return true;
        }

        @Override
        public void log(Level level, ResourceBundle bundle, String text, Throwable thrown) {
            reader.accept(text);
        }

        @Override
        public void log(Level level, ResourceBundle bundle, String text, Object... parameters) {
            reader.accept(text);
        }
    }

    static void until(String what, Callable<Boolean> isSo) throws Exception {
        long end = System.nanoTime() + TimeUnit.MILLISECONDS.toNanos(PATIENCE_MS);
        while (!isSo.call()) {
            assertTrue(System.nanoTime() - end < 0, "waited in vain until " + what);
            Thread.sleep(50);
        }
    }

    static <T> T await(Future<T> future) throws Exception {
        return future.get(PATIENCE_MS, TimeUnit.MILLISECONDS);
    }

    /** Signals a process that this test has started. A negative id is its group. */
    static void signal(String name, long pid) throws Exception {
        assertEquals(0, new ProcessBuilder("bash", "-c", "kill -" + name + " -- " + pid).start().waitFor());
    }

    /** The command of a JVM that has the client and the scenes, and no other library. */
    static List<String> java(String... arguments) throws Exception {
        List<String> folders = new ArrayList<>();
        for (Class<?> in : List.of(Leasehold.class, Site.class)) {
            folders.add(Path.of(in.getProtectionDomain().getCodeSource().getLocation().toURI()).toString());
        }
        List<String> command = new ArrayList<>(List.of(System.getProperty("java.home") + "/bin/java",
                "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-XX:-UsePerfData",
                "-cp", String.join(File.pathSeparator, folders)));
        command.addAll(List.of(arguments));
        return command;
    }

    int database() {
        return database;
    }

    String url() {
        return Redis.url(Redis.HOST, Redis.PORT, database);
    }

    Queue<String> log() {
        return log;
    }

    Leasehold.Builder builder(String url) {
        // The machine may stall for longer than the default response timeout.
        return Leasehold.builder().store(url).program(PROGRAM).logger(new Lines(log::add))
                .responseTimeout(Duration.ofSeconds(6));
    }

    /** Starts a gateway for this test's database. It closes after the clients, which release their holds through it. */
    Gateway gateway(String... flags) throws IOException {
        return keep(Gateway.start(PROGRAM, url(), flags));
    }

    Leasehold client() {
        return connected(builder(url()));
    }

    /** Waits for the first answer of the store, so that no short wait of a test has to include the connection. */
    Leasehold connected(Leasehold.Builder builder) {
        Leasehold client = keep(builder.open());
        assertDoesNotThrow(() -> until("the store answers", () -> {
            try {
                return client.tryAcquire("connect", LockOptions.defaults().shared()).orElseThrow().release();
            } catch (UnavailableException e) {
                return false;
            }
        }));
        return client;
    }

    Watched watched(Leasehold.Builder builder) throws IOException {
        Path file = Files.createTempFile("leasehold-child", ".pid");
        keep(() -> Files.delete(file));
        builder.program("bash", "-c", "echo $$ >\"$0\"; exec \"$@\"", file.toString(), PROGRAM);
        return new Watched(keep(builder.open()), file);
    }

    /** Stops a process until the test ends, at the latest. */
    void stop(long pid) throws Exception {
        ProcessHandle process = ProcessHandle.of(pid).orElseThrow();
        keep(process::destroyForcibly);
        signal("STOP", pid);
        // The threads go on for a moment after the signal.
        until("it stops", () -> Files.readString(Path.of("/proc/" + pid + "/stat")).contains(") T "));
    }

    /** Waits for the end of any process. A zombie has no command. */
    static void awaitEnd(long pid) throws Exception {
        until("it ends", () -> ProcessHandle.of(pid).filter(ProcessHandle::isAlive)
                .flatMap(process -> process.info().command()).isEmpty());
    }

    <T> Background<T> later(Callable<T> call) {
        return keep(new Background<>(call));
    }

    /** Starts a program. On Linux, it has a process group of its own. */
    Process start(List<String> command) throws IOException {
        ProcessBuilder builder = System.getProperty("os.name").equals("Linux") ? new ProcessBuilder("setsid")
                : new ProcessBuilder();
        builder.command().addAll(command);
        builder.environment().put("LEASEHOLD_PROGRAM", PROGRAM);
        Process process = builder.start();
        keep(process::destroyForcibly);
        return process;
    }

    List<String> scene(String name, String key, long code) throws Exception {
        return scene(url(), name, key, code);
    }

    List<String> scene(String store, String name, String key, long code) throws Exception {
        return java(Scenes.class.getName(), store, name, key, String.valueOf(code));
    }

    /** The next line of a program. */
    long number(Process program) throws Exception {
        return Long.parseLong(later(() -> program.inputReader().readLine()).end());
    }

    /** Waits for the end of a program, shows its standard error, and returns its exit code. */
    int end(Process program) throws Exception {
        later(() -> program.errorReader().lines().toList()).end().forEach(System.err::println);
        return program.waitFor();
    }

    <T extends AutoCloseable> T keep(T thing) {
        things.push(thing);
        return thing;
    }

    /** A client with holds takes three seconds to close, so the clients close side by side. */
    @Override
    public void close() {
        List<Background<?>> closing = new ArrayList<>();
        List<Gateway> gateways = new ArrayList<>();
        try {
            for (AutoCloseable thing : things) {
                if (thing instanceof Leasehold client) {
                    closing.add(new Background<>(() -> {
                        client.close();
                        return null;
                    }));
                } else if (thing instanceof Gateway gateway) {
                    gateways.add(gateway);
                } else {
                    thing.close();
                }
            }
            for (Background<?> client : closing) {
                client.end();
            }
        } catch (Exception e) {
            throw new AssertionError(e);
        } finally {
            gateways.forEach(Gateway::close);
        }
    }
}
