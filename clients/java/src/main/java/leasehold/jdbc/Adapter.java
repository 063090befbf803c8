package leasehold.jdbc;

import java.sql.Connection;
import java.sql.SQLException;

/** Begins and ends the transaction of one call. Only the integration of a framework needs this interface. */
public interface Adapter {
    /** The last checks and statements of a transaction. */
    @FunctionalInterface
    interface LastStep {
        /** An exception must prevent the commit. */
        void run() throws SQLException;
    }

    /** Whether the caller has an open transaction. A call asks before and after its wait for the locks. */
    boolean isInTransaction() throws SQLException;

    /** Tells the user of this framework how to leave an open transaction. */
    String cure();

    /** Begins a transaction, and returns its connection. */
    Connection begin() throws SQLException;

    /** Writes all pending changes, runs the last step, and commits. It returns only after a commit. */
    void commit(LastStep lastStep) throws SQLException;

    /** Whether the framework knows the outcome in spite of this exception of {@link #commit}. The caller gets it. */
    default boolean knowsOutcome(Exception failure) {
        return false;
    }

    /** Ends each call. It rolls back a transaction that it has begun and not committed, and throws nothing. */
    void end();

    /** Rolls back. If this fails, it closes the connection, because its next user could commit the work. */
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
