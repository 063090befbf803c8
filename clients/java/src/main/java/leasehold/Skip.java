package leasehold;

/**
 * Why a call got no run of a job, and no exception.
 *
 * @param reason {@code done}, {@code running}, {@code too_soon} or {@code paused}
 * @param message the same as a sentence, for a log
 */
public record Skip(String reason, String message) {
    /** Whether the work is done. After each other reason, it is not. */
    public boolean isDone() {
        return reason.equals("done");
    }
}
