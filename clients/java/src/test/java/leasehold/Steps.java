package leasehold;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.URI;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.Stream;
import leasehold.internal.Json;
import leasehold.servers.Relay;

/** Carries out the steps of one case through the public API. */
final class Steps {
    private final Site site;
    private final Map<String, Object> things = new ConcurrentHashMap<>();
    private final Map<String, String> urls = new HashMap<>();
    private volatile long alarm;

    /** Calls that go on. A block also has its client, and waits for its order. */
    private record Calls(List<Background<Object>> all, Leasehold client, CompletableFuture<Callable<Object>> order) {
    }

    /** A thread reads the events at once, so that a step does not miss a short state. */
    private record Feed(BlockingQueue<Map<String, Object>> events) {
    }

    /** A worker whose work ignores its stop until {@code mayEnd}. */
    private record Worker(Partitions partitions, Map<Partitions.Partition, Boolean> isRunning,
            CompletableFuture<Void> mayEnd) {
        long count(boolean isRevoked) {
            return isRunning.keySet().stream().filter(it -> isRunning.get(it) && it.isRevoked() == isRevoked).count();
        }
    }

    Steps(Site site) {
        this.site = site;
    }

    /** Makes the relays and the clients that the steps name. */
    void prepare(String steps) throws IOException {
        things.put("program", site);
        urls.putAll(Map.of("both", site.url(), "detour", site.url(), "astray", site.url()));
        for (List<String> pair : List.of(List.of("gateway1", "first", "127.0.0.1"),
                List.of("gateway2", "second", "127.0.0.1"), List.of("meter", "metered", "[::1]"))) {
            if (steps.contains(" " + pair.get(0)) || steps.contains(" " + pair.get(1) + ".")) {
                Relay relay = site.keep(new Relay(pair.get(2)));
                things.put(pair.get(0), relay);
                urls.put(pair.get(1), relay.url(site.database()));
            }
        }
        urls.forEach((name, url) -> {
            if (steps.contains(" " + name + ".")) {
                things.put(name, site.connected(site.builder(url).history(true)));
            }
        });
    }

    /** Like {@link #prepare}, with the relays in front of a gateway. */
    void prepareGateway(String steps) throws IOException {
        things.put("program", site);
        URI gateway = site.gateway("--no-auth").url();
        Map<String, String> relays = new HashMap<>();
        for (String name : List.of("gateway1", "gateway2", "meter", "down")) {
            Relay relay = site.keep(new Relay(name.equals("meter") ? "[::1]" : "127.0.0.1",
                    new InetSocketAddress(gateway.getHost(), gateway.getPort())));
            things.put(name, relay);
            relays.put(name, relay.gatewayUrl());
        }
        ((Relay) things.get("down")).kill();
        String first = relays.get("gateway1");
        String second = relays.get("gateway2");
        urls.putAll(Map.of("first", first, "second", second, "metered", relays.get("meter"),
                "both", first + "," + second, "detour", relays.get("down") + "," + second,
                "astray", first + "/nowhere," + second));
        urls.forEach((name, url) -> {
            if (steps.contains(" " + name + ".")) {
                things.put(name, site.connected(site.builder(url)));
            }
        });
    }

    void name(String name, Object result) {
        if (name != null) {
            things.put(name, result);
        }
    }

    /** {@code times} is the number of calls that go on, or 0 for a call that the step waits for. */
    Object run(int times, String name, String verb, String list) throws Exception {
        List<Object> values = new ArrayList<>((List<?>) Json.parse("[" + list + "]"));
        boolean hasOptions = !values.isEmpty() && values.get(values.size() - 1) instanceof Map;
        Map<String, Object> options = hasOptions ? Json.object(values.remove(values.size() - 1)) : Map.of();
        values.replaceAll(value -> value instanceof String text && text.startsWith("$")
                ? things.get(text.substring(1)) : value);
        Callable<Object> call = () -> call(things.get(name), verb, new Arguments(values, options));
        if (times > 0) {
            return new Calls(Stream.generate(() -> site.later(call)).limit(times).toList(), null, null);
        }
        return alarm > 0 ? withAlarm(call) : call.call();
    }

