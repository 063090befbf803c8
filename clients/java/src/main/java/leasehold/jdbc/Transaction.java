package leasehold.jdbc;

import java.sql.Connection;
import java.util.List;
import leasehold.Hold;

/** An open transaction whose fencing tokens the database has accepted. */
public final class Transaction {
    private final List<Hold> holds;
    private volatile Connection connection;

    Transaction(Connection connection, List<Hold> holds) {
        this.connection = connection;
        this.holds = holds;
    }

    /** Returns the connection that the work must use for all statements. Do not close it or use it after the work. */
    public Connection connection() {
        Connection open = connection;
        if (open == null) {
            throw new IllegalStateException("the transaction for " + holds + " has ended. Use its connection only"
                    + " inside the work");
        }
        return open;
    }

    /** Returns the holds for the keys, in order, followed by the id's hold. Do not release them. */
    public List<Hold> holds() {
        return holds;
    }

    /** Returns the fencing token for one of the keys, or for the id. */
    public long fence(String key) {
        return holds.stream().filter(hold -> hold.key().equals(key)).findAny()
                .orElseThrow(() -> new IllegalArgumentException(
                        "\"" + key + "\" is not one of the locked keys: " + holds)).fence();
    }

    void end() {
        connection = null;
    }
}
