package leasehold.jdbc;

import java.sql.Connection;
import java.sql.SQLException;
import java.sql.Statement;
import java.util.Collections;
import java.util.IdentityHashMap;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import javax.sql.DataSource;

/** Runs a transaction with plain JDBC, on the caller's connection or one borrowed from a pool. */
final class DriverAdapter implements Adapter {
    private static final String ACTIVE_TRANSACTION = "25001";
    /** The connections that calls are using. Two calls on one connection would commit each other's work. */
    private static final Set<Connection> IN_USE =
            Collections.synchronizedSet(Collections.newSetFromMap(new IdentityHashMap<>()));
    /** Detects nested calls on a pool, which would commit independently or wait for the outer call's connection. */
    private static final Set<Borrower> BORROWERS = ConcurrentHashMap.newKeySet();

    private final Statements statements;
    /** Null if the caller passed a connection. */
    private final DataSource pool;
    private Connection connection;
    private boolean isReserved;
    private boolean hadAutoCommit;
    private boolean needsRollback;
    private boolean isBorrower;

    private record Borrower(Thread thread, DataSource pool) {
    }

    DriverAdapter(Statements statements, DataSource pool, Connection connection) {
        this.statements = statements;
        this.pool = pool;
        this.connection = connection;
    }

    /** Runs a cleanup step and only logs a failure, which must not hide the transaction's outcome from the caller. */
    static void ignoringFailure(AutoCloseable cleanup) {
        try {
            cleanup.close();
        } catch (Exception e) {
            System.getLogger("leasehold").log(System.Logger.Level.DEBUG, "could not clean up after a transaction", e);
        }
    }

    @Override
    public boolean isInTransaction() throws SQLException {
        if (connection == null) {
            isBorrower = isBorrower || BORROWERS.add(new Borrower(Thread.currentThread(), pool));
            return !isBorrower;
        }
        isReserved = isReserved || IN_USE.add(connection);
        if (!isReserved) {
            return true;
        }
        statements.use(connection);
        if (connection.getAutoCommit()) {
            return pool == null && statements.findsOpenTransaction();
        }
        if (!statements.isDialect("postgres")) {
            return statements.findsOpenTransaction();
        }
        try {
            // The SQL probe would begin a transaction. Use a call that JDBC forbids during a transaction instead.
            connection.setReadOnly(connection.isReadOnly());
            return false;
        } catch (SQLException e) {
            if (!ACTIVE_TRANSACTION.equals(e.getSQLState())) {
                throw e;
            }
            return true;
        }
    }

    @Override
    public String cure() {
        return "With JDBC, use a separate connection for each call, with auto-commit on";
    }

    @Override
    public Connection begin() throws SQLException {
        if (pool != null) {
            connection = pool.getConnection();
            // A framework's DataSource may return the connection of the caller's open transaction.
            statements.rejectOpenTransaction(this);
        }
        hadAutoCommit = connection.getAutoCommit();
        needsRollback = true;
        try {
            connection.setAutoCommit(false);
        } catch (SQLException e) {
            statements.throwIfKnown("before", e, null);
            throw e;
        }
        return connection;
    }

    @Override
    public void commit(LastStep lastStep) throws SQLException {
        lastStep.run();
        if (statements.isDialect("sqlite")) {
            // The SQLite driver begins a new transaction inside commit(). In IMMEDIATE mode that can fail and make a
            // successful commit look rejected, so send the two statements separately.
            try (Statement statement = connection.createStatement()) {
                statement.execute("COMMIT");
                statement.execute("BEGIN");
            }
        } else {
            connection.commit();
        }
        needsRollback = false;
    }

    @Override
    public void end() {
        if (isBorrower) {
            BORROWERS.remove(new Borrower(Thread.currentThread(), pool));
        }
        if (needsRollback) {
            Adapter.rollBackOrClose(connection);
        }
        if (hadAutoCommit) {
            ignoringFailure(() -> connection.setAutoCommit(true));
        }
        if (isReserved) {
            IN_USE.remove(connection);
            if (pool != null) {
                ignoringFailure(connection);
            }
        }
    }
}
