package leasehold.fence;

import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import leasehold.LostException;
import leasehold.internal.Constants;

/**
 * Checks fencing tokens in Redis, using a Lua script that you run with your own driver. With Jedis:
 *
 * <pre>{@code
 * try {
 *     jedis.eval(RedisFence.script(), List.of(RedisFence.keyOf("report:text"), "report:text"),
 *             List.of(Long.toString(hold.fence()), "0", "SET", "report:text", text));
 * } catch (JedisDataException e) {
 *     throw RedisFence.refusal("report:text", e.getMessage()).orElseThrow(() -> e);
 * }
 * }</pre>
 */
public final class RedisFence {
    private static final Pattern TAGGED = Pattern.compile("[^{]*\\{[^}]+}");
    private static final Pattern STALE_ERROR = Pattern.compile("STALEFENCE (?:fence|token) (\\d+), greatest (\\d+)");

    private RedisFence() {
    }

    /**
     * Returns the script for {@code EVAL}, which runs one command unless the fencing token is stale. Its keys are the
     * {@linkplain #keyOf token's key} followed by the command's keys. Its arguments are the token, how many
     * milliseconds Redis keeps it (0 means forever), and the command with its arguments.
     *
     * <p>Without a command, the script only checks and records the token. Run it that way before you read.
     */
    public static String script() {
        return Constants.REDIS_FENCE_SCRIPT;
    }

    /**
     * Returns the Redis key that stores the greatest fencing token for {@code key}. Both keys map to the same Redis
     * Cluster slot.
     *
     * @throws IllegalArgumentException if the key is empty, or contains a closing brace without a hash tag
     */
    public static String keyOf(String key) {
        if (TAGGED.matcher(key).lookingAt()) {
            return "leasehold:fence:tagged:" + key;
        }
        if (key.isEmpty() || key.contains("}")) {
            throw new IllegalArgumentException("cannot derive a fencing key in the same Redis Cluster slot as \"" + key
                    + "\", because it is empty or its braces are not a valid hash tag. Use a different key, or name the"
                    + " fencing key yourself");
        }
        return "leasehold:fence:{" + key + "}";
    }

    /** Returns a {@link LostException} if a driver's error message reports a stale token, and otherwise empty. */
    public static Optional<LostException> refusal(String key, String message) {
        Matcher found = STALE_ERROR.matcher(String.valueOf(message));
        return found.find() ? Optional.of(LostException.stale("\"" + key + "\" rejected fencing token " + found.group(1)
                + " because it has already seen " + found.group(2))) : Optional.empty();
    }
}
