package leasehold.boot;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.springframework.transaction.interceptor.TransactionAspectSupport.currentTransactionStatus;

import jakarta.persistence.EntityManager;
import jakarta.persistence.EntityManagerFactory;
import jakarta.persistence.PersistenceContext;
import java.io.IOException;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.concurrent.Callable;
import javax.sql.DataSource;
import leasehold.Leasehold;
import leasehold.LeaseholdException.TransactionError;
import leasehold.LostException;
import leasehold.boot.test.AutoConfigureLeasehold;
import leasehold.jdbc.Tables;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.condition.EnabledIfSystemProperty;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.boot.autoconfigure.AutoConfigurationPackage;
import org.springframework.boot.autoconfigure.ImportAutoConfiguration;
import org.springframework.boot.test.autoconfigure.orm.jpa.DataJpaTest;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Import;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.support.JdbcTransactionManager;
import org.springframework.orm.jpa.JpaTransactionManager;
import org.springframework.orm.jpa.LocalContainerEntityManagerFactoryBean;
import org.springframework.orm.jpa.persistenceunit.PersistenceManagedTypes;
import org.springframework.orm.jpa.vendor.HibernateJpaVendorAdapter;
import org.springframework.test.annotation.DirtiesContext;
import org.springframework.test.context.ContextConfiguration;
import org.springframework.test.context.TestPropertySource;
import org.springframework.test.context.junit.jupiter.SpringJUnitConfig;
import org.springframework.test.context.transaction.AfterTransaction;
import org.springframework.test.context.transaction.TestTransaction;
import org.springframework.transaction.PlatformTransactionManager;
import org.springframework.transaction.UnexpectedRollbackException;
import org.springframework.transaction.annotation.EnableTransactionManagement;
import org.springframework.transaction.annotation.Transactional;
import org.springframework.transaction.support.TransactionTemplate;

/** Fenced transactions inside the transaction of a Spring test, which belongs to one thread. */
@Execution(ExecutionMode.SAME_THREAD)
@Timeout(value = 300, threadMode = Timeout.ThreadMode.SAME_THREAD)
class TestTransactionTest {
    @EnableTransactionManagement
    @AutoConfigurationPackage(basePackages = "none")
    @Import({FencedTest.Bank.class, Caller.class})
    static class Database {
        @Bean
        Site site() {
            return new Site();
        }

        @Bean
        DataSource dataSource(Site site, @Value("${server}") String server) throws SQLException {
            DataSource pool = new Ledger(site, server).pool();
            try (Connection connection = pool.getConnection()) {
                Tables.create(connection);
            }
            return pool;
        }
    }

    static class WithJdbc extends Database {
        @Bean
        PlatformTransactionManager transactionManager(DataSource pool) {
            return new JdbcTransactionManager(pool);
        }
    }

    static class WithJpa extends Database {
        @Bean
        LocalContainerEntityManagerFactoryBean entityManagerFactory(DataSource pool) {
            var factory = new LocalContainerEntityManagerFactoryBean();
            factory.setDataSource(pool);
            factory.setJpaVendorAdapter(new HibernateJpaVendorAdapter());
            factory.setManagedTypes(PersistenceManagedTypes.of(FencedTest.Balance.class.getName()));
            return factory;
        }

        @Bean
        PlatformTransactionManager transactionManager(EntityManagerFactory factory) {
            return new JpaTransactionManager(factory);
        }
    }

    static class Caller {
        @Transactional
        public String call(Callable<String> work) throws Exception {
            return work.call();
        }
    }

    @Transactional
    @DirtiesContext
    @TestPropertySource(properties = {"leasehold.store=memory:", "leasehold.response-timeout=1m", "server=postgres"})
    abstract static class Base {
        @Autowired
        private FencedTest.Bank bank;
        @Autowired
        private DataSource pool;

        FencedTest.Bank bank() {
            return bank;
        }

        String deposit() {
            return String.valueOf(new JdbcTemplate(pool).update("update balances set amount = amount + 1"));
        }

        int balance() {
            return new JdbcTemplate(pool).queryForObject("select amount from balances", Integer.class);
        }

