package leasehold.boot;

import java.time.Duration;
import java.util.List;
import org.springframework.boot.context.properties.ConfigurationProperties;
import org.springframework.boot.context.properties.bind.DefaultValue;

/**
 * The {@code leasehold.*} configuration properties.
 *
 * @param store URL of the store that all instances share, such as redis://localhost:6379, or of its gateways.
 *     There is no default. Tests can use "memory:".
 * @param demand Properties that the store must have, such as "survives-failover".
 * @param history Whether to record locks and job runs in the history. If unset, only job runs are recorded.
 * @param failureMessages Whether a failed job stores its exception's message, which may contain secrets.
 * @param linger How long to cache a released lock, so that this instance can reacquire it without a store request.
 * @param responseTimeout How long to wait for the store's response after a wait times out. The default is 1s.
 * @param program Path to a leasehold binary to use instead of the bundled one.
 * @param cacheDir Directory that the bundled binary is unpacked into.
 * @param registryPrefix Prefix for LockRegistry keys.
 * @param healthTimeout How long the health check waits for the store before it reports DOWN.
 * @param shutdownTimeout How long the last step of shutdown waits for locks that are still held. After that, they stay
 *     held until their work finishes or the JVM exits.
 * @param storeFrom Properties to take the address and login from if no store is set: "spring.datasource" or
 *     "spring.data.redis".
 * @param username User name for the password, or for credentials that have no user.
 * @param password Password for the store, if its URL does not contain one, or a gateway's access token.
 * @param metricKeys Keys, or groups such as "jobs/*", that get their own label in the metrics.
 * @param tracing Whether to create a span for each wait, if the application has an OpenTelemetry bean.
 */
@ConfigurationProperties("leasehold")
public record LeaseholdProperties(String store, List<String> demand, Boolean history, boolean failureMessages,
        Duration linger, Duration responseTimeout, String program, String cacheDir,
        @DefaultValue("") String registryPrefix, @DefaultValue("3s") Duration healthTimeout,
        @DefaultValue("3s") Duration shutdownTimeout, String storeFrom, String username, String password,
        List<String> metricKeys, @DefaultValue("true") boolean tracing) {
    /** Returns only the class name, to hide the password and the store URL, which may also contain one. */
    @Override
    public String toString() {
        return "LeaseholdProperties";
    }
}
