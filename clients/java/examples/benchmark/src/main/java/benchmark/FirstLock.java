package benchmark;

import leasehold.Hold;
import leasehold.Leasehold;

/** Prints the nanoseconds from {@code open} to the first lock, for each URL among its arguments. */
final class FirstLock {
    private FirstLock() {
    }

    public static void main(String[] urls) throws InterruptedException {
        for (String url : urls) {
            long start = System.nanoTime();
            try (Leasehold client = Leasehold.open(url); Hold hold = client.acquire("first")) {
                hold.check();
                System.out.println(System.nanoTime() - start);
            }
        }
    }
}