    /** Java's own time limit is an interrupt from another thread. */
    private Object withAlarm(Callable<Object> call) throws Exception {
        Background<Object> limited = site.later(call);
        Thread.sleep(alarm);
        alarm = 0;
        limited.interrupt();
        try {
            return limited.end();
        } catch (InterruptedException e) {
            throw new TimeoutException();
        }
    }

    private Object call(Object thing, String verb, Arguments given) throws Exception {
        if (thing instanceof Leasehold client) {
            return ofClient(client, verb, given);
        } else if (thing instanceof Hold hold) {
            return ofHold(hold, verb, given);
        } else if (thing instanceof Calls calls) {
            return ofCalls(calls, verb, given);
        } else if (thing instanceof Worker worker) {
            return ofWorker(worker, verb, given);
        } else if (thing instanceof Relay relay) {
            Object count = Relay.class.getDeclaredMethod(verb).invoke(relay);
            return count == null ? null : Long.valueOf((Integer) count);
        } else if (thing instanceof Feed feed) {
            assertEquals("next", verb);
            Object event = feed.events().poll(given.number(0, Site.PATIENCE_MS), TimeUnit.MILLISECONDS);
            assertNotNull(event, "no event came");
            return event;
        }
        assertEquals(site, thing);
        return ofProgram(verb, given);
    }

    private Object ofClient(Leasehold client, String verb, Arguments given) throws Exception {
        String key = given.values().isEmpty() ? "" : given.text(0);
        return switch (verb) {
            case "acquire" -> client.acquire(key, given.lock());
            case "acquire_any" -> client.acquireAny(given.texts(), given.lock());
            case "partitions" -> worker(client, given);
            case "idempotent" -> idempotent(client, given);
            case "freeze" -> given.options().get("for_ms") instanceof Long time
                    ? client.freeze(key, (String) given.options().get("reason"), Duration.ofMillis(time))
                    : client.freeze(key, (String) given.options().get("reason"));
            case "unfreeze" -> client.unfreeze(key);
            case "adopt" -> client.adopt(key, given.text(1));
            case "campaign" -> client.campaign(key, given.text(1), given.lock());
            case "begin" -> client.begin(key, given.schedule(), given.lock()).orElse(null);
            case "take" -> limiter(client, given).tryAcquire(given.option("permits", 1), given.waitForPermits());
            case "retry_after" -> limiter(client, given).decide(1).retryAfter().toMillis();
            case "leader" -> client.leader(key).map(Steps::json).orElse(null);
            case "jobs" -> client.jobs(key);
            case "events" -> feed(client.events(key));
            case "observe" -> feed(client.observe(key));
            case "inspect" -> {
                Inspection state = client.inspect(key);
                yield Map.of("holders", json(state.holders()), "waiters", json(state.waiters()));
            }
            case "break" -> json(client.breakLock(key, (String) given.options().getOrDefault("reason", "")));
            case "history" -> given.options().get("at_ms") instanceof Long at
                    ? client.historyAt(key, Instant.ofEpochMilli(at))
                    : given.options().get("since_ms") instanceof Long since
                    ? client.historySince(key, Instant.ofEpochMilli(since)) : client.history(key);
            case "nest" -> client.withLock(key, outer -> client.withLock(given.text(1), inner -> true));
            case "block" -> block(client, key, LockOptions.defaults());
            case "forever" -> key.equals("lead") ? client.campaign(given.text(1), "", given.lock()).isHeld()
                    : block(client, given.text(1), given.lock()) != null;
            case "decorated" -> decorated(client, given);
            case "child" -> child(given);
            default -> throw new AssertionError("a client has no step " + verb);
        };
    }

