package leasehold.boot;

import java.lang.annotation.Documented;
import java.lang.annotation.ElementType;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;

/**
 * Lets one instance run a {@code @Scheduled} method in each period of its {@code cron} or its {@code fixedRate}. The
 * other instances skip the call. The method is a job of {@link leasehold.Leasehold#runJob}, so an exception is recorded
 * as a failure. {@link CurrentHold#get} has the fencing token.
 */
@Documented
@Retention(RetentionPolicy.RUNTIME)
@Target({ElementType.METHOD, ElementType.ANNOTATION_TYPE})
public @interface OncePerPeriod {
    /** The key of the job. It is a plain text, which may contain <code>${property}</code>. */
    String key();

    /** How often a run that failed is repeated in its period. */
    int retries() default 0;

    /**
     * How long a trigger waits for a store that is away, and for the run of another instance. It takes the job over if
     * that instance dies. The wait keeps the thread of the scheduler. The text is as for {@link Locked#waitAtMost}.
     */
    String waitAtMost() default "0";

    /** As {@link Locked#ttl}. */
    String ttl() default "";

    /** As {@link Locked#maxHold}. A run that reaches it is recorded as a failure. */
    String maxHold() default "";
}
