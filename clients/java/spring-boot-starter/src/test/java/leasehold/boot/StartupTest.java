package leasehold.boot;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import jakarta.annotation.PostConstruct;
import jakarta.annotation.PreDestroy;
import java.lang.annotation.Repeatable;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.invoke.MethodHandles;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import javax.tools.ToolProvider;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIfSystemProperty;
import org.junit.jupiter.api.io.TempDir;
import org.springframework.beans.factory.BeanNameAware;
import org.springframework.beans.factory.InitializingBean;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.context.ApplicationContext;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.scheduling.annotation.Scheduled;

/** An annotation that would lock nothing, or fail on every call, stops the application at startup. */
class StartupTest {
    @AutoClose
    private final Site site = new Site();

    @Retention(RetentionPolicy.RUNTIME)
    @Locked(key = "stock")
    @interface Stock {
    }

    @Retention(RetentionPolicy.RUNTIME)
    @Repeatable(Ledgers.class)
    @Locked(key = "ledger")
    @interface Ledger {
    }

    @Retention(RetentionPolicy.RUNTIME)
    @interface Ledgers {
        Ledger[] value();
    }

    static class Constructed {
        @Stock
        @PostConstruct
        public void run() {
        }
    }

    static class Destroyed {
        @Stock
        @PreDestroy
        public void run() {
        }
    }

    static class Initialized implements InitializingBean {
        @Stock
        @Override
        public void afterPropertiesSet() {
        }
    }

    static class Named implements BeanNameAware {
        @Stock
        @Override
        public void setBeanName(String name) {
        }
    }

    static class NamedShop implements BeanNameAware {
        @Override
        public void setBeanName(String name) {
        }

        @Stock
        public String setPrice() {
            return CurrentHold.get().key();
        }
    }

    static class Injected {
        @Stock
        @Autowired
        public void setContext(ApplicationContext context) {
        }
    }

    static class Closed implements AutoCloseable {
        @Stock
        @Override
        public void close() {
        }
    }

    static class Shop {
        @Stock
        public String shutdown() {
            return CurrentHold.get().key();
        }
    }

    static class InitMethod {
        @Bean(initMethod = "close", destroyMethod = "")
        Closed closed() {
            return new Closed();
        }
    }

    static class InferredDestroyMethod {
        @Bean
        Object shop() {
            return new Shop();
        }
    }

    @Stock
    static class OnClass {
    }

    static class Twice {
        @Stock
        @Ledger
        public void run() {
        }
    }

    static class Repeated {
        @Ledger
        @Ledger
        public void run() {
        }
    }

    static class Adding extends Shop {
        @Ledger
        @Override
        public String shutdown() {
            return super.shutdown();
        }
    }

    static class Replacing extends Shop {
        @Locked(key = "own", ttl = "${ttl:}", maxHold = "${max-hold:}")
        @Override
        public String shutdown() {
            return super.shutdown();
        }
    }

    static class Caller {
        private final Shop shop;
        private String key;

        Caller(Shop shop) {
            this.shop = shop;
        }

        @PostConstruct
        @PreDestroy
        void run() {
            key = shop.shutdown();
        }
    }

    static class Report {
        @Scheduled(fixedRateString = "${rate:1h}")
        @OncePerPeriod(key = "report", ttl = "${job-ttl:}")
        @Locked(key = "${inner:inner}")
        public void write() {
        }

        @Scheduled(cron = "${cron:-}")
        @OncePerPeriod(key = "${mail:report}")
        public void mail() {
        }
    }

    static class OtherReport extends Report {
    }

    @Test
    void aLifecycleCallbackIsRejected() {
        for (Class<?> bean : List.of(Destroyed.class, Constructed.class, Initialized.class, Named.class, Closed.class,
                Injected.class, InitMethod.class, InferredDestroyMethod.class)) {
            assertRejected("without the proxy", bean);
        }
    }

    @Test
    void aCallbackCanCallALockedMethodOfAnotherBean() {
        var context = site.start(List.of(Caller.class, Replacing.class, NamedShop.class));
        assertThat(context.getBean(NamedShop.class).setPrice()).isEqualTo("stock");
        Caller caller = context.getBean(Caller.class);
        assertThat(caller.key).isEqualTo("own");
        caller.key = null;
        context.close();
        assertThat(caller.key).isEqualTo("own");
    }

    @Test
    void aComposedAnnotationOnAClassIsRejected() {
        assertRejected("Move @Stock", OnClass.class);
    }

    @Test
    void aSecondAnnotationIsRejected() {
        List.of(Twice.class, Repeated.class, Adding.class).forEach(bean -> assertRejected("several `keys`", bean));
    }

    @Test
    void jobsMayShareAKeyOnlyWithDifferentSchedules() {
        assertThat(site.start(Report.class, "cron=@daily")).isNotNull();
        assertRejected("its own key", Report.class, OtherReport.class);
    }

    @Test
    void badTimesAreRejectedEvenWithoutTheStore(@TempDir Path folder) {
        List<Class<?>> beans = List.of(Replacing.class, Report.class);
        String away = "leasehold.store=redis+unix://" + folder.resolve("absent");
        site.start(beans, away);
        for (List<String> bad : List.of(List.of("ttl=50ms", "store's minimum"), List.of("job-ttl=2d", "TTL"),
                List.of("max-hold=1s", "no time for work"), List.of("rate=500", "ten years, not 500ms"),
                List.of("cron=0 61 * * * *", "61"))) {
            assertThatThrownBy(() -> site.start(beans, away, "mail=mail", bad.get(0)))
                    .hasMessageContainingAll("does not work on", bad.get(1));
        }
    }

    /** The tests are compiled against Spring 6, which lacks the annotation. */
    @Test
    @EnabledIfSystemProperty(named = "boot.version", matches = "4.*")
    void theRetryableOfSpring7IsRejectedOnAJob(@TempDir Path folder) throws Exception {
        Path source = Files.writeString(folder.resolve("Jobs.java"), """
                package leasehold.boot;
                import org.springframework.resilience.annotation.Retryable;
                import org.springframework.scheduling.annotation.Scheduled;
                class OnMethod { @Retryable @Scheduled(cron = "@daily") @OncePerPeriod(key = "a") void run() { } }
                @Retryable class OnClass { @Scheduled(cron = "@daily") @OncePerPeriod(key = "a") void run() { } }
                """);
        assertThat(ToolProvider.getSystemJavaCompiler().run(null, null, null, "-proc:none", source.toString()))
                .isZero();
        assertRejected("Remove @Retryable", load(folder, "OnMethod"));
        assertRejected("Remove @Retryable", load(folder, "OnClass"));
    }

    private static Class<?> load(Path folder, String name) throws Exception {
        return MethodHandles.lookup().defineClass(Files.readAllBytes(folder.resolve(name + ".class")));
    }

    /** These checks need no client, and a plain context starts much faster. */
    private void assertRejected(String why, Class<?>... beans) {
        try (var context = new AnnotationConfigApplicationContext()) {
            context.register(AnnotationConfiguration.class);
            context.register(beans);
            assertThatThrownBy(context::refresh, beans[0].getName()).hasStackTraceContaining(why);
        }
    }
}
