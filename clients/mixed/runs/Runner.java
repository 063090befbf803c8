import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import leasehold.Hold;
import leasehold.Leasehold;
import leasehold.LeaseholdException;
import leasehold.LockOptions;
import leasehold.Schedule;

/** The runner of play.py for the Java client. */
public final class Runner {
    private final Map<String, String> given = new HashMap<>();
    private final Leasehold client;
    private final String key;
    private final String work;
    private String reason = "done";

    private Runner(String[] arguments) {
        // The machine may stall.
        client = Leasehold.builder().store(arguments[0]).responseTimeout(Duration.ofMinutes(1)).failureMessages(true)
                .open();
        key = arguments[1];
        work = arguments[2];
        for (int i = 3; i < arguments.length; i++) {
            given.put(arguments[i].split("=")[0], arguments[i].split("=")[1]);
        }
    }

    /** Prints the answer of one call. TERM interrupts it. */
    public static void main(String[] arguments) throws InterruptedException {
        Thread main = Thread.currentThread();
        CountDownLatch ended = new CountDownLatch(1);
        Runtime.getRuntime().addShutdownHook(new Thread(() -> {
            main.interrupt();
            await(ended);
        }));
        Runner runner = new Runner(arguments);
        try {
            System.out.println(runner.given.containsKey("nested")
                    ? runner.client.<String, InterruptedException>withLock(runner.key, hold -> runner.call())
                    : runner.call());
        } catch (LeaseholdException e) {
            System.out.println("error " + e.problem());
        } catch (ArithmeticException e) {
            System.out.println("error work");
        } catch (InterruptedException e) {
            System.out.println("error interrupted");
        }
        ended.countDown();
    }

    private static void await(CountDownLatch latch) {
        try {
            latch.await(1, TimeUnit.MINUTES);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    private String call() throws InterruptedException {
        Schedule schedule = given.containsKey("version") ? Schedule.version(given.get("version"))
                : Schedule.every(time("every_ms"));
        LockOptions options = LockOptions.defaults();
        for (String name : given.keySet()) {
            switch (name) {
                case "at_least_ms" -> schedule = schedule.atLeast(time(name));
                case "no_later_than_ms" -> schedule = schedule.noLaterThan(time(name));
                case "wait_ms" -> options = options.waitAtMost(time(name));
                case "ttl_ms" -> options = options.ttl(time(name));
                case "max_hold_ms" -> options = options.maxHold(time(name));
                default -> { }
            }
        }
        boolean ran = given.containsKey("migration") ? client.migrate(key, schedule, options, this::run)
                : client.runJob(key, schedule.onSkip(skip -> reason = skip.reason()), options, this::run);
        return ran ? "ran" : "skip " + reason;
    }

    private Duration time(String name) {
        return Duration.ofMillis(Long.parseLong(given.get(name)));
    }

    private void run(Hold hold) throws InterruptedException {
        System.out.println("began");
        if (given.containsKey("close")) {
            // The work learns of the `close` from another hold, so that it does not look at its own.
            Hold other = client.acquire(key + "/other");
            new Thread(client::close).start();
            other.lost().join();
            other.release();
        }
        if (work.endsWith("at the loss")) {
            hold.lost().join();
            System.out.println("heard");
        }
        if (work.equals("hangs") || work.equals("stops at TERM")) {
            await(new CountDownLatch(1));
        }
        if (work.startsWith("throws")) {
            throw new ArithmeticException() {
                @Override
                public String getMessage() {
                    return switch (work) {
                        case "throws unprintable" -> throw new IllegalStateException();
                        case "throws bad Unicode" -> "\ud800 after";
                        case "throws a megabyte" -> "x".repeat(2_000_000);
                        default -> System.getenv("RUN_ERROR");
                    };
                }
            };
        }
    }
}
