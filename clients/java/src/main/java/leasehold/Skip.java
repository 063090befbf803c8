package leasehold;

/**
 * The reason why a job was skipped.
 *
 * @param reason {@code done}, {@code running}, {@code too_soon} or {@code paused}, or {@code failed} for a
 *     ShedLock task whose last run failed within {@code lockAtLeastFor}
 * @param message a sentence that describes the reason, for logging
 */
public record Skip(String reason, String message) {
    /** Returns whether the job was skipped because it is done. With any other reason, the work is not done. */
    public boolean isDone() {
        return reason.equals("done");
    }
}
