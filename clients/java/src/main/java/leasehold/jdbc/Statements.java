package leasehold.jdbc;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.sql.Connection;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.util.Arrays;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.UUID;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import leasehold.LeaseholdException;
import leasehold.internal.Bridge;
import leasehold.internal.Problem;

/** Runs the statements in {@link Sql} for one transaction, and interprets their results and errors. */
final class Statements {
    private static final int MAX_CAUSE_DEPTH = 32;

    private final List<String> ids;
    private final List<String> keys;
    private final Map<String, Object> values = new HashMap<>();
    private Connection connection;
    private Sql.Dialect dialect;
    private Transaction transaction;

    /** Indicates that the id is already done. {@code result} is null if it was not stored. */
    record Done(String result) {
    }

    /** {@code ids} contains at most one id. */
    Statements(List<String> ids, List<String> keys, Map<String, Object> parameters) {
        this.ids = ids;
        this.keys = keys.stream().sorted(Comparator.comparing(key -> key.getBytes(UTF_8), Arrays::compareUnsigned))
                .toList();
        values.putAll(parameters);
        values.put("id", String.join("", ids));
        values.put("attempt", UUID.randomUUID().toString().replace("-", ""));
    }

    void use(Connection given) throws SQLException {
        if (given != connection) {
            dialect = Tables.dialect(given.getMetaData().getDatabaseProductName());
            connection = given;
        }
    }

    boolean isDialect(String name) {
        return dialect.name().equals(name);
    }

    boolean storesNul() {
        return dialect.storesNul();
    }

    void rejectOpenTransaction(Adapter adapter) throws SQLException {
        if (adapter.isInTransaction()) {
            throw Bridge.get().exception(row("open").kind(),
                    new Problem("open", problem("open").getMessage() + ". " + adapter.cure()), null);
        }
    }

    boolean findsOpenTransaction() throws SQLException {
        try {
            run("probe", dialect.probe());
            return false;
        } catch (LeaseholdException e) {
            if (!e.problem().equals("open")) {
                throw e;
            }
            return true;
        }
    }

    /** Runs the checks before the work. Returns null if the work should run, or the id's stored outcome. */
    Done before(Transaction begun) throws SQLException {
        transaction = begun;
        use(begun.connection());
        values.put("confirmed", connection.getAutoCommit() ? "no" : "yes");
        values.put("fences", keys.stream().map(key -> parameter("key_hex", key) + "=" + begun.fence(key))
                .collect(Collectors.joining(",")));
        return run("before", dialect.before());
    }

    void after(String result) throws SQLException {
        values.put("has_result", result == null ? "no" : "yes");
        values.put("result", Objects.toString(result, ""));
        run("after", dialect.after());
    }

    /**
     * Returns the exception for a lost lock. Call it before rolling back: the work may have committed by itself, so
     * only the database can confirm that there is still a transaction to roll back.
     */
    RuntimeException lost(boolean hasWorked, LeaseholdException loss) {
        String name = "lost";
        try {
            run("verify", hasWorked ? dialect.verify() : List.of());
        } catch (SQLException | RuntimeException e) {
            name = e instanceof LeaseholdException known && known.problem().equals("ended") ? "ended"
                    : "lost-unverified";
        }
        return problem(name, null, "", null, loss);
    }

    private List<String> subjects(String each) {
        String kind = ids.isEmpty() ? "keys-only" : keys.isEmpty() ? "id-only" : "id-and-keys";
        boolean runsOnce = each.equals("once") || each.equals(kind)
                || each.equals("unconfirmed") && values.get("confirmed").equals("no");
        return each.equals("id") ? ids : each.equals("key") ? keys : Collections.nCopies(runsOnce ? 1 : 0, null);
    }

    private Done run(String phase, List<Sql.Statement> statements) throws SQLException {
        for (Sql.Statement statement : statements) {
            for (String key : subjects(statement.each())) {
                String[] status = execute(phase, statement, key).split(" ", 2);
                String detail = status.length == 2 ? status[1] : "";
                if (!status[0].equals("ok")) {
                    return switch (status[0]) {
                        case "done" -> new Done(detail);
                        case "done-hex" -> new Done(new String(HexFormat.of().parseHex(detail), UTF_8));
                        case "no-result" -> new Done(null);
                        default -> throw problem(status[0], key, detail, null, null);
                    };
                }
            }
        }
        return null;
    }

    private String execute(String phase, Sql.Statement statement, String key) throws SQLException {
        try (PreparedStatement prepared = connection.prepareStatement(statement.sql())) {
            for (int i = 0; i < statement.parameters().size(); i++) {
                prepared.setString(i + 1, parameter(statement.parameters().get(i), key));
            }
            if (!statement.answers()) {
                prepared.execute();
                return "ok";
            }
            try (ResultSet rows = prepared.executeQuery()) {
                return rows.next() ? Objects.toString(rows.getString(1), "") : "";
            }
        } catch (SQLException e) {
            throwIfKnown(phase, e, key);
            throw e;
        }
    }

    private String parameter(String name, String key) {
        if (name.endsWith("_hex")) {
            return HexFormat.of().formatHex(parameter(name.replace("_hex", ""), key).getBytes(UTF_8));
        }
        return switch (name) {
            case "key" -> key;
            case "fence" -> Long.toString(transaction.fence(key));
            default -> values.get(name).toString();
        };
    }

    void throwIfKnown(String phase, Exception error, String key) {
        for (Sql.ErrorRule rule : dialect.errors()) {
            if (rule.phase().equals(phase) && rule.signs().stream().anyMatch(describe(error)::contains)) {
                throw problem(rule.problem(), key, "", null, error);
            }
        }
    }

    /** Classifies a commit error. Returns only if it proves a rejected commit and should reach the caller unchanged. */
    void classifyCommitError(Exception error) {
        throwIfKnown("commit", error, null);
        if (dialect.refusedCommits().stream().noneMatch(describe(error)::contains)) {
            throw problem("commit-unknown", null, "", null, error);
        }
    }

    /** Formats the driver's error, which a framework may have wrapped. The limit guards against cyclic causes. */
    private String describe(Throwable error) {
        return Stream.iterate(error, Objects::nonNull, Throwable::getCause).limit(MAX_CAUSE_DEPTH)
                .filter(SQLException.class::isInstance).map(SQLException.class::cast).findFirst()
                .map(e -> "[" + (isDialect("postgres") ? e.getSQLState() : e.getErrorCode()) + "] " + e.getMessage())
                .orElse("");
    }

    RuntimeException problem(String name) {
        return problem(name, null, "", null, null);
    }

    /** Builds the exception for a named problem. If {@code key} is null, the message lists the id and all keys. */
    RuntimeException problem(String name, String key, String detail, Object value, Throwable cause) {
        Sql.Problem row = row(name);
        Stream<String> names = key == null ? Stream.concat(ids.stream(), keys.stream()).distinct() : Stream.of(key);
        String message = row.message().replace("{detail}", detail)
                .replace("{dialect}", dialect == null ? "" : dialect.name())
                .replace("{id}", "\"" + values.get("id") + "\"")
                .replace("{key}", names.collect(Collectors.joining("\", \"", "\"", "\"")));
        String code = row.kind().equals("invalid") ? row.kind() : row.code();
        RuntimeException problem = Bridge.get().exception(row.kind(), new Problem(code, message), value);
        problem.initCause(cause);
        return problem;
    }

    private static Sql.Problem row(String name) {
        return Sql.PROBLEMS.stream().filter(row -> row.name().equals(name)).findAny().orElseGet(() -> row("no-answer"));
    }
}
