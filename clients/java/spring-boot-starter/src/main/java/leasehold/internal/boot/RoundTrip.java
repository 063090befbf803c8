package leasehold.internal.boot;

import java.lang.reflect.Field;
import java.lang.reflect.Modifier;
import java.math.BigDecimal;
import java.util.Collection;
import java.util.IdentityHashMap;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.IntStream;
import org.springframework.core.annotation.MergedAnnotations;
import org.springframework.util.ObjectUtils;
import org.springframework.util.ReflectionUtils;

/** Compares a result with its replay by their fields, because {@code equals} is often missing or compares an id. */
final class RoundTrip {
    /** The pairs that are the same or are being compared. A child may refer to its parent. */
    private final Map<Object, Object> pairs = new IdentityHashMap<>();

    boolean isSame(Object result, Object replay) {
        if (result == null || replay == null || result == replay || result instanceof Enum) {
            return result == replay;
        }
        if (pairs.put(result, replay) == replay || compare(result, replay)) {
            return true;
        }
        pairs.remove(result);
        return false;
    }

    private boolean compare(Object result, Object replay) {
        Class<?> type = result.getClass();
        boolean hasSameClass = type == replay.getClass();
        if (result instanceof Map || result instanceof Collection) {
            return hasSameElements(result, replay) && (!hasSameClass || hasSameFields(result, replay));
        } else if (result instanceof Optional<?> first && replay instanceof Optional<?> second) {
            return isSame(first.orElse(null), second.orElse(null));
        } else if (result instanceof Map.Entry<?, ?> first && replay instanceof Map.Entry<?, ?> second) {
            return isSame(first.getKey(), second.getKey()) && isSame(first.getValue(), second.getValue());
        } else if (type.getPackageName().endsWith("jackson.databind.node")) {
            // A JsonNode has no state beside its JSON.
            return replay.getClass().getPackageName().equals(type.getPackageName());
        } else if (!hasSameClass) {
            // Jackson chooses the class of a number that has no declared type.
            return result instanceof Number && replay instanceof Number
                    && new BigDecimal(result.toString()).compareTo(new BigDecimal(replay.toString())) == 0;
        } else if (type.isArray()) {
            return isSameInOrder(ObjectUtils.toObjectArray(result), ObjectUtils.toObjectArray(replay));
        }
        boolean isReadable = !Contents.isOfJdk(type)
                && type.getModule().isOpen(type.getPackageName(), getClass().getModule());
        return isReadable ? hasSameFields(result, replay) : result.equals(replay);
    }

    private boolean hasSameElements(Object result, Object replay) {
        if (result instanceof Map<?, ?> first && replay instanceof Map<?, ?> second) {
            return hasSameElements(first.entrySet(), second.entrySet());
        } else if (result instanceof Set<?> first && replay instanceof Set<?> second) {
            return first.size() == second.size()
                    && first.stream().allMatch(each -> second.stream().anyMatch(other -> isSame(each, other)));
        }
        return result instanceof Collection<?> first && replay instanceof Collection<?> second
                && isSameInOrder(first.toArray(), second.toArray());
    }

    private boolean isSameInOrder(Object[] result, Object[] replay) {
        return result.length == replay.length
                && IntStream.range(0, result.length).allMatch(i -> isSame(result[i], replay[i]));
    }

    private boolean hasSameFields(Object result, Object replay) {
        return Contents.fieldsOf(result).filter(RoundTrip::isState).allMatch(field ->
                isSame(ReflectionUtils.getField(field, result), ReflectionUtils.getField(field, replay)));
    }

    /** Compilers and Hibernate add fields with a dollar sign. */
    private static boolean isState(Field field) {
        return !Modifier.isTransient(field.getModifiers()) && !field.getName().contains("$")
                && !MergedAnnotations.from(field).isPresent("com.fasterxml.jackson.annotation.JsonIgnore");
    }
}
