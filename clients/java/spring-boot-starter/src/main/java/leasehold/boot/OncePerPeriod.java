package leasehold.boot;

import java.lang.annotation.Documented;
import java.lang.annotation.ElementType;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;

/**
 * Runs a {@code @Scheduled} method on only one instance in each {@code cron} or {@code fixedRate} period. The other
 * instances skip the call. The method runs through {@link leasehold.Leasehold#runJob}, so an exception is recorded as a
 * failure. Get the fencing token and the scheduled time from {@link CurrentHold#run}, and the outcome of a direct call
 * from {@link JobCall}.
 *
 * <pre>
 * &#64;Scheduled(cron = "0 0 3 * * *", zone = "Europe/Berlin")
 * &#64;OncePerPeriod(key = "report", waitAtMost = "10m")
 * public void write() {
 *     sendReport(CurrentHold.run().scheduledAt().toLocalDate());
 * }
 * </pre>
 *
 * <p>A trigger throws {@link leasehold.UnavailableException} if the store does not respond, and
 * {@link leasehold.LostException} if the outcome may not have been recorded, so the job may run again.
 */
@Documented
@Retention(RetentionPolicy.RUNTIME)
@Target({ElementType.METHOD, ElementType.ANNOTATION_TYPE})
public @interface OncePerPeriod {
    /** The job's key. It is a plain string, which may contain <code>${property}</code>. */
    String key();

    /** How many times to retry a failed run within its period. */
    int retries() default 0;

    /**
     * How long a trigger waits for an unreachable store or for another instance's run. If that instance crashes, this
     * one takes over the job. Waiting occupies a scheduler thread. The format is the same as {@link Locked#waitAtMost}.
     */
    String waitAtMost() default "0";

    /**
     * Raises an alarm only if no run has succeeded for this long, such as {@code 26h}. By default, the job raises one
     * after a failure, and five minutes after a missing trigger.
     */
    String alarmAfter() default "";

    /** The lease duration. See {@link Locked#ttl}. */
    String ttl() default "";

    /** The maximum hold time, as in {@link Locked#maxHold}. A run that reaches it is recorded as a failure. */
    String maxHold() default "";
}