        @Test
        void aTestsTransactionNeitherKeepsLocksNorRejectsIds(@Autowired Leasehold client) throws Exception {
            client.acquire("k").close();
            bank.plain();
            assertThat(client.idempotencyKey("plain").run(hold -> "ran")).isEqualTo("ran");
            assertThat(client.openHolds()).isZero();
        }

        @AfterTransaction
        void theTestLeavesNothingBehind() {
            assertThat(balance()).isZero();
        }
    }

    @AutoConfigureLeasehold
    abstract static class Cases extends Base {
        @Autowired
        private Caller caller;
        @Autowired
        private Leasehold client;
        @Autowired
        private PlatformTransactionManager manager;

        @Test
        void aFailedCallUndoesOnlyItsOwnWork() throws Exception {
            deposit();
            assertThrows(UnexpectedRollbackException.class, () -> bank().once("id", "", () -> {
                currentTransactionStatus().setRollbackOnly();
                return deposit();
            }));
            assertThrows(IllegalStateException.class, () -> bank().once("id", "", () -> {
                throw new IllegalStateException(deposit());
            }));
            assertThrows(LostException.class, () -> bank().locked(() -> deposit() + client.breakLock("a", "a test")));
            assertThat(balance()).isEqualTo(1);
            assertThat(bank().once("id", "", this::deposit)).isEqualTo(bank().once("id", "", () -> "again"));
            assertThat(balance()).isEqualTo(2);
        }

        @Test
        void plainLocksDoNotOutlastTheirCalls() throws Exception {
            bank().plain();
            bank().once("id", "", () -> bank().plain().key());
            assertThat(client.openHolds()).isZero();
        }

        @Test
        void whatProductionRejectsIsStillRejected() {
            assertThrows(TransactionError.class, () -> caller.call(() -> bank().locked(this::deposit)));
            assertThrows(TransactionError.class, () -> caller.call(() -> client.idempotencyKey("id").run(hold -> "")));
            assertThrows(TransactionError.class, () -> bank().locked(() -> bank().once("id", "", this::deposit)));
            TestTransaction.end();
            new TransactionTemplate(manager).executeWithoutResult(
                    status -> assertThrows(TransactionError.class, () -> bank().locked(this::deposit)));
        }
    }

    abstract static class JpaCases extends Cases {
        @PersistenceContext
        private EntityManager entities;

        @Test
        void aServiceMayLockAfterTheTestLoadedEntities(@Autowired Caller service) throws Exception {
            entities.find(FencedTest.Balance.class, 1);
            for (int call = 0; call < 2; call++) {
                assertThat(service.call(() -> bank().plain().key())).isEqualTo("a");
            }
            assertThat(bank().locked(this::deposit)).isEqualTo("1");
        }

        @Test
        void entitiesFollowTheSavepoint() throws Exception {
            entities.find(FencedTest.Balance.class, 1).add(10);
            assertThrows(IOException.class, () -> bank().locked(() -> {
                throw new IOException(entities.find(FencedTest.Balance.class, 1).add(5));
            }));
            bank().locked(() -> entities.find(FencedTest.Balance.class, 1).add(1));
            assertThat(balance()).isEqualTo(11);
        }
    }

    @Nested
    @SpringJUnitConfig(WithJdbc.class)
    @TestPropertySource(properties = "server=mysql")
    class OnMySql extends Cases {
    }

    @Nested
    @SpringJUnitConfig(WithJpa.class)
    class OnJpa extends JpaCases {
    }

    /** Spring Boot 4 has this annotation in another package. */
    @Nested
    @EnabledIfSystemProperty(named = "boot.version", matches = "3.*")
    @DataJpaTest(showSql = false, properties = "spring.test.database.replace=none")
    @ContextConfiguration(classes = WithJpa.class)
    class InASlice extends JpaCases {
    }

    @Nested
    @SpringJUnitConfig(WithJdbc.class)
    @ImportAutoConfiguration(LeaseholdAutoConfiguration.class)
    class WithoutTheAnnotation extends Base {
        @Test
        void theErrorNamesTheAnnotation() {
            assertThatThrownBy(() -> bank().locked(this::deposit)).hasMessageContaining("@AutoConfigureLeasehold");
        }
    }
}
