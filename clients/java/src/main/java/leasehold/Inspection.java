package leasehold;

import java.util.List;
import java.util.Map;
import leasehold.internal.Json;

/**
 * A snapshot of a key's holders and waiters. It may already be out of date when it is returned.
 *
 * @param holders the clients that hold the key
 * @param waiters the clients that are waiting for the key, in queue order
 * @param inQuarantine whether the store may have lost track of holders, so that the key is not known to be free
 */
public record Inspection(List<Party> holders, List<Party> waiters, boolean inQuarantine) {
    static Inspection of(Object json) {
        Map<String, Object> response = Json.object(json);
        return new Inspection(Party.all(response.get("holders")), Party.all(response.get("waiters")),
                response.containsKey("quarantine_ms"));
    }

    /** Returns whether the key has any holder, or may have one that the store has lost track of. */
    public boolean isLocked() {
        return !holders.isEmpty() || inQuarantine;
    }
}
