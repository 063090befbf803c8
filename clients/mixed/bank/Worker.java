import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;
import java.time.Duration;
import java.util.List;
import leasehold.Holds;
import leasehold.IdempotencyKey;
import leasehold.Leasehold;
import leasehold.LockOptions;
import leasehold.jdbc.Database;

/** The bank's worker in Java. workers.py says what it does. */
final class Worker {
    private Worker() {
    }

    private record Transfer(String id, String source, String target, long amount) {
        String book(Connection db) throws SQLException {
            try (Statement sql = db.createStatement()) {
                long debited = balance(sql, source) - amount;
                long credited = balance(sql, target) + amount;
                sql.execute("UPDATE accounts SET balance = " + debited + " WHERE id = " + source);
                sql.execute("INSERT INTO ledger VALUES (" + id + ")");
                sql.execute("UPDATE accounts SET balance = " + credited + " WHERE id = " + target);
            }
            return "booked";
        }
    }

    private static long balance(Statement sql, String account) throws SQLException {
        try (ResultSet rows = sql.executeQuery("SELECT balance FROM accounts WHERE id = " + account)) {
            rows.next();
            return rows.getLong(1);
        }
    }

    private static void handle(Leasehold client, LockOptions options, Connection db, String line) throws Exception {
        String[] words = line.split(" ");
        Transfer transfer = new Transfer(words[1], words[2], words[3], Long.parseLong(words[4]));
        IdempotencyKey id = client.idempotencyKey("transfers/" + transfer.id());
        List<String> keys = List.of("accounts/" + transfer.source(), "accounts/" + transfer.target());
        if (line.startsWith("fenced")) {
            Database.of(client, db).idempotent(id.payload(line), keys, options, IdempotencyKey.Serializer.STRING,
                    transaction -> transfer.book(transaction.connection()));
            return;
        }
        id.run(options, hold -> {
            try (Holds holds = client.acquireAll(keys, options)) {
                holds.check();
                db.setAutoCommit(false);
                String result = transfer.book(db);
                db.commit();
                db.setAutoCommit(true);
                return result;
            }
        });
    }

    private static Connection connect(URI to) throws SQLException {
        String url = "jdbc:" + to.getScheme() + "://" + to.getHost() + ":" + to.getPort() + to.getPath();
        return DriverManager.getConnection(url + "?sslmode=disable&sslMode=DISABLED", to.getUserInfo(), "");
    }

    public static void main(String[] args) throws IOException, SQLException {
        Leasehold client = Leasehold.open(args[0]);
        LockOptions options = LockOptions.defaults().ttl(Duration.ofMillis(Long.parseLong(args[1])));
        Connection db = connect(URI.create(args[2]));
        BufferedReader lines = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        for (String line = lines.readLine(); line != null; line = lines.readLine()) {
            try {
                handle(client, options, db, line);
                System.out.println("ack");
            } catch (Exception e) {
                db.abort(Runnable::run);
                db = connect(URI.create(args[2]));
                System.out.println("nack " + e.toString().replace('\n', ' '));
            }
        }
    }
}
