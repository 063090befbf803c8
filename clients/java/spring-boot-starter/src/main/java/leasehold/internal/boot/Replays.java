package leasehold.internal.boot;

import java.lang.reflect.Field;
import java.lang.reflect.Modifier;
import java.math.BigDecimal;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.Collections;
import java.util.Date;
import java.util.IdentityHashMap;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.springframework.util.ClassUtils;
import org.springframework.util.ReflectionUtils;

/**
 * Compares a result with its copy read back from JSON. {@code equals} cannot decide this, because entities and SDK
 * responses lack it or compare only an id. Private state, and whatever the JSON mapping omits on purpose, may differ.
 */
final class Replays {
    private static final Pattern TOKEN = Pattern.compile("\"(?:[^\"\\\\]++|\\\\.)*+\"|[^\\s\",:\\[\\]{}]++");
    /** Within each of these types, a copy may have another class. */
    private static final List<Class<?>> FAMILIES = List.of(Number.class, Date.class, Iterable.class);

    /** The copies that are being compared, which ends the search on a cycle. */
    private final Set<Object> path = Collections.newSetFromMap(new IdentityHashMap<>());

    private Replays() {
    }

    /** The JSON reveals changed values, and the objects reveal changed types and data that never reached the JSON. */
    static boolean areFaithful(Object result, String json, Object copy, String jsonOfCopy) {
        return tokensOf(json).equals(tokensOf(jsonOfCopy)) && new Replays().matches(result, copy);
    }

    /** Sorts the tokens, because a set or map may change its order, and writes all numbers in one form. */
    private static List<String> tokensOf(String json) {
        return TOKEN.matcher(json).results().map(MatchResult::group).map(token -> token.matches("-?\\d.*")
                ? new BigDecimal(token).stripTrailingZeros().toString() : token).sorted().toList();
    }

    private boolean matches(Object value, Object copy) {
        if (value == null || copy == null || !path.add(copy)) {
            return true;
        }
        try {
            return matchesContents(value, copy);
        } finally {
            path.remove(copy);
        }
    }

    private boolean matchesContents(Object value, Object copy) {
        if (value instanceof Map<?, ?> map && copy instanceof Map<?, ?> copies) {
            return copies.entrySet().stream().allMatch(entry -> map.entrySet().stream().anyMatch(original ->
                    Objects.equals(original.getKey(), entry.getKey())
                            && matches(original.getValue(), entry.getValue())));
        } else if (value instanceof Collection<?> all && copy instanceof Set<?> copies) {
            return copies.stream().allMatch(each -> all.stream().anyMatch(original -> matches(original, each)));
        } else if (value instanceof Collection<?> all && copy instanceof Collection<?> copies) {
            // An empty copy leaves the original untouched, which may be a lazy JPA collection that the JSON omits.
            return copies.isEmpty() || matchesInOrder(all.iterator(), copies.iterator());
        } else if (value instanceof Object[] all && copy instanceof Object[] copies) {
            return matches(Arrays.asList(all), Arrays.asList(copies));
        } else if (value instanceof Optional<?> one && copy instanceof Optional<?> other) {
            return matches(one.orElse(null), other.orElse(null));
        } else if (value.getClass() == copy.getClass()) {
            return fieldsOf(value.getClass()).stream().allMatch(field -> matchesField(field, value, copy));
        }
        return isProxyOf(value, copy.getClass())
                || FAMILIES.stream().anyMatch(type -> type.isInstance(value) && type.isInstance(copy));
    }

    private boolean matchesInOrder(Iterator<?> values, Iterator<?> copies) {
        while (values.hasNext() && copies.hasNext()) {
            if (!matches(values.next(), copies.next())) {
                return false;
            }
        }
        return true;
    }

    private boolean matchesField(Field field, Object value, Object copy) {
        Object original = ReflectionUtils.getField(field, value);
        Object replayed = ReflectionUtils.getField(field, copy);
        // Outside a record, Jackson overlooks an accessor such as `cents()`, although its data is public.
        boolean hasAccessor = !value.getClass().isRecord() && ClassUtils.hasMethod(value.getClass(), field.getName());
        if (hasAccessor && original != null
                && (replayed == null || field.getType().isPrimitive() && !original.equals(replayed))) {
            return false;
        }
        return matches(original, replayed);
    }

    /** Returns the instance fields that are not deliberately omitted. Those of the JDK's classes are inaccessible. */
    private static List<Field> fieldsOf(Class<?> type) {
        List<Field> fields = new ArrayList<>();
        ReflectionUtils.doWithFields(type, fields::add, field -> !field.isSynthetic()
                && (field.getModifiers() & (Modifier.STATIC | Modifier.TRANSIENT)) == 0
                && Stream.of(field.getAnnotations()).noneMatch(it -> it.annotationType().getSimpleName()
                        .equals("JsonIgnore"))
                && field.trySetAccessible());
        return fields;
    }

    /** Hibernate's and Spring's proxies are subclasses with generated names. */
    private static boolean isProxyOf(Object value, Class<?> type) {
        return value.getClass().getSuperclass() == type && value.getClass().getName().startsWith(type.getName() + "$")
                && !value.getClass().isMemberClass();
    }
}
