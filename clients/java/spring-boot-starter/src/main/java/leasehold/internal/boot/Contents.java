package leasehold.internal.boot;

import java.lang.reflect.Field;
import java.lang.reflect.Modifier;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.springframework.http.HttpEntity;
import org.springframework.util.ReflectionUtils;

/** Finds the values inside records, arrays, wrappers and the collections of the JDK. */
public final class Contents {
    /** This bounds the cost of a call, and ends the search in a value that contains itself. */
    private static final int MAX_VALUES = 1000;

    private Contents() {
    }

    /** Returns the value and its contents at any depth, without null. */
    public static List<Object> of(Object value) {
        List<Object> all = new ArrayList<>(Stream.ofNullable(value).toList());
        for (int i = 0; i < all.size() && all.size() < MAX_VALUES; i++) {
            try {
                partsOf(all.get(i)).filter(Objects::nonNull).limit(MAX_VALUES - all.size()).forEach(all::add);
            } catch (RuntimeException e) {
                // Another thread changes the collection, or it is a view of lazy entities. The call must not fail.
            }
        }
        return all;
    }

    /** The readable fields of an object, without those that the JDK declares. */
    static Stream<Field> fieldsOf(Object value) {
        return Stream.<Class<?>>iterate(value.getClass(), type -> !isOfJdk(type), Class::getSuperclass)
                .flatMap(type -> Arrays.stream(type.getDeclaredFields()))
                .filter(field -> !Modifier.isStatic(field.getModifiers()) && field.trySetAccessible());
    }

    static boolean isOfJdk(Class<?> type) {
        return type.getClassLoader() == null || type.getClassLoader() == ClassLoader.getPlatformClassLoader();
    }

    private static Stream<?> partsOf(Object value) {
        if (value instanceof Record) {
            return fieldsOf(value).map(field -> ReflectionUtils.getField(field, value));
        } else if (value instanceof Object[] array) {
            return Arrays.stream(array);
        } else if (value instanceof Optional<?> optional) {
            return optional.stream();
        } else if (value instanceof CompletableFuture<?> future && !future.isCompletedExceptionally()) {
            return Stream.ofNullable(future.getNow(null));
        } else if (Results.isHttpEntity(value.getClass())) {
            return Stream.ofNullable(((HttpEntity<?>) value).getBody());
        } else if (!isOfJdk(value.getClass())) {
            // A collection of JPA would load its elements.
            return Stream.empty();
        } else if (value instanceof Map<?, ?> map) {
            return Stream.concat(map.values().stream(), map.keySet().stream());
        } else if (value instanceof Map.Entry<?, ?> entry) {
            return Stream.of(entry.getKey(), entry.getValue());
        }
        return value instanceof Collection<?> all ? all.stream() : Stream.empty();
    }
}
