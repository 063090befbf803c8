package leasehold.boot;

import java.lang.annotation.Documented;
import java.lang.annotation.ElementType;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;

/**
 * Runs a method of a bean once for each id. Later calls get its stored result. A method that returns is done, and any
 * exception frees the id. The rules of {@link Locked} for proxies, keys and times apply.
 */
@Documented
@Retention(RetentionPolicy.RUNTIME)
@Target({ElementType.METHOD, ElementType.ANNOTATION_TYPE})
public @interface Idempotent {
    /** The id, which names the work and the message, as in <code>payments/#{#event.id}</code>. */
    String key();

    /** SpEL for a {@code String} or a {@code byte[]}, such as {@code #body}. A call with another payload is refused. */
    String payload() default "";

    /** How long the id is remembered after its work is done. The default is a day. */
    String keep() default "";

    /**
     * Whether the id commits in one transaction with the writes of the method. This transaction also checks the keys
     * of a {@link Locked} on the method. Otherwise the store records the id after the method.
     */
    boolean transaction() default false;

    /** SpEL that is evaluated if the work was done before, such as <code>&#64;audit.repeated(#id)</code>. */
    String onReplay() default "";

    /** The longest wait, or {@code forever}. See {@link leasehold.NotAcquiredException.InProgress}. */
    String waitAtMost() default "30s";

    /** The same as {@link Locked#ttl}. */
    String ttl() default "";

    /** The same as {@link Locked#maxHold}. */
    String maxHold() default "";
}
