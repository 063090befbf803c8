package leasehold.boot;

import java.time.Duration;
import java.util.List;
import org.springframework.boot.context.properties.ConfigurationProperties;
import org.springframework.boot.context.properties.bind.ConstructorBinding;
import org.springframework.boot.context.properties.bind.DefaultValue;

/**
 * The properties of the starter.
 *
 * @param store URL of the store that all instances share, such as redis://localhost:6379. There is no default. Tests
 *     can use "memory:".
 * @param demand Properties that the store must have, such as "survives-failover".
 * @param history Whether the store keeps the history of this client's locks.
 * @param linger Time for which a released lock is kept, so that the next lock of this instance needs no request.
 * @param responseTimeout Time for which the store may be silent after the end of a limited wait. The default is 1s.
 * @param program Path of a leasehold program that replaces the packaged program.
 * @param cacheDir Folder into which the packaged program is unpacked.
 * @param registryPrefix Text that the LockRegistry puts before each key.
 * @param healthTimeout Time after which the health is DOWN if the store has not answered.
 * @param shutdownTimeout Time that the end of the shutdown waits for locks that are still held. They stay held
 *     afterwards, until their work or the JVM ends.
 */
@ConfigurationProperties("leasehold")
public record LeaseholdProperties(String store, String demand, boolean history, Duration linger,
        Duration responseTimeout, String program, String cacheDir, String registryPrefix, Duration healthTimeout,
        Duration shutdownTimeout) {
    /** Spring binds both a text and a list of YAML to a {@code List}. For a {@code String}, it would drop the list. */
    @ConstructorBinding
    LeaseholdProperties(String store, List<String> demand, boolean history, Duration linger, Duration responseTimeout,
            String program, String cacheDir, @DefaultValue("") String registryPrefix,
            @DefaultValue("3s") Duration healthTimeout, @DefaultValue("3s") Duration shutdownTimeout) {
        this(store, demand == null ? null : String.join(",", demand), history, linger, responseTimeout, program,
                cacheDir, registryPrefix, healthTimeout, shutdownTimeout);
    }

    /** Leaves out the URL of the store, which may have a password. */
    @Override
    public String toString() {
        return "LeaseholdProperties";
    }
}
