import java.util.List;
import leasehold.Holds;
import leasehold.Leasehold;
import leasehold.LockOptions;

class ManyExample {
    public static void main(String[] args) throws InterruptedException {
        var accounts = List.of("accounts/1", "accounts/2");
        try (Leasehold client = Leasehold.open(System.getenv("LEASEHOLD_STORE"));
             Holds holds = client.acquireAll(accounts, LockOptions.defaults())) {
            long from = holds.fence("accounts/1");
            long to = holds.fence("accounts/2");
            holds.check(); // throws if one of the locks is lost
            System.out.println("transferring with tokens " + from + " and " + to);
        }
    }
}
