package leasehold.answers;

import java.time.Duration;
import java.time.Instant;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Function;

/** A typed view of a JSON response. Two instances of the same type are equal if all their fields are equal. */
public abstract class Answer {
    private final Map<String, Object> json;

    Answer(Map<String, Object> json) {
        this.json = Collections.unmodifiableMap(new LinkedHashMap<>(json));
    }

    /** Returns all fields under their gateway JSON names, including any that this client does not recognize. */
    public final Map<String, Object> json() {
        return json;
    }

    @Override
    public final boolean equals(Object other) {
        return other instanceof Answer response && getClass() == response.getClass() && json.equals(response.json);
    }

    @Override
    public final int hashCode() {
        return json.hashCode();
    }

    @Override
    public final String toString() {
        return getClass().getSimpleName() + json;
    }

    final <T> Optional<T> optional(String name, Function<Object, T> reader) {
        return Optional.ofNullable(json.get(name)).map(reader);
    }

    final <T> T required(String name, Function<Object, T> reader) {
        return optional(name, reader).orElseThrow(() -> new IllegalStateException(getClass().getSimpleName() + " is"
                + " missing the field `" + name + "`. Upgrade the leasehold binary to the client's version"));
    }

    static <T> Function<Object, List<T>> listOf(Function<Object, T> reader) {
        return items -> ((List<?>) items).stream().map(reader).toList();
    }

    static Double number(Object value) {
        return ((Number) value).doubleValue();
    }

    static Duration duration(Object millis) {
        return Duration.ofMillis(((Number) millis).longValue());
    }

    static Instant instant(Object millis) {
        return Instant.ofEpochMilli(((Number) millis).longValue());
    }
}
