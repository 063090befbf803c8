import java.time.Duration;
import leasehold.Leasehold;
import leasehold.RateLimiter;

class LimiterExample {
    public static void main(String[] args) throws InterruptedException {
        try (Leasehold client = Leasehold.open(System.getenv("LEASEHOLD_STORE"))) {
            RateLimiter api = client.rateLimiter("api", "100/s");
            for (int call = 1; call <= 3; call++) {
                if (!api.tryAcquire(1, Duration.ofSeconds(10))) {
                    throw new IllegalStateException("no permit within 10 seconds");
                }
                System.out.println("call " + call);
            }
        }
    }
}
