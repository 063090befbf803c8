package leasehold;

/** Thrown when the store ({@code store-away}) or child process ({@code child-away}) does not respond. Retry later. */
public final class UnavailableException extends LeaseholdException {
    private static final long serialVersionUID = 1L;

    UnavailableException(String problem, String message) {
        super(problem, message);
    }
}
