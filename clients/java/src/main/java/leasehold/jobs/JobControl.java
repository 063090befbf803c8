package leasehold.jobs;

import java.time.Duration;
import java.time.Instant;
import leasehold.answers.Pause;
import leasehold.answers.Retry;

/**
 * An operator's calls for one job, from {@code client.job(key)}. They fail with the problem {@code invalid} if the job
 * has never been called. Each {@code reason} is recorded in the job's history.
 *
 * <pre>{@code
 * Retry retry = client.job("report").retry("the disk was full");
 * return (retry.isAllowed() ? "" : "not retried: ") + "the report " + retry.detail();
 * }</pre>
 */
public interface JobControl {
    /**
     * Lets the next caller run the failed period or version again. It does not start the job. Nothing changes if the
     * job is running or has succeeded, or if the failed period is over.
     */
    Retry retry(String reason);

    /** Lets the next caller run a failed version again, even if a later one has run. */
    Retry retry(String reason, String version);

    /** Keeps the job from starting and from raising alarms until {@link #resume}. A run in progress continues. */
    Pause pause(String reason);

    /** Pauses the job for at most the given time. A second pause replaces the first. */
    Pause pause(String reason, Duration time);

    /** Pauses the job until the given time, by the store's clock. */
    Pause pause(String reason, Instant until);

    /** Lifts a pause, and returns whether the job was paused. */
    boolean resume();
}
