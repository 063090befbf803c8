package leasehold.boot;

import java.lang.annotation.Documented;
import java.lang.annotation.ElementType;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;

/**
 * Runs a bean method under a distributed lock, which is re-entrant within a thread. If the method is called inside a
 * transaction, the lock is released after the commit or rollback. Get the fencing token from {@link CurrentHold#get}.
 *
 * <pre>
 * &#64;Locked(key = "orders/#{#id}", waitAtMost = "5s")
 * public void ship(long id) {
 *     CurrentHold.get().check(); // call before each step
 *     warehouse.ship(id, CurrentHold.get().fence());
 * }
 * </pre>
 *
 * <p>A call throws {@link leasehold.NotAcquiredException} if the wait times out, {@link leasehold.LostException} if the
 * lock is lost, and {@link leasehold.UnavailableException} if the store does not respond.
 *
 * <p>As with {@code @Transactional}, a call through {@code this} bypasses the proxy and takes no lock. Durations are
 * written as {@code 500ms}, {@code 30s} or {@code PT30S}. Every string may contain <code>${property}</code>.
 */
@Documented
@Retention(RetentionPolicy.RUNTIME)
@Target({ElementType.METHOD, ElementType.ANNOTATION_TYPE})
public @interface Locked {
    /**
     * The key to lock: a plain string such as {@code reports}, a template such as <code>orders/#{#order.id}</code>, or
     * SpEL such as {@code 'orders/' + #order.id}. It is treated as SpEL if it contains {@code #} or {@code (}, or
     * starts with {@code '} or {@code @}. A collection or an array yields one key per element, as in
     * <code>orders/#{#ids}</code>. An inline list is ambiguous and fails at startup. Use {@link #keys} to lock each
     * element, or <code>{#tenant, #day}.toString()</code> for one composite key.
     */
    String key() default "";

    /** Several keys to lock instead of {@link #key}, in the same syntax. The call acquires all of them or none. */
    String[] keys() default {};

    /** The wait timeout, or {@code forever}. On timeout, the call throws {@link leasehold.NotAcquiredException}. */
    String waitAtMost() default "30s";

    /** The lease duration, which is renewed while the method runs. See {@link leasehold.LockOptions#defaults}. */
    String ttl() default "";

    /** The time after which the lock is lost, so that a hung method cannot keep it. By default there is no limit. */
    String maxHold() default "";

    /** Whether to take a read lock, which can be held together with other readers. */
    boolean shared() default false;

    /** Whether an enclosing transaction keeps the lock until it ends. Set it to false if the lock guards no rows. */
    boolean untilCommit() default true;

    /**
     * Whether to run the method as a fenced transaction. The starter acquires the locks, begins a transaction, has the
     * database check the fencing tokens, calls the method, commits and releases the locks. Any exception causes a
     * rollback, and a call inside an open transaction is rejected.
     */
    boolean transaction() default false;
}
