package leasehold.jdbc;

import java.sql.Connection;
import java.sql.SQLException;

/** Begins and completes the database transaction for one call. Only framework integrations need to implement it. */
public interface Adapter {
    /** The final checks and statements that run before the commit. */
    @FunctionalInterface
    interface LastStep {
        /** Runs the step. If it throws, the adapter must not commit. */
        void run() throws SQLException;
    }

    /** Returns whether the caller has an open transaction. It is called before and after waiting for the locks. */
    boolean isInTransaction() throws SQLException;

    /** Returns advice for the error message on how to avoid an open transaction in this framework. */
    String cure();

    /** Begins a transaction, and returns its connection. */
    Connection begin() throws SQLException;

    /** Flushes pending changes, runs the last step, and commits. It must return normally only after a commit. */
    void commit(LastStep lastStep) throws SQLException;

    /**
     * Returns whether the transaction's outcome is known even though {@link #commit} threw this exception. If it is,
     * the caller gets the exception unchanged.
     */
    default boolean knowsOutcome(Exception failure) {
        return false;
    }

    /** Cleans up after every call, rolling back any transaction that it began and did not commit. Must not throw. */
    void end();

    /** Rolls back, and closes the connection if that fails, because its next user could otherwise commit the work. */
    static void rollBackOrClose(Connection connection) {
        try {
            if (!connection.getAutoCommit()) {
                connection.rollback();
            }
        } catch (SQLException | RuntimeException e) {
            DriverAdapter.ignoringFailure(() -> connection.abort(Runnable::run));
            DriverAdapter.ignoringFailure(connection);
        }
    }
}
