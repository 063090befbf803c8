package leasehold.boot;

import io.micrometer.core.instrument.binder.MeterBinder;
import io.opentelemetry.api.OpenTelemetry;
import leasehold.Leasehold;
import leasehold.micrometer.LeaseholdMetrics;
import leasehold.otel.LeaseholdTracing;
import leasehold.shedlock.LeaseholdLockProvider;
import net.javacrumbs.shedlock.core.LockProvider;
import org.springframework.beans.factory.ObjectProvider;
import org.springframework.beans.factory.SmartInitializingSingleton;
import org.springframework.beans.factory.config.BeanDefinition;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.boot.actuate.endpoint.SanitizingFunction;
import org.springframework.boot.autoconfigure.condition.ConditionalOnClass;
import org.springframework.boot.autoconfigure.condition.ConditionalOnMissingBean;
import org.springframework.boot.autoconfigure.condition.ConditionalOnProperty;
import org.springframework.boot.autoconfigure.condition.ConditionalOnSingleCandidate;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.Role;
import org.springframework.integration.support.locks.LockRegistry;

/** Configures the beans for ShedLock, Spring Integration, Micrometer, OpenTelemetry and Actuator. */
@Configuration(proxyBeanMethods = false)
class AdapterConfiguration {
    @Configuration(proxyBeanMethods = false)
    @ConditionalOnClass(LockProvider.class)
    static class WithShedLock {
        @Bean
        @ConditionalOnMissingBean
        @ConditionalOnSingleCandidate(Leasehold.class)
        LockProvider leaseholdLockProvider(Leasehold client) {
            return new LeaseholdLockProvider(client);
        }

        @Bean
        @Role(BeanDefinition.ROLE_INFRASTRUCTURE)
        static ShedLockResults leaseholdShedLockResults(ConfigurableListableBeanFactory beans) {
            return new ShedLockResults(beans);
        }
    }

    @Configuration(proxyBeanMethods = false)
    @ConditionalOnClass(LockRegistry.class)
    static class WithIntegration {
        /** Uses the raw type, because the generic {@code LeaseholdLockRegistry} needs Spring Integration 7, not 6. */
        @Bean
        @ConditionalOnMissingBean
        @ConditionalOnSingleCandidate(Leasehold.class)
        LockRegistry leaseholdLockRegistry(Leasehold client, LeaseholdProperties properties) {
            return key -> client.lock(properties.registryPrefix() + key.toString());
        }
    }

    @Configuration(proxyBeanMethods = false)
    @ConditionalOnClass(MeterBinder.class)
    static class WithMicrometer {
        @Bean
        @ConditionalOnSingleCandidate(Leasehold.class)
        MicrometerMeters leaseholdMeters(Leasehold client) {
            return new MicrometerMeters(client);
        }

        @Bean
        @ConditionalOnMissingBean
        @ConditionalOnSingleCandidate(Leasehold.class)
        @ConditionalOnProperty(name = Meters.ENGINE_SWITCH, matchIfMissing = true)
        LeaseholdMetrics leaseholdEngineMetrics(Leasehold client) {
            return new LeaseholdMetrics(client);
        }
    }

    @Configuration(proxyBeanMethods = false)
    @ConditionalOnClass(OpenTelemetry.class)
    static class WithOpenTelemetry {
        /** Runs after all beans are created, because the OpenTelemetry bean may need the client for its metrics. */
        @Bean
        SmartInitializingSingleton leaseholdTracing(ObjectProvider<Leasehold> clients,
                ObjectProvider<OpenTelemetry> openTelemetry, LeaseholdProperties properties) {
            return () -> {
                if (properties.tracing()) {
                    openTelemetry.ifUnique(api -> clients.forEach(client -> LeaseholdTracing.enable(client, api)));
                }
            };
        }
    }

    @Configuration(proxyBeanMethods = false)
    @ConditionalOnClass(SanitizingFunction.class)
    static class WithActuator {
        /** Hides the password, which {@code env} and {@code configprops} would expose with {@code show-values}. */
        @Bean
        SanitizingFunction leaseholdSanitizer() {
            return data -> data.getKey().matches("(?i)leasehold[._]password")
                    || data.getKey().matches("(?i)leasehold[._]store")
                    && String.valueOf(data.getValue()).matches("(?is).*(@|password).*")
                    ? data.withSanitizedValue() : data;
        }
    }
}
