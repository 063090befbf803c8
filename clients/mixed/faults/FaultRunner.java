import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import leasehold.Hold;
import leasehold.Holds;
import leasehold.Leasehold;
import leasehold.LeaseholdException;
import leasehold.LockOptions;
import leasehold.Schedule;
import leasehold.internal.Json;

/** The runner of play.py for the Java client. */
public final class FaultRunner {
    private static final Map<String, String> OUTCOMES = Map.of("held", "busy", "in-progress", "busy",
            "store-away", "unavailable", "job-failed", "failed", "store-failed", "denied");

    private final String key;
    private final String script;
    private final Map<String, Object> given;
    private String outcome = "ok";

    private FaultRunner(String[] arguments) {
        key = arguments[2];
        script = arguments[3];
        given = Json.object(Json.parse(arguments[4]));
    }

    /** Prints the outcome of one call. */
    public static void main(String[] arguments) throws Exception {
        FaultRunner runner = new FaultRunner(arguments);
        String store = arguments[0] + (runner.given.containsKey("ca") ? "?ca=" + runner.given.get("ca") : "");
        Leasehold client = Leasehold.builder().store(store).responseTimeout(Duration.ofSeconds(15)).open();
        try {
            runner.perform(client, arguments[1]);
        } catch (LeaseholdException e) {
            System.err.println(e);
            runner.outcome = OUTCOMES.getOrDefault(e.problem(), e.problem());
        }
        System.out.println(runner.outcome);
    }

    private Duration seconds(String name) {
        return Duration.ofSeconds(((Number) given.get(name)).longValue());
    }

    private void perform(Leasehold client, String call) throws Exception {
        LockOptions options = LockOptions.defaults().ttl(seconds("ttl")).waitAtMost(seconds("wait"));
        if (given.containsKey("owner")) {
            options = options.owner((String) given.get("owner"));
        }
        switch (call) {
            case "acquire" -> {
                Hold hold = client.acquire(key, options);
                long now = System.currentTimeMillis();
                long deadline = now + hold.remaining().plus(seconds("ttl").dividedBy(20)).toMillis();
                System.out.println("deadline " + deadline / 1000.0);
                outcome = hold.release() ? "released" : "lost";
            }
            case "job" -> client.runJob(key, Schedule.version("1")
                    .onSkip(skip -> outcome = skip.reason().equals("running") ? "busy" : "ok"), options, this::work);
            case "id" -> client.idempotencyKey(key).run(options, this::work);
            case "lock" -> client.withLock(key, options, this::work);
            case "newest" -> client.withLock(key, options.newest(), this::work);
            case "pool" -> client.withAny(List.of(key, key + "/other"), options, this::work);
            case "leader" -> {
                try (Hold hold = client.campaign(key, "", options)) {
                    work(hold);
                }
            }
            default -> {
                List<String> keys = IntStream.range(0, 8).mapToObj(number -> key + "/" + number).toList();
                try (Holds holds = client.acquireAll(keys, options)) {
                    runUntil(holds.lost());
                    holds.check();
                }
            }
        }
    }

    private String work(Hold hold) throws IOException {
        runUntil(hold.lost());
        hold.check();
        return "";
    }

    private void runUntil(CompletableFuture<Void> lost) throws IOException {
        Process command = new ProcessBuilder("setpriv", "--pdeathsig", "KILL", "sh", "-c", script).inheritIO().start();
        CompletableFuture.anyOf(command.onExit(), lost).join();
        command.destroyForcibly();
    }
}
