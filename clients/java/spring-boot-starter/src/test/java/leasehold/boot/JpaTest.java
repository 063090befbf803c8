package leasehold.boot;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import jakarta.persistence.Entity;
import jakarta.persistence.EntityManager;
import jakarta.persistence.EntityManagerFactory;
import jakarta.persistence.Id;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import leasehold.Leasehold;
import leasehold.LockOptions;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.jdbc.datasource.DriverManagerDataSource;
import org.springframework.mock.web.MockHttpServletRequest;
import org.springframework.orm.jpa.JpaTransactionManager;
import org.springframework.orm.jpa.LocalContainerEntityManagerFactoryBean;
import org.springframework.orm.jpa.SharedEntityManagerCreator;
import org.springframework.orm.jpa.persistenceunit.PersistenceManagedTypes;
import org.springframework.orm.jpa.support.OpenEntityManagerInViewInterceptor;
import org.springframework.orm.jpa.vendor.HibernateJpaVendorAdapter;
import org.springframework.transaction.annotation.EnableTransactionManagement;
import org.springframework.transaction.annotation.Transactional;
import org.springframework.transaction.support.TransactionTemplate;
import org.springframework.web.context.request.ServletWebRequest;

/** {@link Locked} with Hibernate, in a request that keeps its persistence context. */
class JpaTest {
    @AutoClose
    private final Site site = new Site();

    @Entity(name = "Tally")
    static class Tally {
        @Id
        private long id;
        private int amount;
    }

    @EnableTransactionManagement
    static class Database {
        @Bean
        LocalContainerEntityManagerFactoryBean entityManagerFactory() {
            var factory = new LocalContainerEntityManagerFactoryBean();
            factory.setDataSource(
                    new DriverManagerDataSource("jdbc:h2:mem:" + UUID.randomUUID() + ";DB_CLOSE_DELAY=-1"));
            factory.setJpaVendorAdapter(new HibernateJpaVendorAdapter());
            factory.setManagedTypes(PersistenceManagedTypes.of(Tally.class.getName()));
            factory.setJpaPropertyMap(Map.of("hibernate.hbm2ddl.auto", "create-only"));
            return factory;
        }

        @Bean
        JpaTransactionManager transactionManager(EntityManagerFactory factory) {
            return new JpaTransactionManager(factory);
        }
    }

    static class Tallies {
        @Locked(key = "tally")
        @Transactional
        public int increment(EntityManager entities) {
            if (entities.find(Tally.class, 0L) == null) {
                entities.persist(new Tally());
            }
            return ++entities.find(Tally.class, 0L).amount;
        }

        @Locked(key = "tally")
        public void around(Runnable work) {
            work.run();
        }

        @Locked(key = "tallies/#{#id}")
        public void create(EntityManager entities, long id) {
            Tally tally = new Tally();
            tally.id = id;
            entities.persist(tally);
        }
    }

    @Test
    void aTransactionMustLockBeforeItReads() {
        ConfigurableApplicationContext context = site.start(List.of(Database.class, Tallies.class));
        EntityManager entities = SharedEntityManagerCreator.createSharedEntityManager(
                context.getBean(EntityManagerFactory.class));
        Tallies tallies = context.getBean(Tallies.class);
        Leasehold client = context.getBean(Leasehold.class);
        var transaction = new TransactionTemplate(context.getBean(JpaTransactionManager.class));
        transaction.executeWithoutResult(status -> {
            tallies.increment(entities);
            tallies.create(entities, 1);
            tallies.create(entities, 2);
            assertThat(tallies.increment(entities)).isEqualTo(2);
        });
        transaction.executeWithoutResult(status -> {
            tallies.create(entities, 3);
            entities.find(Tally.class, 0L);
            assertThatThrownBy(() -> tallies.increment(entities)).hasMessageContaining("cached JPA entities");
            assertThatThrownBy(() -> client.tryAcquire("tally")).hasMessageContaining("cached JPA entities");
            client.tryAcquire("file", LockOptions.defaults().untilCommit(false)).orElseThrow().close();
            entities.flush();
            entities.clear();
            assertThat(tallies.increment(entities)).isEqualTo(3);
        });
        assertThat(client.openHolds()).isZero();
    }

    @Test
    void entitiesFromBeforeTheLockRefuseTheCall() throws Exception {
        ConfigurableApplicationContext context = site.start(List.of(Database.class, Tallies.class));
        EntityManagerFactory factory = context.getBean(EntityManagerFactory.class);
        EntityManager entities = SharedEntityManagerCreator.createSharedEntityManager(factory);
        Tallies tallies = context.getBean(Tallies.class);
        var inView = new OpenEntityManagerInViewInterceptor();
        inView.setEntityManagerFactory(factory);
        var request = new ServletWebRequest(new MockHttpServletRequest());
        inView.preHandle(request);
        try {
            assertThat(tallies.increment(entities)).isEqualTo(1);
            Site.await(Site.later(() -> tallies.increment(entities)));
            assertThatThrownBy(() -> tallies.increment(entities)).hasMessageContaining("open-in-view=false");
            assertThat(site.isHeld("tally")).isFalse();

            entities.clear();
            tallies.around(() -> {
                assertThat(tallies.increment(entities)).isEqualTo(3);
                assertThat(tallies.increment(entities)).as("entities that were read under the lock").isEqualTo(4);
            });
        } finally {
            inView.afterCompletion(request, null);
        }
    }
}