    private static Object ofHold(Hold hold, String verb, Arguments given) throws Exception {
        switch (verb) {
            case "release" -> {
                return hold.release();
            }
            case "key" -> {
                return hold.key();
            }
            case "remaining" -> {
                return hold.remaining().toMillis();
            }
            case "detach" -> {
                return hold.detach();
            }
            case "check" -> hold.check();
            case "loss" -> Site.await(hold.lost());
            case "proclaim" -> ((Leader) hold).proclaim(given.text(0));
            case "succeed" -> ((Run) hold).succeed();
            case "fail" -> {
                if (given.values().isEmpty()) {
                    ((Run) hold).fail();
                } else {
                    ((Run) hold).fail((int) given.number(0, 0));
                }
            }
            case "renewal" -> {
                // Each answer of the child moves the deadline a little, and a renewal moves it by seconds.
                long before = System.nanoTime() + hold.remaining().toNanos() + TimeUnit.MILLISECONDS.toNanos(500);
                Site.until("a renewal", () -> !hold.isHeld()
                        || System.nanoTime() + hold.remaining().toNanos() - before > 0);
            }
            default -> throw new AssertionError("a hold has no step " + verb);
        }
        return null;
    }

    private Object ofCalls(Calls calls, String verb, Arguments given) throws Exception {
        Callable<Object> lock = () -> calls.client().withLock(given.text(0), given.lock(), hold -> true);
        switch (verb) {
            case "ended" -> {
                return calls.all().stream().filter(Background::hasEnded).count();
            }
            case "end" -> {
                Object result = null;
                for (Background<Object> call : calls.all()) {
                    try {
                        result = call.end(given.number(0, Site.PATIENCE_MS));
                    } catch (InterruptedException e) {
                        Site.until("all are cancelled", () -> calls.all().stream().allMatch(Background::hasEnded));
                        throw e;
                    }
                }
                return result;
            }
            case "spawn" -> {
                return new Calls(List.of(site.later(lock)), null, null);
            }
            case "cancel" -> calls.all().forEach(Background::interrupt);
            case "lock" -> calls.order().complete(lock);
            case "lock_all" -> calls.order().complete(() -> {
                calls.client().acquireAll(given.texts(), given.lock()).close();
                return true;
            });
            case "warning" -> Site.until("a warning",
                    () -> site.log().stream().anyMatch(line -> line.contains(given.text(0))));
            default -> throw new AssertionError("calls have no step " + verb);
        }
        return null;
    }

    private Worker worker(Leasehold client, Arguments given) throws InterruptedException {
        Map<Partitions.Partition, Boolean> isRunning = new ConcurrentHashMap<>();
        CompletableFuture<Void> mayEnd = new CompletableFuture<>();
        Partitions partitions = site.keep(client.partitions(given.text(0), (int) given.number(1, 0), given.lock(),
                partition -> {
                    isRunning.put(partition, true);
                    partition.revoked().get();
                    mayEnd.get();
                    isRunning.put(partition, false);
                }));
        site.keep(() -> mayEnd.complete(null));
        return new Worker(partitions, isRunning, mayEnd);
    }

    private Object ofWorker(Worker worker, String verb, Arguments given) throws Exception {
        switch (verb) {
            case "begun" -> {
                return (long) worker.isRunning().size();
            }
            case "works" -> Site.until("this work runs",
                    () -> worker.count(false) == given.number(0, 0) && worker.count(true) == given.number(1, 0));
            case "warning" -> Site.until("a warning",
                    () -> site.log().stream().anyMatch(line -> line.contains(given.text(0))));
            case "finish" -> worker.mayEnd().complete(null);
            case "leave" -> {
                worker.mayEnd().complete(null);
                worker.partitions().close();
            }
            default -> throw new AssertionError("a worker has no step " + verb);
        }
        return null;
    }

    private Object ofProgram(String verb, Arguments given) throws Exception {
        switch (verb) {
            case "sleep" -> Thread.sleep(given.number(0, 0));
            case "busy" -> Thread.sleep(given.number(0, 0) * given.number(1, 0));
            case "collect" -> System.gc();
            case "alarm" -> alarm = given.number(0, 0);
            case "why", "resume" -> {
                return (long) leasehold(verb, given.text(0)).waitFor();
            }
            case "slots" -> {
                return (long) leasehold(verb, given.text(0), given.text(1)).waitFor();
            }
            case "pause" -> {
                return (long) leasehold(verb, given.text(0), "--reason", "it moves").waitFor();
            }
            case "deadlock" -> {
                Site.until("a deadlock", () -> leasehold("why", given.text(0)).waitFor() == 1);
                byte[] answer = leasehold("why", given.text(0), "--json").getInputStream().readAllBytes();
                return Json.object(Json.parse(new String(answer))).get("deadlock");
            }
            default -> throw new AssertionError("the program has no step " + verb);
        }
        return null;
    }

