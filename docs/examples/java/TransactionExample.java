import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.ResultSet;
import java.sql.SQLException;
import leasehold.Leasehold;
import leasehold.jdbc.Database;

class TransactionExample {
    public static void main(String[] args) throws SQLException, InterruptedException {
        try (Leasehold client = Leasehold.open(System.getenv("LEASEHOLD_STORE"));
             Connection db = DriverManager.getConnection(System.getenv("JDBC_URL"))) {
            long balance = Database.of(client, db)
                    .transaction("accounts/7", tx -> credit(tx.connection()));
            System.out.println("the new balance is " + balance);
        }
    }

    static long credit(Connection db) throws SQLException {
        try (var read = db.prepareStatement("SELECT balance FROM accounts WHERE id = 7");
             var write = db.prepareStatement("UPDATE accounts SET balance = ? WHERE id = 7");
             ResultSet row = read.executeQuery()) {
            row.next();
            long balance = row.getLong(1) + 10;
            write.setLong(1, balance);
            write.executeUpdate();
            return balance;
        }
    }
}
