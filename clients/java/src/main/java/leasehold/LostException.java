package leasehold;

/** Thrown when a lock is lost, and another process may hold it. Stop the work that the lock protects. */
public final class LostException extends LeaseholdException {
    private static final long serialVersionUID = 1L;

    LostException(String problem, String message) {
        super(problem, message);
    }

    /** Creates an exception with the problem {@code stale}, for a resource that has rejected a fencing token. */
    public static LostException stale(String refusal) {
        return new LostException("stale", refusal + ". A later holder has already written, so do not retry with this"
                + " token");
    }
}
