package leasehold.boot;

import org.springframework.boot.autoconfigure.AutoConfiguration;
import org.springframework.boot.context.properties.EnableConfigurationProperties;
import org.springframework.context.annotation.Import;

/** Auto-configures the starter's beans. The client is imported first, because the others are conditional on it. */
@AutoConfiguration
@EnableConfigurationProperties(LeaseholdProperties.class)
@Import({ClientConfiguration.class, AnnotationConfiguration.class, AdapterConfiguration.class,
    HealthConfiguration.class})
public final class LeaseholdAutoConfiguration {
    LeaseholdAutoConfiguration() {
    }
}
