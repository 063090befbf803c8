package leasehold.credentials;

/** Supplies rotating credentials for the store. */
@FunctionalInterface
public interface CredentialsProvider {
    /**
     * Returns the current credentials. Each call runs on its own thread and may block. The thread is interrupted when
     * the next call starts or the client closes. If this throws, the exception's class and message are logged.
     */
    Credentials get() throws Exception;
}
