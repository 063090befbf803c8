package leasehold;

import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.OptionalLong;
import leasehold.internal.Json;

/**
 * A holder, a waiter or a leader.
 *
 * @param owner its name, or an empty string if the store does not know it
 * @param note its note, which for a leader is its address
 * @param fence a holder's fencing token, if the store records it
 */
public record Party(String owner, String note, OptionalLong fence) {
    static Party of(Map<String, Object> json) {
        OptionalLong fence = json.get("fence") instanceof Long known ? OptionalLong.of(known) : OptionalLong.empty();
        return new Party(Objects.toString(json.get("owner"), ""), Objects.toString(json.get("note"), ""), fence);
    }

    static List<Party> all(Object json) {
        return Json.objects(json).stream().map(Party::of).toList();
    }
}
