package leasehold.boot;

import java.nio.file.Path;
import java.util.Objects;
import leasehold.Leasehold;
import leasehold.credentials.Credentials;
import leasehold.credentials.CredentialsProvider;
import leasehold.internal.boot.Address;
import leasehold.internal.boot.JdbcAddress;
import leasehold.internal.boot.RedisAddress;
import leasehold.micrometer.LeaseholdMetrics;
import org.apache.commons.logging.LogFactory;
import org.springframework.aot.hint.RuntimeHints;
import org.springframework.aot.hint.RuntimeHintsRegistrar;
import org.springframework.beans.factory.ObjectProvider;
import org.springframework.beans.factory.config.BeanDefinition;
import org.springframework.boot.autoconfigure.condition.ConditionalOnMissingBean;
import org.springframework.boot.context.properties.bind.BindException;
import org.springframework.boot.context.properties.bind.BindHandler;
import org.springframework.boot.context.properties.bind.Bindable;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.boot.context.properties.bind.UnboundConfigurationPropertiesException;
import org.springframework.boot.context.properties.bind.handler.NoUnboundElementsBindHandler;
import org.springframework.boot.context.properties.source.ConfigurationProperty;
import org.springframework.boot.context.properties.source.UnboundElementsSourceFilter;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.Lazy;
import org.springframework.context.annotation.Role;
import org.springframework.core.env.Environment;
import org.springframework.util.ClassUtils;
import org.springframework.util.CollectionUtils;
import org.springframework.util.StringUtils;

/** Configures the client and its place in the shutdown order. */
@Configuration(proxyBeanMethods = false)
class ClientConfiguration {
    /** List properties that are left unbound only when another source, such as a profile, overrides them. */
    private static final String OVERRIDDEN_LIST = "leasehold\\.(demand|metric-?keys)(\\[\\d+])?";

    @Bean
    @Role(BeanDefinition.ROLE_INFRASTRUCTURE)
    static ShutdownOrder leaseholdShutdownOrder(Environment environment) {
        // Bind directly, because post-processors are created before the properties bean can be bound.
        return new ShutdownOrder(Binder.get(environment).bindOrCreate("leasehold", LeaseholdProperties.class)
                .shutdownTimeout());
    }

    @Bean
    @Lazy(false)
    @ConditionalOnMissingBean
    Leasehold leasehold(LeaseholdProperties properties, Environment environment,
            ObjectProvider<CredentialsProvider> providers) {
        reportUnbound(environment);
        Address address = address(properties, Binder.get(environment));
        Leasehold.Builder builder = Leasehold.builder().store(address.url())
                .failureMessages(properties.failureMessages());
        if (properties.history() != null) {
            builder.history(properties.history());
        }
        // Local stores get no login, because a test inherits its application's. A URL may also already contain
        // ${leasehold.password}.
        if (!address.url().strip().matches("(memory|sqlite):.*")) {
            CredentialsProvider bean = providers.getIfAvailable();
            if (bean != null || address.password() != null && !address.hasOwnLogin()) {
                builder.credentials(() -> login(bean, address));
            }
        }
        if (properties.metricKeys() != null) {
            builder.metricKeys(properties.metricKeys().toArray(String[]::new));
        }
        if (!CollectionUtils.isEmpty(properties.demand())) {
            builder.demand(String.join(",", properties.demand()));
        }
        if (properties.linger() != null) {
            builder.linger(properties.linger());
        }
        if (properties.responseTimeout() != null) {
            builder.responseTimeout(properties.responseTimeout());
        }
        if (StringUtils.hasText(properties.program())) {
            builder.program(properties.program());
        }
        if (StringUtils.hasText(properties.cacheDir())) {
            builder.cacheDir(Path.of(properties.cacheDir()));
        }
        Leasehold client = builder.open();
        if (ClassUtils.isPresent("io.micrometer.core.instrument.MeterRegistry", getClass().getClassLoader())
                && environment.getProperty(Meters.ENGINE_SWITCH, Boolean.class, true)) {
            // Start collecting now, because other beans may acquire locks before Spring creates the binder.
            new LeaseholdMetrics(client);
        }
        return client;
    }

    private static Address address(LeaseholdProperties properties, Binder binder) {
        Address address = StringUtils.hasText(properties.store()) ? new Address(properties.store(), null, null)
                : borrowed(Objects.toString(properties.storeFrom(), ""), binder);
        return new Address(address.url(),
                StringUtils.hasLength(properties.username()) ? properties.username() : address.user(),
                StringUtils.hasLength(properties.password()) ? properties.password() : address.password());
    }

    private static Address borrowed(String source, Binder binder) {
        return switch (source) {
            case "spring.datasource" -> JdbcAddress.of(binder);
            case "spring.data.redis" -> RedisAddress.of(binder);
            // Do not fall back to the client's default store. It is a local file, so replicas would not exclude each
            // other.
            default -> throw new IllegalStateException("leasehold.store is not set. Set it to a store that all"
                    + " instances share, such as redis://localhost:6379, or to memory: in a test. You can also set"
                    + " leasehold.store-from to spring.datasource or spring.data.redis");
        };
    }

    private static Credentials login(CredentialsProvider bean, Address address) throws Exception {
        Credentials login = bean == null ? Credentials.of(address.password()) : bean.get();
        return login != null && login.user() == null ? login.withUser(address.user()) : login;
    }

    /** Warns about unknown properties instead of failing, because an application may have its own under the prefix. */
    private static void reportUnbound(Environment environment) {
        try {
            Binder.get(environment).bind("leasehold", Bindable.of(LeaseholdProperties.class),
                    new NoUnboundElementsBindHandler(BindHandler.DEFAULT, new UnboundElementsSourceFilter()));
        } catch (BindException e) {
            if (!(e.getCause() instanceof UnboundConfigurationPropertiesException unbound)) {
                throw e;
            }
            for (ConfigurationProperty property : unbound.getUnboundProperties()) {
                String name = property.getName().toString();
                if (!name.matches(OVERRIDDEN_LIST)) {
                    LogFactory.getLog(LeaseholdProperties.class).warn("Ignoring the unknown property " + name
                            + ". Check its spelling, and that its value is not a map");
                }
            }
        }
    }

    /** Includes the bundled binary and its SHA-256 hash in a native image. */
    static final class ProgramHints implements RuntimeHintsRegistrar {
        /** The pattern matches all platforms, because a build on macOS may target Linux. */
        @Override
        public void registerHints(RuntimeHints hints, ClassLoader loader) {
            hints.resources().registerPattern("META-INF/leasehold/*/*");
        }
    }
}
