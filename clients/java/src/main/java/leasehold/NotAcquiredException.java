package leasehold;

/**
 * Thrown when a lock is not acquired. The problem is {@code held} if the wait timed out, {@code nested} if the thread
 * would wait for itself, {@code deadlock} if the wait was part of a deadlock, or {@code in-progress} for
 * {@link InProgress}.
 */
public sealed class NotAcquiredException extends LeaseholdException {
    private static final long serialVersionUID = 1L;

    /**
     * Thrown when another caller is processing the idempotency key and may still fail. Do not acknowledge the message.
     */
    public static final class InProgress extends NotAcquiredException {
        private static final long serialVersionUID = 1L;

        InProgress(String problem, String message) {
            super(problem, message);
        }
    }

    NotAcquiredException(String problem, String message) {
        super(problem, message);
    }
}
