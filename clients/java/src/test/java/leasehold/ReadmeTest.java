package leasehold;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.regex.Pattern;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Runs the examples of the README and the reference as they stand there. */
class ReadmeTest {
    @AutoClose
    private final Site site = new Site();

    @Test
    void theFirstExampleNeedsNoLibrary(@TempDir Path folder) throws Exception {
        String example = block("class Example");
        assertTrue(example.contains("redis://localhost:6379"));
        Path source = Files.writeString(folder.resolve("Example.java"),
                example.replace("redis://localhost:6379", site.url()));
        Process program = site.start(Site.java("--limit-modules", "jdk.compiler,jdk.zipfs", source.toString()));
        assertEquals(0, site.end(program));
        assertTrue(program.inputReader().readLine().matches("fencing token \\d+"));
    }

    @Test
    void theLockOfATransactionOutlastsItsCommit(@TempDir Path folder) throws Exception {
        Path source = Files.writeString(folder.resolve("Commit.java"), """
                import leasehold.*;
                import org.springframework.integration.transaction.PseudoTransactionManager;
                import org.springframework.transaction.support.*;

                class Commit {
                    public static void main(String[] args) throws Exception {
                        Leasehold client = Leasehold.builder().store(args[0])
                                .responseTimeout(java.time.Duration.ofMinutes(1)).open();
                        Runnable count = () -> System.out.println(client.inspect("accounts/7").holders().size());
                        var manager = new PseudoTransactionManager() {
                            @Override
                            protected void doCommit(DefaultTransactionStatus status) {
                                count.run();
                            }
                        };
                        var transaction = manager.getTransaction(null);
                        client.runWithLock("accounts/7", hold -> { });
                        client.runWithLock("accounts/7", hold -> { });
                        manager.commit(transaction);
                        count.run();
                    }
                }""");
        Process program = site.start(Site.java("-cp", System.getProperty("java.class.path"), source.toString(),
                site.url()));
        assertEquals(0, site.end(program));
        assertEquals(List.of("1", "0"), program.inputReader().lines().toList());
    }

    @Test
    void aLossCancelsTheTaskOfAPool(@TempDir Path folder) throws Exception {
        Path source = Files.writeString(folder.resolve("Pool.java"), """
                import java.util.concurrent.*;
                import leasehold.*;

                class Pool {
                    public static void main(String[] args) throws Exception {
                        Leasehold client = Leasehold.open(args[0]);
                        ExecutorService pool = Executors.newSingleThreadExecutor();
                        Callable<Object> work = () -> {
                            client.breakLock("export", "a test");
                            return new CompletableFuture<>().get();
                        };
                        %s
                        pool.shutdown();
                    }
                }""".formatted(block("pool.submit")));
        Process program = site.start(Site.java(source.toString(), site.url()));
        assertEquals(0, site.end(program));
        assertEquals("the lock was lost", program.inputReader().readLine());
    }

    @Test
    void theUnitTestAndTheFuturesRun(@TempDir Path folder) throws Exception {
        Path source = Files.writeString(folder.resolve("Unit.java"), """
                import static org.junit.jupiter.api.Assertions.*;
                import java.util.concurrent.*;
                import leasehold.*;
                import leasehold.testing.*;
                import org.junit.jupiter.api.*;

                class Unit {
                    %s
                    static CompletableFuture<String> send(long fence) {
                        return CompletableFuture.completedFuture("sent");
                    }

                    public static void main(String[] args) throws Exception {
                        Unit test = new Unit();
                        for (int round = 0; round < 2; round++) {
                            test.resetStore();
                            test.migratesOnce();
                        }
                        test.anOutageStopsTheWork();
                        Leasehold client = Leasehold.open("memory:");
                        %s
                        System.out.println(receipt.get());
                    }
                }""".formatted(block("@Test"), block("withLockAsync")));
        Process program = site.start(Site.java("-cp", System.getProperty("java.class.path"), source.toString()));
        assertEquals(0, site.end(program));
        assertEquals("sent", program.inputReader().readLine());
    }

    @Test
    void aMonoHoldsItsLockUntilItsWorkCompletes(@TempDir Path folder) throws Exception {
        Path source = Files.writeString(folder.resolve("Reactive.java"), block("deferContextual").replace(
                "class Locks {", """
                class Locks {
                    public static void main(String[] args) throws Exception {
                        Leasehold client = Leasehold.builder().store("memory:")
                                .responseTimeout(java.time.Duration.ofMinutes(1)).open();
                        var started = new java.util.concurrent.CountDownLatch(1);
                        var finish = new java.util.concurrent.CompletableFuture<String>();
                        Mono<String> first = locked(client, "k", hold -> {
                            started.countDown();
                            return Mono.fromFuture(finish);
                        });
                        System.out.println("before subscribing: " + client.inspect("k").holders().size());
                        var subscription = first.subscribe();
                        started.await();
                        locked(client, "k", hold -> Mono.empty()).subscribe().dispose();
                        subscription.dispose();
                        System.out.println("after cancelling: " + client.inspect("k").holders().size());
                        finish.complete("done");
                        Mono<String> user = Mono.deferContextual(context -> Mono.just(context.get("user")));
                        System.out.println(locked(client, "k", hold -> user)
                                .contextWrite(context -> context.put("user", "ada")).block());
                        System.out.println("at the end: " + client.inspect("k").holders().size());
                    }
                """));
        Process program = site.start(Site.java("-cp", System.getProperty("java.class.path"), source.toString()));
        assertEquals(0, site.end(program));
        assertEquals(List.of("before subscribing: 0", "after cancelling: 1", "ada", "at the end: 0"),
                program.inputReader().lines().toList());
    }

    @Test
    void aFencedFileIsWritten(@TempDir Path folder) throws Exception {
        Path source = Files.writeString(folder.resolve("Report.java"), """
                import java.nio.charset.*;
                import java.nio.file.*;
                import leasehold.*;

                class Report {
                    public static void main(String[] args) throws Exception {
                        Leasehold client = Leasehold.builder().store("memory:")
                                .responseTimeout(java.time.Duration.ofMinutes(1)).open();
                        Path file = Path.of(args[0]);
                        %s
                    }
                }""".formatted(block("writeFenced")));
        Path file = Files.writeString(folder.resolve("report"), "old\n");
        assertEquals(0, site.end(site.start(Site.java(source.toString(), file.toString()))));
        assertEquals("old\na new line\n", Files.readString(file));
    }

    private static String block(String word) throws Exception {
        String pages = Files.readString(Path.of("README.md")) + Files.readString(Path.of("REFERENCE.md"));
        return Pattern.compile("(?s)```java\n(.*?)```").matcher(pages).results()
                .map(block -> block.group(1)).filter(block -> block.contains(word)).findFirst().orElseThrow();
    }
}
