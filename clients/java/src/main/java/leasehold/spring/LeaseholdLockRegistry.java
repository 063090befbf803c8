package leasehold.spring;

import java.util.Objects;
import java.util.concurrent.locks.Lock;
import leasehold.FencedLock;
import leasehold.Leasehold;
import leasehold.LockOptions;
import org.springframework.integration.support.locks.LockRegistry;

/** A {@link LockRegistry} for Spring Integration 7. It does not cache locks, so it needs no expiry. */
public final class LeaseholdLockRegistry implements LockRegistry<Lock> {
    private final Leasehold client;
    private final String prefix;
    private final LockOptions options;

    /** Creates a registry. Each lock's key is the prefix followed by the registry key's {@code toString()}. */
    public LeaseholdLockRegistry(Leasehold client, String prefix) {
        this(client, prefix, LockOptions.defaults());
    }

    /** Creates a registry that uses these options for all locks. */
    public LeaseholdLockRegistry(Leasehold client, String prefix, LockOptions options) {
        this.client = Objects.requireNonNull(client, "client");
        this.prefix = Objects.requireNonNull(prefix, "prefix");
        this.options = Objects.requireNonNull(options, "options");
    }

    @Override
    public FencedLock obtain(Object lockKey) {
        return client.lock(prefix + lockKey.toString(), options);
    }
}
