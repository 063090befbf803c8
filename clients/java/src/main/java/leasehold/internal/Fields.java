package leasehold.internal;

import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Objects;

/** The fields of a request. It is immutable, and has no {@code toString} because it may contain a password. */
public final class Fields {
    public static final Fields NONE = new Fields(Map.of());
    /** A longer time counts as this time, so that no sum of nanoseconds overflows. */
    public static final Duration FOREVER = Duration.ofDays(36_500);

    private final Map<String, Object> values;

    private Fields(Map<String, Object> values) {
        this.values = values;
    }

    public static Fields op(String op) {
        return new Fields(Map.of("op", op));
    }

    public static Fields op(String op, String key) {
        return new Fields(Map.of("op", op, "key", Objects.requireNonNull(key, "key")));
    }

    /** Refuses a negative time, and shortens a time that is longer than {@link #FOREVER}. */
    public static Duration bounded(String name, Duration time) {
        if (time.isNegative()) {
            throw new IllegalArgumentException("`" + name + "` is " + time + "; give a time that is not negative");
        }
        return time.compareTo(FOREVER) < 0 ? time : FOREVER;
    }

    public Fields with(String name, Object value) {
        return with(new Fields(Map.of(name, Objects.requireNonNull(value, name))));
    }

    public Fields with(Fields more) {
        if (more == NONE) {
            return this;
        }
        Map<String, Object> all = new LinkedHashMap<>(values);
        all.putAll(more.values);
        return new Fields(all);
    }

    /** Adds a time in milliseconds, rounded up. */
    public Fields withTime(String name, Duration time) {
        return with(name + "_ms", bounded(name, time).plusNanos(999_999).toMillis());
    }

    public Fields withWait(Duration wait) {
        return wait.equals(FOREVER) ? this : withTime("wait", wait);
    }

    public Object get(String name) {
        return values.get(name);
    }

    /** The id stands first, so that the child can answer a malformed request. */
    public String line(long id) {
        StringBuilder line = new StringBuilder(160).append("{\"id\":").append(id);
        int brace = line.length();
        Json.write(line, values).setCharAt(brace, ',');
        return line.append('\n').toString();
    }
}
