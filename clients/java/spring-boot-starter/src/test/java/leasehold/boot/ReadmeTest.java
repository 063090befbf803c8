package leasehold.boot;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.net.URL;
import java.net.URLClassLoader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import javax.tools.ToolProvider;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.springframework.boot.test.context.SpringBootTest;

/** Runs the examples of the starter's pages, and those of the client's pages that need a JDBC driver. */
class ReadmeTest {
    private static final String APPLICATION = """
            import static org.junit.jupiter.api.Assertions.*;
            import java.sql.*;
            import java.util.List;
            import java.util.concurrent.Callable;
            import java.util.function.LongConsumer;
            import javax.sql.DataSource;
            import leasehold.*;
            import leasehold.boot.*;
            import leasehold.boot.test.*;
            import leasehold.jdbc.*;
            import leasehold.testing.*;
            import org.junit.jupiter.api.*;
            import org.springframework.beans.factory.annotation.Autowired;
            import org.springframework.boot.test.context.SpringBootTest;
            import org.springframework.context.annotation.*;
            import org.springframework.jdbc.core.JdbcTemplate;
            import org.springframework.jdbc.datasource.*;
            import org.springframework.scheduling.annotation.Scheduled;
            import org.springframework.stereotype.*;
            import org.springframework.transaction.annotation.Transactional;

            @Import({Orders.class, OrdersTest.class, Accounts.class, Balances.class, Reports.class})
            class Examples {
                @Bean DataSource pool() { return new SingleConnectionDataSource("jdbc:sqlite::memory:", true); }
                @Bean JdbcTemplate jdbc(DataSource pool) { return new JdbcTemplate(pool); }
                @Bean DataSourceTransactionManager manager(DataSource pool) {
                    return new DataSourceTransactionManager(pool);
                }

                @Bean Callable<?> run(OrdersTest test, Accounts accounts, Balances balances, JdbcTemplate jdbc) {
                    return () -> {
                        test.aBusyOrderIsRefused();
                        test.aLostLockFailsTheCall();
                        test.anOutageFailsTheCall();
                        test.resetStore();
                        new PlainOrdersTest().shipsWithoutSpring();
                        accounts.transfer(1, 2);
                        accounts.settle(1, 2);
                        Tables.create(jdbc.getDataSource().getConnection());
                        jdbc.execute("CREATE TABLE accounts (id, balance)");
                        jdbc.execute("INSERT INTO accounts VALUES (1, 20), (2, 0), (7, 100)");
                        balances.transfer(7, 2, 1);
                        new Bank().transfer(test.client, jdbc.getDataSource());
                        for (int delivery = 0; delivery < 2; delivery++) {
                            balances.deposit("a", 7, 1000);
                            new Transfers().transfer(test.client, jdbc.getDataSource(), "b");
                        }
                        new BalancesTest().depositsOnce(balances, jdbc);
                        return jdbc.queryForList("SELECT balance FROM accounts ORDER BY id", Integer.class);
                    };
                }
            }
            """;

    @Test
    void theExamplesRun(@TempDir Path folder) throws Exception {
        Path source = Files.writeString(folder.resolve("Examples.java"), APPLICATION + blocks("README.md", "")
                + blocks("REFERENCE.md", "") + blocks("../README.md", "Database.of")
                + blocks("../REFERENCE.md", "Database.of"));
        ByteArrayOutputStream errors = new ByteArrayOutputStream();
        int code = ToolProvider.getSystemJavaCompiler().run(null, errors, errors, "-proc:none", "-parameters",
                source.toString());
        assertThat(code).as(errors.toString()).isZero();

        ClassLoader before = Thread.currentThread().getContextClassLoader();
        try (var loader = new URLClassLoader(new URL[] {folder.toUri().toURL()}, before); Site site = new Site()) {
            Thread.currentThread().setContextClassLoader(loader);
            String[] properties = loader.loadClass("OrdersTest").getAnnotation(SpringBootTest.class).properties();
            var application = site.start(List.of(loader.loadClass("Examples")), properties);
            assertThat(application.getBean("run", Callable.class).call()).isEqualTo(List.of(5, 16, 1099, 50));
        } finally {
            Thread.currentThread().setContextClassLoader(before);
        }
    }

    private static String blocks(String page, String word) throws IOException {
        return Pattern.compile("(?s)```java\n(.*?)```").matcher(Files.readString(Path.of(page))).results()
                .map(block -> block.group(1)).filter(block -> block.contains(word)).collect(Collectors.joining());
    }
}
