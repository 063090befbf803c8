import java.time.Duration;
import java.util.List;
import leasehold.Leasehold;
import leasehold.LockOptions;
import leasehold.LostException;
import leasehold.NotAcquiredException;

class LockExample {
    public static void main(String[] args) throws InterruptedException {
        var options = LockOptions.defaults().waitAtMost(Duration.ofSeconds(10));
        try (Leasehold client = Leasehold.open(System.getenv("LEASEHOLD_STORE"))) {
            client.runWithLock("orders/42", options, hold -> {
                for (String step : List.of("packing", "shipping")) {
                    hold.check(); // throws LostException
                    System.out.println(step + " order 42 with token " + hold.fence());
                }
            });
        } catch (NotAcquiredException e) {
            System.err.println("the order is busy, try again later");
            System.exit(1);
        } catch (LostException e) {
            System.err.println("the lock was lost, check the order");
            System.exit(1);
        }
    }
}
