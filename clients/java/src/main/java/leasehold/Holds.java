package leasehold;

import java.util.List;
import java.util.concurrent.CompletableFuture;

/**
 * The locks on several keys, acquired together by {@link Leasehold#acquireAll}.
 *
 * <pre>{@code
 * try (Holds holds = client.acquireAll(List.of("accounts/1", "accounts/2"), LockOptions.defaults())) {
 *     holds.check(); // throws if any of the locks is lost
 *     transfer(holds.fence("accounts/1"), holds.fence("accounts/2"));
 * }
 * }</pre>
 */
public final class Holds implements AutoCloseable {
    private final List<Hold> holds;

    Holds(List<Hold> holds) {
        this.holds = holds;
    }

    /** Returns the individual holds, in the order of the keys. */
    public List<Hold> all() {
        return holds;
    }

    /** Returns a key's fencing token. Throws {@link IllegalArgumentException} if it is not one of the locked keys. */
    public long fence(String key) {
        return holds.stream().filter(hold -> hold.key().equals(key)).findAny()
                .orElseThrow(() -> new IllegalArgumentException(
                        "\"" + key + "\" is not one of the locked keys: " + holds)).fence();
    }

    /** Checks that every lock is still held, and throws {@link LostException} if any was lost or released. */
    public void check() {
        holds.forEach(Hold::check);
    }

    /** Returns a new future that completes as soon as any of the locks is lost. */
    public CompletableFuture<Void> lost() {
        CompletableFuture<Void> first = new CompletableFuture<>();
        holds.forEach(hold -> hold.lost().thenAccept(first::complete));
        return first;
    }

    /** Releases all the locks, and then throws {@link LostException} if any of them was lost. */
    @Override
    public void close() {
        LeaseholdException failure = null;
        for (Hold hold : holds) {
            try {
                hold.close();
            } catch (LeaseholdException e) {
                failure = failure == null ? e : failure;
            }
        }
        if (failure != null) {
            throw failure;
        }
    }
}
