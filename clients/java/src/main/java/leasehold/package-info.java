/**
 * Distributed locks with fencing tokens. Start with {@link leasehold.Leasehold}, the client for a store (the backend
 * that holds the locks, such as Redis).
 *
 * <pre>{@code
 * var options = LockOptions.defaults().waitAtMost(Duration.ofSeconds(10));
 * try (Leasehold client = Leasehold.open("redis://localhost:6379");
 *      Hold hold = client.acquire("orders/42", options)) {
 *     hold.check(); // call before each step; throws if the lock is lost
 *     ship(hold.fence());
 * }
 * }</pre>
 *
 * <p>There are more examples in {@link leasehold.FencedLock} (re-entrant locks), {@link leasehold.Holds} (several
 * keys), {@link leasehold.Leader} (elections), {@link leasehold.Schedule} (jobs and migrations),
 * {@link leasehold.IdempotencyKey}, {@link leasehold.RateLimiter}, {@link leasehold.Partitions},
 * {@link leasehold.concurrent.Pending} (futures) and {@link leasehold.jdbc.Database} (fenced transactions).
 *
 * <h2>Single attempts, pools and files</h2>
 *
 * <p>{@code tryAcquire} makes one attempt, even if its options set {@code waitAtMost}. It returns empty in every case
 * where {@code acquire} would throw {@link leasehold.NotAcquiredException}, including when this thread holds the key.
 *
 * <pre>{@code
 * Optional<Hold> acquired = client.tryAcquire("orders/42");
 * if (acquired.isPresent()) {
 *     try (Hold hold = acquired.get()) {
 *         ship(hold.fence());
 *     }
 * }
 * }</pre>
 *
 * <p>{@link leasehold.Leasehold#withAny withAny} locks the first available key in a pool. It throws
 * {@link leasehold.NotAcquiredException} if the wait times out, and {@link leasehold.LostException} after the work
 * returns if the lock was lost.
 *
 * <pre>{@code
 * boolean passed = client.withAny(List.of("staging-1", "staging-2"), LockOptions.defaults(),
 *         hold -> runTests(hold.key(), hold.fence()));
 * }</pre>
 *
 * <p>{@link leasehold.Leasehold#writeFenced writeFenced} replaces a file's contents. It throws
 * {@link leasehold.LostException} with the problem {@code stale} if the file has seen a greater fencing token, and
 * {@link java.io.IOException} if it cannot create a temporary file in the same directory.
 *
 * <pre>{@code
 * client.runWithLock("report", hold -> client.writeFenced(Path.of("report.csv"), hold.fence(), contents));
 * }</pre>
 *
 * <h2>Leases</h2>
 *
 * <p>Every lock is a lease, which expires unless it is renewed within its TTL. The client runs {@code leasehold pipe}
 * as a child process, which talks to the store and renews the leases. The client tracks a deadline for each acquired
 * lock, or {@link leasehold.Hold}, and treats the lock as lost once that deadline passes.
 *
 * <h2>Exceptions</h2>
 *
 * <p>In addition to the exceptions that it lists, a call that sends a request can throw:
 * <ul>
 * <li>{@link leasehold.UnavailableException} if the store or the child process does not respond.
 * <li>{@link leasehold.LeaseholdException} for other errors, such as an invalid key, a rejected login or a closed
 *     client. Its {@link leasehold.LeaseholdException#problem problem()} identifies the error.
 * </ul>
 */
package leasehold;
