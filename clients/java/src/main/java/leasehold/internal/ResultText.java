package leasehold.internal;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.util.concurrent.Callable;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** An idempotency key's result in its stored form. If it cannot be stored, it has no text. */
public record ResultText(String text, Throwable failure) {
    /** The header line in which other languages record a result's types. Java gets the type from the caller. */
    private static final Pattern TYPES = Pattern.compile("leasehold-result/(\\d+)(?: [^\\n]*)?\\n");

    /** The reading half of a serializer. */
    public interface Reader<T> {
        T read(String text) throws Exception;
    }

    /** Thrown by a serializer if a replay would differ from the result. Only the replays then fail. */
    public static final class NotReplayable extends Exception {
        private static final long serialVersionUID = 1L;
    }

    /** Serializes a result and captures any failure, because the finished work must still be recorded as done. */
    public static ResultText of(Callable<String> serializer, boolean storesNul) {
        try {
            String text = serializer.call();
            if (text.getBytes(UTF_8).length > Constants.MAX_RESULT_BYTES) {
                throw new IllegalArgumentException("the result exceeds " + Constants.MAX_RESULT_BYTES + " bytes");
            }
            if (!storesNul && text.contains("\0") || !UTF_8.newEncoder().canEncode(text)
                    || TYPES.matcher(text).lookingAt()) {
                throw new IllegalArgumentException("the result contains a NUL or an unpaired surrogate, or starts with"
                        + " the reserved prefix leasehold-result/");
            }
            return new ResultText(text, null);
        } catch (NotReplayable e) {
            return new ResultText(null, null);
        } catch (Throwable e) {
            return new ResultText(null, e);
        }
    }

    public static String withoutTypes(String stored) {
        Matcher line = TYPES.matcher(stored);
        if (!line.lookingAt()) {
            return stored;
        }
        if (!line.group(1).equals("1")) {
            throw new IllegalArgumentException("result format " + line.group(1) + " requires a newer client");
        }
        return stored.substring(line.end());
    }
}
