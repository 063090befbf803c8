package benchmark;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.stream.LongStream;
import leasehold.Leasehold;

/**
 * The Java benchmark worker, run as {@code Benchmark URL}. For each input line
 * {@code ours|theirs CALLERS MILLISECONDS}, that many threads lock and release new keys, using either this client or
 * the competing library. It prints the lock-release pairs per second, and their median and 99th percentile latency in
 * microseconds.
 */
final class Benchmark {
    private static final String PREFIX = "orders/" + ProcessHandle.current().pid() + "/";
    private static final AtomicLong KEYS = new AtomicLong();

    private Benchmark() {
    }

    public static void main(String[] args) throws IOException, InterruptedException, ExecutionException {
        Peer peer = Peer.of(args[0]);
        try (Leasehold client = Leasehold.open(args[0])) {
            BufferedReader input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
            for (String line = input.readLine(); line != null; line = input.readLine()) {
                String[] words = line.split(" ");
                Consumer<String> pair = switch (words[0]) {
                    case "ours" -> Peer.pairOf(client::lock);
                    case "theirs" -> peer.pair();
                    default -> throw new IllegalArgumentException("`" + line + "` names neither `ours` nor `theirs`");
                };
                System.out.println(turn(pair, Integer.parseInt(words[1]), Long.parseLong(words[2])));
                System.out.flush();
            }
        } finally {
            peer.shutdown().run();
        }
    }

    /** Runs one round. Timing starts once all threads have started. */
    private static String turn(Consumer<String> pair, int callers, long millis)
            throws InterruptedException, ExecutionException {
        CountDownLatch go = new CountDownLatch(1);
        AtomicLong end = new AtomicLong();
        List<FutureTask<LongStream>> tasks = new ArrayList<>();
        for (int i = 0; i < callers; i++) {
            tasks.add(new FutureTask<>(() -> {
                go.await();
                return pairs(pair, end.get());
            }));
            new Thread(tasks.get(i)).start();
        }
        long start = System.nanoTime();
        end.set(start + TimeUnit.MILLISECONDS.toNanos(millis));
        go.countDown();
        List<LongStream> results = new ArrayList<>();
        for (FutureTask<LongStream> task : tasks) {
            results.add(task.get());
        }
        double seconds = (System.nanoTime() - start) / 1e9;
        long[] nanos = results.stream().flatMapToLong(Function.identity()).sorted().toArray();
        return String.format(Locale.ROOT, "%.1f %.1f %.1f", nanos.length / seconds, nanos[nanos.length / 2] / 1e3,
                nanos[(int) (nanos.length * 0.99)] / 1e3);
    }

    /** Returns the latency of each lock-release pair, in nanoseconds. */
    private static LongStream pairs(Consumer<String> pair, long end) {
        LongStream.Builder nanos = LongStream.builder();
        long now;
        do {
            String key = PREFIX + KEYS.incrementAndGet();
            long start = System.nanoTime();
            pair.accept(key);
            now = System.nanoTime();
            nanos.add(now - start);
        } while (now - end < 0);
        return nanos.build();
    }
}
