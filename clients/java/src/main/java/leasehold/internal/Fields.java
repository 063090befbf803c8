package leasehold.internal;

import java.time.Duration;
import java.util.Arrays;
import java.util.Objects;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/** A request's fields. It is immutable, and has no {@code toString} because it may contain a password. */
public final class Fields {
    public static final Fields NONE = new Fields();
    /** Longer durations are capped at this value, so that nanosecond arithmetic cannot overflow. */
    public static final Duration FOREVER = Duration.ofDays(36_500);

    /** Alternating names and values, in insertion order. */
    private final Object[] pairs;

    private Fields(Object... pairs) {
        this.pairs = pairs;
    }

    public static Fields op(String op) {
        return new Fields("op", op);
    }

    public static Fields op(String op, String key) {
        return new Fields("op", op, "key", Objects.requireNonNull(key, "key"));
    }

    /** Rejects a negative duration, and caps a long one at {@link #FOREVER}. */
    public static Duration bounded(String name, Duration time) {
        if (time.isNegative()) {
            throw new IllegalArgumentException("`" + name + "` must not be negative, but is " + time);
        }
        return time.compareTo(FOREVER) < 0 ? time : FOREVER;
    }

    public Fields with(String name, Object value) {
        return with(new Fields(name, Objects.requireNonNull(value, name)));
    }

    public Fields with(Fields more) {
        if (more == NONE) {
            return this;
        }
        Object[] all = Arrays.copyOf(pairs, pairs.length + more.pairs.length);
        int size = pairs.length;
        for (int from = 0; from < more.pairs.length; from += 2) {
            int to = indexOf(more.pairs[from]);
            if (to < 0) {
                to = size;
                size += 2;
            }
            all[to] = more.pairs[from];
            all[to + 1] = more.pairs[from + 1];
        }
        return new Fields(size == all.length ? all : Arrays.copyOf(all, size));
    }

    /** Adds a duration in milliseconds, rounded up. */
    public Fields withTime(String name, Duration time) {
        return with(name + "_ms", bounded(name, time).plusNanos(999_999).toMillis());
    }

    public Fields withWait(Duration wait) {
        return wait.equals(FOREVER) ? this : withTime("wait", wait);
    }

    public Object get(String name) {
        int at = indexOf(name);
        return at < 0 ? null : pairs[at + 1];
    }

    public Stream<String> names() {
        return IntStream.range(0, pairs.length / 2).mapToObj(at -> (String) pairs[2 * at]);
    }

    private int indexOf(Object name) {
        for (int at = 0; at < pairs.length; at += 2) {
            if (pairs[at].equals(name)) {
                return at;
            }
        }
        return -1;
    }

    /**
     * Encodes the request. The id comes first so that the child can respond even if the rest is malformed. Field names
     * never need escaping.
     */
    public String line(long id) {
        StringBuilder line = new StringBuilder(96).append("{\"id\":").append(id);
        for (int at = 0; at < pairs.length; at += 2) {
            Json.write(line.append(",\"").append((String) pairs[at]).append("\":"), pairs[at + 1]);
        }
        return line.append("}\n").toString();
    }
}
