package leasehold.jdbc;

import java.sql.Connection;
import java.sql.SQLException;
import java.sql.Statement;
import java.util.List;
import java.util.Locale;

/** Creates the tables in which fenced transactions store fencing tokens and idempotency keys. */
public final class Tables {
    private Tables() {
    }

    /**
     * Returns the SQL that creates the tables, for use in a migration.
     *
     * @param dialect {@code postgres}, {@code mysql} or {@code sqlite}
     * @throws IllegalArgumentException if the dialect is not supported
     */
    public static List<String> statements(String dialect) {
        return dialect(dialect).tables();
    }

    /** Creates the tables if they do not exist. If auto-commit is off, the caller must commit. */
    public static void create(Connection connection) throws SQLException {
        try (Statement statement = connection.createStatement()) {
            for (String sql : statements(connection.getMetaData().getDatabaseProductName())) {
                statement.execute(sql);
            }
        }
    }

    static Sql.Dialect dialect(String product) {
        String name = product.toLowerCase(Locale.ROOT).replace("postgresql", "postgres").replace("mariadb", "mysql");
        return Sql.DIALECTS.stream().filter(dialect -> dialect.name().equals(name)).findAny()
                .orElseThrow(() -> new IllegalArgumentException("fenced transactions do not support " + product + "."
                        + " Use PostgreSQL, MySQL, MariaDB or SQLite"));
    }
}
