package benchmark;

import com.zaxxer.hikari.HikariDataSource;
import java.net.URI;
import java.time.Duration;
import java.time.Instant;
import java.util.concurrent.locks.Lock;
import java.util.function.Consumer;
import java.util.function.Function;
import net.javacrumbs.shedlock.core.LockConfiguration;
import net.javacrumbs.shedlock.core.LockProvider;
import net.javacrumbs.shedlock.provider.jdbctemplate.JdbcTemplateLockProvider;
import org.redisson.Redisson;
import org.redisson.api.RedissonClient;
import org.redisson.config.Config;
import org.springframework.jdbc.core.JdbcTemplate;

/** The competing lock library. {@code pair} locks a key and releases it. */
record Peer(Consumer<String> pair, Runnable shutdown) {
    static Peer of(String url) {
        return url.startsWith("redis") ? redisson(url) : shedLock(URI.create(url));
    }

    static Consumer<String> pairOf(Function<String, Lock> locks) {
        return key -> {
            Lock lock = locks.apply(key);
            lock.lock();
            lock.unlock();
        };
    }

    /** Uses Redisson's default pool of 64 connections. */
    private static Peer redisson(String url) {
        Config config = new Config();
        config.useSingleServer().setAddress(url);
        RedissonClient redisson = Redisson.create(config);
        return new Peer(pairOf(redisson::getLock), redisson::shutdown);
    }

    /** Uses Spring Boot's default pool of ten connections. */
    private static Peer shedLock(URI url) {
        HikariDataSource pool = new HikariDataSource();
        pool.setJdbcUrl("jdbc:mysql://" + url.getHost() + ":" + url.getPort() + url.getPath());
        pool.setUsername(url.getUserInfo().split(":")[0]);
        pool.setPassword(url.getUserInfo().split(":")[1]);
        JdbcTemplate sql = new JdbcTemplate(pool);
        sql.execute("CREATE TABLE IF NOT EXISTS shedlock (name VARCHAR(64) PRIMARY KEY,"
                + " lock_until TIMESTAMP(3), locked_at TIMESTAMP(3), locked_by VARCHAR(255))");
        LockProvider locks = new JdbcTemplateLockProvider(
                JdbcTemplateLockProvider.Configuration.builder().withJdbcTemplate(sql).usingDbTime().build());
        Duration ttl = Duration.ofSeconds(30);
        return new Peer(
                key -> locks.lock(new LockConfiguration(Instant.now(), key, ttl, Duration.ZERO)).orElseThrow().unlock(),
                pool::close);
    }
}
