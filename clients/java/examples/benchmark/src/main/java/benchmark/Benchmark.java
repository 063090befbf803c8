package benchmark;

import java.io.File;
import java.io.IOException;
import java.net.URISyntaxException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.locks.Lock;
import leasehold.Leasehold;
import org.redisson.Redisson;
import org.redisson.api.RedissonClient;
import org.redisson.config.Config;

/** Compares the client with Redisson's RLock, in turns: {@code Benchmark REDIS_URL SECONDS_OF_A_TURN FOLDER}. */
final class Benchmark {
    private static final int TURNS = 7;
    /** The JIT compiler needs several seconds, above all for Redisson. */
    private static final int WARM_UP_TURNS = 20;

    private Benchmark() {
    }

    public static void main(String[] args) throws Exception {
        System.out.printf("Median (min-max) of %d turns.%n", TURNS);
        double[] cold = new double[TURNS];
        double[] warm = new double[TURNS];
        for (int turn = 0; turn < TURNS; turn++) {
            Process jvm = new ProcessBuilder(System.getProperty("java.home") + "/bin/java",
                    "-cp", origin(FirstLock.class) + File.pathSeparator + origin(Leasehold.class),
                    FirstLock.class.getName(), newStore(args[2]), newStore(args[2]))
                    .redirectError(ProcessBuilder.Redirect.INHERIT).start();
            cold[turn] = Long.parseLong(jvm.inputReader().readLine()) / 1e6;
            warm[turn] = Long.parseLong(jvm.inputReader().readLine()) / 1e6;
            jvm.waitFor();
        }
        System.out.printf("open to first lock on SQLite: %s ms in a new JVM, %s ms for its second client%n",
                spread(cold, "%.0f"), spread(warm, "%.0f"));

        Config config = new Config();
        config.useSingleServer().setAddress(args[0]);
        RedissonClient redisson = Redisson.create(config);
        try (Leasehold client = Leasehold.open(args[0])) {
            String key = "benchmark/" + UUID.randomUUID();
            List<Lock> locks = List.of(client.lock(key), redisson.getLock(key + "/redisson"));
            for (int threads : new int[] {1, 16}) {
                compare(locks, threads, Double.parseDouble(args[1]));
            }
        } finally {
            redisson.shutdown();
        }
    }

    private static Path origin(Class<?> type) throws URISyntaxException {
        return Path.of(type.getProtectionDomain().getCodeSource().getLocation().toURI());
    }

    private static String newStore(String folder) throws IOException {
        return "sqlite:" + Files.createTempDirectory(Path.of(folder), "store").resolve("locks.db");
    }

    /** The library that begins changes with each turn. */
    private static void compare(List<Lock> locks, int threads, double seconds) throws Exception {
        for (Lock lock : locks) {
            locksPerSecond(lock, threads, WARM_UP_TURNS * seconds);
        }
        double[][] rates = new double[2][TURNS];
        double[] ratios = new double[TURNS];
        for (int turn = 0; turn < TURNS; turn++) {
            for (int side : new int[] {turn % 2, 1 - turn % 2}) {
                rates[side][turn] = locksPerSecond(locks.get(side), threads, seconds);
            }
            ratios[turn] = rates[0][turn] / rates[1][turn];
        }
        System.out.printf("threads on one key: %d; locks/s: leasehold %s, Redisson %s; ratio %s%n",
                threads, spread(rates[0], "%.0f"), spread(rates[1], "%.0f"), spread(ratios, "%.2f"));
    }

    private static double locksPerSecond(Lock lock, int threads, double seconds)
            throws InterruptedException, ExecutionException {
        ExecutorService pool = Executors.newFixedThreadPool(threads);
        long start = System.nanoTime();
        Callable<Long> loop = () -> {
            long count = 0;
            while (System.nanoTime() - start < seconds * 1e9) {
                lock.lock();
                lock.unlock();
                count++;
            }
            return count;
        };
        try {
            long total = 0;
            for (Future<Long> count : pool.invokeAll(Collections.nCopies(threads, loop))) {
                total += count.get();
            }
            return total / seconds;
        } finally {
            pool.shutdown();
        }
    }

    private static String spread(double[] values, String format) {
        Arrays.sort(values);
        return (format + " (" + format + "-" + format + ")").formatted(values[TURNS / 2], values[0], values[TURNS - 1]);
    }
}
