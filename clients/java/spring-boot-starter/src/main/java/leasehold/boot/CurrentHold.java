package leasehold.boot;

import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.stream.Stream;
import leasehold.Hold;
import leasehold.Run;
import leasehold.internal.Bridge;
import org.aopalliance.intercept.Joinpoint;

/**
 * Provides the hold (the acquired lock) for the {@link Locked}, {@link Idempotent} or {@link OncePerPeriod} method that
 * is running on this thread.
 *
 * <pre>{@code
 * CurrentHold.get().check(); // call before each step; throws if the lock is lost
 * warehouse.ship(id, CurrentHold.get().fence());
 * }</pre>
 */
public final class CurrentHold {
    private static final ThreadLocal<Deque<List<Hold>>> HOLDS = new ThreadLocal<>();

    private CurrentHold() {
    }

    /**
     * Returns the innermost annotated method's hold, which provides the fencing token and signals a lost lock. Do not
     * release it. If the method has several keys, this is the first key's hold.
     *
     * @throws IllegalStateException if this thread is not inside an annotated method
     */
    public static Hold get() {
        return all().get(0);
    }

    /**
     * Returns the innermost annotated method's holds, in the order of its keys. Each has its own fencing token.
     *
     * @throws IllegalStateException if this thread is not inside an annotated method
     */
    public static List<Hold> all() {
        Deque<List<Hold>> holds = HOLDS.get();
        if (holds == null) {
            return Bridge.provided(Hold.class).findFirst().orElseThrow(() -> new IllegalStateException("this thread is"
                    + " not inside a @Locked, @Idempotent or @OncePerPeriod method. Call the method on its Spring bean,"
                    + " not through `this`. In a unit test, use LeaseholdTesting.provideHold"));
        }
        return holds.getFirst();
    }

    /**
     * Returns the hold of the innermost {@link OncePerPeriod} method, even inside a {@link Locked} one. It has the
     * run's {@linkplain Hold#scheduledAt scheduled time} and {@linkplain Hold#attempt attempt}.
     *
     * @throws IllegalStateException if this thread is not inside such a method
     */
    public static Hold run() {
        return Stream.concat(Stream.ofNullable(HOLDS.get()).flatMap(Deque::stream), Bridge.provided(Hold.class))
                .flatMap(List::stream).filter(Run.class::isInstance).findFirst()
                .orElseThrow(() -> new IllegalStateException("this thread is"
                        + " not inside a @OncePerPeriod method. In a @SchedulerLock method, use"
                        + " LeaseholdLockProvider.currentHold()"));
    }

    /** Throws if any annotated method on this thread has lost its lock. */
    static void checkAll() {
        Deque<List<Hold>> holds = HOLDS.get();
        if (holds != null) {
            holds.forEach(ofMethod -> ofMethod.forEach(Hold::check));
        }
    }

    static Object proceedUnder(List<Hold> ofMethod, Joinpoint call) throws Throwable {
        if (HOLDS.get() == null) {
            HOLDS.set(new ArrayDeque<>());
        }
        Deque<List<Hold>> holds = HOLDS.get();
        holds.push(ofMethod);
        try {
            return call.proceed();
        } finally {
            holds.pop();
            if (holds.isEmpty()) {
                HOLDS.remove();
            }
        }
    }
}
