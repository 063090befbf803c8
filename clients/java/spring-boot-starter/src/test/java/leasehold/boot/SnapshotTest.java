package leasehold.boot;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assertions.assertThrows;

import java.sql.Connection;
import java.sql.SQLException;
import java.util.List;
import leasehold.Leasehold;
import leasehold.LeaseholdException.TransactionError;
import leasehold.LockOptions;
import leasehold.jdbc.Database;
import leasehold.jdbc.Tables;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.function.Executable;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.aop.framework.ProxyFactory;
import org.springframework.dao.ConcurrencyFailureException;
import org.springframework.jdbc.core.ConnectionCallback;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DataSourceTransactionManager;
import org.springframework.orm.jpa.JpaTransactionManager;
import org.springframework.orm.jpa.LocalContainerEntityManagerFactoryBean;
import org.springframework.orm.jpa.SharedEntityManagerCreator;
import org.springframework.orm.jpa.persistenceunit.PersistenceManagedTypes;
import org.springframework.orm.jpa.vendor.HibernateJpaVendorAdapter;
import org.springframework.transaction.TransactionManager;
import org.springframework.transaction.annotation.AnnotationTransactionAttributeSource;
import org.springframework.transaction.annotation.Isolation;
import org.springframework.transaction.annotation.Transactional;
import org.springframework.transaction.interceptor.TransactionInterceptor;
import org.springframework.transaction.support.TransactionTemplate;

/** Locks inside a transaction whose snapshot may be older than the lock. */
class SnapshotTest {
    private static final LockOptions USUAL = LockOptions.defaults();

    @AutoClose
    private final Site site = new Site();
    private final Leasehold client = site.keep(Leasehold.open("memory:"));
    private Ledger ledger;
    private JdbcTemplate jdbc;
    private Service service;

    static class Service {
        @Transactional
        public void byDefault(Executable work) throws Throwable {
            work.execute();
        }

        @Transactional(isolation = Isolation.READ_COMMITTED)
        public void readCommitted(Executable work) throws Throwable {
            work.execute();
        }

        @Transactional(isolation = Isolation.REPEATABLE_READ)
        public void repeatableRead(Executable work) throws Throwable {
            work.execute();
        }

        @Transactional(readOnly = true)
        public void readOnly(Executable work) throws Throwable {
            work.execute();
        }
    }

    private void start(String server) throws SQLException {
        ledger = new Ledger(site, server);
        jdbc = new JdbcTemplate(ledger.pool());
        TransactionManager manager = new DataSourceTransactionManager(ledger.pool());
        ProxyFactory factory = new ProxyFactory(new Service());
        factory.addAdvice(new TransactionInterceptor(manager, new AnnotationTransactionAttributeSource()));
        service = (Service) factory.getProxy();
    }

    @ParameterizedTest
    @ValueSource(strings = {"mysql", "mariadb"})
    void aLockAfterAReadIsRejected(String server) throws Throwable {
        start(server);
        assertThatThrownBy(() -> service.byDefault(this::readThenDeposit), "an update was lost")
                .isInstanceOf(TransactionError.class).hasMessageContainingAll("READ_COMMITTED", "untilCommit");
        assertThat(ledger.balance()).isEqualTo(1);
        service.byDefault(() -> {
            read();
            assertThrows(TransactionError.class, () -> client.acquireAll(List.of("a", "b"), USUAL));
            assertThrows(TransactionError.class, () -> client.withAny(List.of("a"), USUAL, hold -> 1));
            assertThrows(TransactionError.class, client.lock("a")::tryLock);
            assertThat(client.openHolds()).isZero();
        });
    }

    @ParameterizedTest
    @ValueSource(strings = {"mysql", "mariadb"})
    void locksThatCannotLoseAnUpdateWork(String server) throws Throwable {
        start(server);
        service.byDefault(() -> {
            client.acquire("first").close();
            rivalDeposit();
            deposit();
            deposit();
            client.acquire("no rows", USUAL.untilCommit(false)).close();
        });
        service.readCommitted(this::readThenDeposit);
        service.readOnly(() -> {
            read();
            client.acquire("k").close();
        });
        assertThat(ledger.balance()).isEqualTo(5);
    }

    @Test
    void aJpaTransactionIsCheckedToo() throws Exception {
        start("mysql");
        var factory = new LocalContainerEntityManagerFactoryBean();
        factory.setDataSource(ledger.pool());
        factory.setJpaVendorAdapter(new HibernateJpaVendorAdapter());
        factory.setManagedTypes(PersistenceManagedTypes.of());
        factory.afterPropertiesSet();
        site.keep(factory::destroy);
        var entities = SharedEntityManagerCreator.createSharedEntityManager(factory.getObject());
        new TransactionTemplate(new JpaTransactionManager(factory.getObject())).executeWithoutResult(status -> {
            client.tryAcquire("first").orElseThrow().close();
            entities.createNativeQuery("select amount from balances").getSingleResult();
            assertThrows(TransactionError.class, () -> client.tryAcquire("k"));
        });
    }

    @Test
    void postgresRejectsAStaleWriteItself() throws Throwable {
        start("postgres");
        assertThrows(ConcurrencyFailureException.class, () -> service.repeatableRead(this::readThenDeposit));
        service.repeatableRead(() -> {
            read();
            deposit();
        });
        assertThat(ledger.balance()).isEqualTo(2);
    }

    @ParameterizedTest
    @ValueSource(strings = {"mysql", "mariadb"})
    void aFencedTransactionHasAlreadyRead(String server) throws Throwable {
        start(server);
        Connection connection = site.keep(ledger.connect());
        Tables.create(connection);
        Database database = Database.of(client, connection);
        Executable fenced = () -> database.transaction("outer", own -> {
            rivalDeposit();
            return client.withLock("k", USUAL, hold -> Ledger.deposit(connection));
        });
        assertThrows(TransactionError.class, fenced, "an update was lost");
        assertThrows(TransactionError.class, () -> service.readCommitted(fenced));
        database.transaction("outer", own -> client.withLock("k", USUAL.untilCommit(false), hold -> 1));
        connection.setTransactionIsolation(Connection.TRANSACTION_READ_COMMITTED);
        fenced.execute();
        assertThat(ledger.balance()).isEqualTo(4);
    }

    private void readThenDeposit() throws Exception {
        read();
        rivalDeposit();
        deposit();
    }

    private void read() {
        jdbc.queryForObject("select amount from balances", Integer.class);
    }

    /** What the previous holder commits just before this thread gets the lock. */
    private void rivalDeposit() throws SQLException {
        ledger.run("update balances set amount = amount + 1");
    }

    private void deposit() throws InterruptedException {
        client.runWithLock("k", USUAL, hold -> jdbc.execute((ConnectionCallback<String>) Ledger::deposit));
    }
}
