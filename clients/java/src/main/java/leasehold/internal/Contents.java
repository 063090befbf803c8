package leasehold.internal;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.Flow;
import java.util.concurrent.Future;
import java.util.stream.BaseStream;
import java.util.stream.Stream;

/** Searches a result for unfinished work. It inspects only JDK containers, so it never triggers JPA lazy loading. */
public final class Contents {
    /** Bounds the cost of a search, and makes it terminate on cyclic values. */
    private static final int MAX_VALUES = 1000;

    private Contents() {
    }

    /** Returns the value followed by its contents at any depth, omitting nulls. */
    public static List<Object> of(Object value) {
        List<Object> all = new ArrayList<>(Stream.ofNullable(value).toList());
        for (int i = 0; i < all.size(); i++) {
            try {
                partsOf(all.get(i)).filter(Objects::nonNull).limit(MAX_VALUES - all.size()).forEach(all::add);
            } catch (RuntimeException e) {
                // Another thread is modifying the collection, which must not fail the call.
            }
        }
        return all;
    }

    public static boolean isPending(Object value) {
        return value instanceof Future<?> future && !future.isDone();
    }

    /** Warns instead of failing, because a stream may be over finished values and a future may be unrelated. */
    public static void warnIfLazy(Object result, String key, Log log) {
        if (of(result).stream().anyMatch(part -> isPending(part) || part instanceof BaseStream
                || part instanceof Iterator || part instanceof Flow.Publisher)) {
            log.warnOnce("the work returned a future, stream or iterator. It counts as done, even if that value has not"
                    + " run yet. Finish all work before returning", key);
        }
    }

    private static Stream<?> partsOf(Object value) {
        if (value instanceof Object[] array) {
            return Arrays.stream(array);
        } else if (value instanceof Optional<?> optional) {
            return optional.stream();
        } else if (value.getClass().getClassLoader() != null) {
            return Stream.empty();
        }
        return value instanceof Map<?, ?> map ? map.values().stream()
                : value instanceof Collection<?> all ? all.stream() : Stream.empty();
    }
}