    private Process leasehold(String... words) throws IOException {
        return site.start(Stream.concat(Stream.of(Site.PROGRAM),
                Stream.concat(Stream.of(words), Stream.of("--store", site.url()))).toList());
    }

    private Calls block(Leasehold client, String key, LockOptions options) throws Exception {
        CompletableFuture<Callable<Object>> order = new CompletableFuture<>();
        CompletableFuture<Void> begun = new CompletableFuture<>();
        Background<Object> block = site.later(() -> client.withLock(key, options, hold -> {
            begun.complete(null);
            return order.get().call();
        }));
        Site.await(begun);
        return new Calls(List.of(block), client, order);
    }

    /** The client has no annotations. Its blocks take their place. */
    private static boolean decorated(Leasehold client, Arguments given) throws Exception {
        String key = given.text(1);
        if (given.text(0).equals("locked")) {
            return client.withLock(key, hold -> client.inspect(key).holders().size() == 1);
        }
        AtomicBoolean wasHeld = new AtomicBoolean();
        boolean hasRun = client.runJob(key, given.schedule(),
                hold -> wasHeld.set(client.inspect(key).holders().size() == 1));
        assertEquals(hasRun, wasHeld.get());
        return hasRun;
    }

    private static String idempotent(Leasehold client, Arguments given) throws InterruptedException {
        IdempotencyKey id = client.idempotencyKey(given.text(0));
        id = given.options().get("payload") instanceof String payload ? id.payload(payload) : id;
        id = given.options().get("keep_ms") instanceof Long keep ? id.keep(Duration.ofMillis(keep)) : id;
        IOException failure = new IOException("the work fails");
        try {
            return id.run(given.lock(), hold -> {
                if (given.text(1).equals("fail")) {
                    throw failure;
                }
                return given.text(1);
            });
        } catch (IOException e) {
            assertEquals(failure, e);
            return "failed";
        }
    }

    private Long child(Arguments given) throws Exception {
        Process scene = site.start(site.scene(urls.get("both"), given.text(0), given.text(1), given.number(2, 0)));
        long child = site.number(scene);
        if (given.text(0).equals("die beside a child")) {
            Site.until("the scene waits", () -> things.values().stream().anyMatch(thing -> thing instanceof Feed feed
                    && feed.events().stream().anyMatch(event -> event.get("event").equals("waiting"))));
            scene.getOutputStream().close();
            site.keep(ProcessHandle.of(site.number(scene)).orElseThrow()::destroyForcibly);
            assertTrue(scene.isAlive());
            scene.destroyForcibly().waitFor();
            Site.awaitEnd(child);
            return null;
        }
        long code = site.end(scene);
        // Its child releases the holds after its end.
        Site.awaitEnd(child);
        return code;
    }

    private Feed feed(Events events) {
        Feed feed = new Feed(new LinkedBlockingQueue<>());
        site.keep(events);
        site.later(() -> {
            while (true) {
                Events.Event event = events.next();
                Map<String, Object> json = new HashMap<>(event.party().map(Steps::json).orElse(Map.of()));
                json.putAll(Map.of("event", event.type(), "key", event.key()));
                if (!event.type().equals("trouble")) {
                    feed.events().add(json);
                }
            }
        });
        return feed;
    }

    private static RateLimiter limiter(Leasehold client, Arguments given) {
        RateLimiter limiter = client.rateLimiter(given.text(0), given.text(1));
        limiter = given.options().containsKey("burst") ? limiter.burst(given.option("burst", 0)) : limiter;
        return "open".equals(given.options().get("away")) ? limiter.failOpen() : limiter;
    }

    private static Map<String, Object> json(Party party) {
        return Map.of("owner", party.owner(), "note", party.note());
    }

    private static List<Map<String, Object>> json(List<Party> parties) {
        return parties.stream().map(Steps::json).toList();
    }
}
