package leasehold.boot;

import java.lang.reflect.Method;
import java.util.function.Supplier;
import org.springframework.beans.factory.BeanFactory;
import org.springframework.util.function.SingletonSupplier;

/** Timers for the annotated methods, behind an interface so that callers work without Micrometer. */
interface Meters {
    String WAIT = "leasehold.lock.wait";
    String HELD = "leasehold.lock.held";
    String JOB = "leasehold.job";
    /** The property that disables the child process's metrics. */
    String ENGINE_SWITCH = "management.metrics.enable.leasehold.engine";

    /** Records the time since {@code startNanos}. The key is not a tag, because its cardinality is unbounded. */
    void record(String timer, Method method, String outcome, long startNanos);

    /** Looks up the meters on first use, because advice is created before other beans. */
    static Supplier<Meters> of(BeanFactory beans) {
        return SingletonSupplier.of(() -> beans.getBeanProvider(Meters.class)
                .getIfAvailable(() -> (timer, method, outcome, startNanos) -> { }));
    }
}
