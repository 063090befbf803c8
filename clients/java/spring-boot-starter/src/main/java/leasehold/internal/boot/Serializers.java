package leasehold.internal.boot;

import java.lang.reflect.Method;
import java.lang.reflect.Type;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.Future;
import java.util.function.Function;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import leasehold.IdempotencyKey.Serializer;
import leasehold.internal.Constants;
import leasehold.internal.ResultText;
import org.springframework.beans.factory.BeanFactory;
import org.springframework.core.GenericTypeResolver;
import org.springframework.core.ResolvableType;
import org.springframework.core.convert.support.DefaultConversionService;
import org.springframework.util.ClassUtils;

/** Stores a method's result as JSON, and reads it back as the method's declared return type. */
public final class Serializers {
    /** Jackson 3 and 2 have the same methods in different packages, so both are called through reflection. */
    private static final List<String> JACKSONS = List.of("tools.jackson.databind.", "com.fasterxml.jackson.databind.");
    /** Matches a JSON string, and the following colon if it is a field name. */
    private static final Pattern STRING = Pattern.compile("(\"(?:[^\"\\\\]++|\\\\.)*+\")(\\s*:)?");
    private static final ClassLoader LOADER = Serializers.class.getClassLoader();

    private interface Conversion<A, B> {
        B of(A value) throws Exception;
    }

    private record Pair(Conversion<Object, String> writer, Conversion<String, Object> reader)
            implements Serializer<Object> {
        @Override
        public String write(Object value) throws Exception {
            return writer.of(value);
        }

        @Override
        public Object read(String text) throws Exception {
            return reader.of(text);
        }
    }

    private Serializers() {
    }

    public static Serializer<Object> of(Method method, Class<?> bean, BeanFactory beans) {
        Type type = GenericTypeResolver.resolveType(method.getGenericReturnType(), bean);
        Class<?> raw = ResolvableType.forType(type).toClass();
        if (ClassUtils.isVoidType(raw)) {
            return new Pair(String::valueOf, text -> null);
        }
        if (raw == String.class) {
            return new Pair(value -> Serializer.STRING.write((String) value), Serializer.STRING::read);
        }
        if (List.of(Boolean.class, Integer.class, Long.class).contains(ClassUtils.resolvePrimitiveIfNecessary(raw))) {
            return new Pair(String::valueOf,
                    text -> DefaultConversionService.getSharedInstance().convert(Serializer.STRING.read(text), raw));
        }
        if (raw == Object.class || Future.class.isAssignableFrom(raw) || Results.isHttpEntity(raw)) {
            throw new IllegalArgumentException("its " + raw.getSimpleName() + " result cannot be replayed. Return a"
                    + " value such as a record, and throw an exception if the work fails");
        }
        for (String jackson : JACKSONS) {
            Function<String, Class<?>> classes = name -> ClassUtils.resolveClassName(jackson + name, LOADER);
            Object mapper = ClassUtils.isPresent(jackson + "ObjectMapper", LOADER)
                    ? beans.getBeanProvider(classes.apply("ObjectMapper")).getIfUnique() : null;
            try {
                if (mapper != null) {
                    return checked(through(mapper, type, classes));
                }
            } catch (ReflectiveOperationException e) {
                throw new IllegalArgumentException("Jackson cannot store a " + type + ". Return a simpler type", e);
            }
        }
        throw new IllegalArgumentException("its result needs Jackson. Declare one ObjectMapper bean, or return void,"
                + " String, boolean, int or long");
    }

    /** Checks on write whether a replay would differ, because only the first caller has the original to compare. */
    private static Serializer<Object> checked(Serializer<Object> json) {
        return new Pair(value -> {
            String text = json.write(value);
            if (text.length() <= Constants.MAX_RESULT_BYTES && wouldDiffer(value, text, json)) {
                throw new ResultText.NotReplayable();
            }
            return text;
        }, json::read);
    }

    private static boolean wouldDiffer(Object value, String text, Serializer<Object> json) throws Exception {
        Object copy;
        try {
            copy = json.read(text);
        } catch (Exception e) {
            // A replay fails in the same way, with this cause.
            return false;
        }
        return !Replays.areFaithful(value, text, copy, json.write(copy));
    }

    private static Serializer<Object> through(Object mapper, Type type, Function<String, Class<?>> classes)
            throws ReflectiveOperationException {
        Class<?> mappers = classes.apply("ObjectMapper");
        Class<?> readers = classes.apply("ObjectReader");
        Object javaType = mappers.getMethod("constructType", Type.class).invoke(mapper, type);
        // A replay must preserve digits, offsets and time zones.
        Object writer = configured(mappers.getMethod("writerFor", classes.apply("JavaType")).invoke(mapper, javaType),
                classes, Map.of("WRITE_DATES_WITH_ZONE_ID", true, "WRITE_DATES_AS_TIMESTAMPS", false,
                        "WRITE_DATES_WITH_CONTEXT_TIME_ZONE", false));
        Object reader = configured(mappers.getMethod("readerFor", classes.apply("JavaType")).invoke(mapper, javaType),
                classes, Map.of("USE_BIG_DECIMAL_FOR_FLOATS", true, "ACCEPT_FLOAT_AS_INT", false,
                        "ADJUST_DATES_TO_CONTEXT_TIME_ZONE", false));
        Method write = classes.apply("ObjectWriter").getMethod("writeValueAsString", Object.class);
        Method read = readers.getMethod("readValue", String.class);
        return new Pair(value -> (String) write.invoke(writer, value), text -> {
            Object value = read.invoke(reader, text);
            // Spring Boot configures Jackson to drop unknown fields and fill missing ones with null or zero.
            if (!namesIn(text).equals(namesIn((String) write.invoke(writer, value)))) {
                throw new IllegalArgumentException("the fields of the stored result do not match " + type);
            }
            return value;
        });
    }

    /** Enables or disables features on a reader or writer. Jackson 3 has a separate enum for date features. */
    private static Object configured(Object usual, Function<String, Class<?>> classes, Map<String, Boolean> features)
            throws ReflectiveOperationException {
        boolean isJackson3 = classes.apply("ObjectMapper").getName().startsWith(JACKSONS.get(0));
        Object changed = usual;
        for (String name : features.keySet()) {
            boolean isOfDates = isJackson3 && name.contains("_DATES_");
            Class<?> owner = classes.apply(isOfDates ? "cfg.DateTimeFeature"
                    : name.startsWith("WRITE_") ? "SerializationFeature" : "DeserializationFeature");
            Class<?> parameter = isOfDates ? classes.apply("cfg.DatatypeFeature") : owner;
            changed = usual.getClass().getMethod(features.get(name) ? "with" : "without", parameter)
                    .invoke(changed, owner.getField(name).get(null));
        }
        return changed;
    }

    /** Returns all field names in a JSON document, at any depth. */
    private static Set<String> namesIn(String json) throws Exception {
        Set<String> names = new HashSet<>();
        for (Matcher found = STRING.matcher(json); found.find();) {
            if (found.group(2) != null) {
                names.add(Serializer.STRING.read(found.group(1)));
            }
        }
        return names;
    }
}
