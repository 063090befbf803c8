package leasehold.internal.boot;

import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.lang.reflect.Type;
import java.util.Arrays;
import java.util.HashSet;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.Future;
import java.util.function.Supplier;
import org.springframework.core.ResolvableType;
import org.springframework.core.annotation.AnnotatedElementUtils;
import org.springframework.http.HttpEntity;
import org.springframework.scheduling.annotation.Async;
import org.springframework.util.ClassUtils;
import org.springframework.util.ReflectionUtils;

/** Refuses the results whose work goes on after the method has returned, and so after the release of its lock. */
public final class Results {
    /** These are names, because most applications lack some of the classes. */
    private static final Set<String> NAMES = Set.of("java.util.concurrent.Future", "java.util.concurrent.Callable",
            "java.util.concurrent.CompletionStage", "java.util.concurrent.Flow$Publisher",
            "org.reactivestreams.Publisher", "kotlinx.coroutines.Job", "kotlinx.coroutines.flow.Flow",
            "io.reactivex.rxjava3.core.SingleSource", "io.reactivex.rxjava3.core.MaybeSource",
            "io.reactivex.rxjava3.core.CompletableSource", "io.reactivex.rxjava3.core.ObservableSource",
            "io.smallrye.mutiny.Uni", "org.springframework.web.context.request.async.DeferredResult",
            "org.springframework.web.context.request.async.WebAsyncTask",
            "org.springframework.web.servlet.mvc.method.annotation.ResponseBodyEmitter",
            "org.springframework.web.servlet.mvc.method.annotation.StreamingResponseBody",
            "org.springframework.web.servlet.function.AsyncServerResponse", "java.util.stream.BaseStream",
            "java.util.Iterator", "java.util.Spliterator", "kotlin.sequences.Sequence");
    private static final boolean HAS_WEB = ClassUtils.isPresent("org.springframework.http.HttpEntity",
            Results.class.getClassLoader());
    private static final ClassValue<Boolean> IS_ASYNCHRONOUS = new ClassValue<>() {
        @Override
        protected Boolean computeValue(Class<?> type) {
            return NAMES.contains(type.getName()) || type.getSuperclass() != null && get(type.getSuperclass())
                    || Arrays.stream(type.getInterfaces()).anyMatch(this::get);
        }
    };
    private static final String CURE = ", so its work would go on without the lock; do the work in a blocking method,"
            + " and return a finished value such as a List";

    private Results() {
    }

    public static void checkDeclared(Method method) {
        Class<?>[] parameters = method.getParameterTypes();
        if (parameters.length > 0 && parameters[parameters.length - 1].getName()
                .equals("kotlin.coroutines.Continuation")) {
            throw new IllegalArgumentException("it is a suspend function" + CURE);
        }
        // Such a method takes the lock in the thread of its executor, and returns a completed future.
        boolean isAsync = Future.class.isAssignableFrom(method.getReturnType())
                && (AnnotatedElementUtils.hasAnnotation(method, Async.class)
                || AnnotatedElementUtils.hasAnnotation(method.getDeclaringClass(), Async.class));
        ResolvableType result = ResolvableType.forMethodReturnType(method);
        checkType(isAsync ? result.as(Future.class).getGeneric() : result, new HashSet<>());
    }

    /** {@code seen} ends the search in a record that contains itself. */
    private static void checkType(ResolvableType type, Set<Type> seen) {
        Class<?> raw = type.toClass();
        // An ordinary value may implement one of these two interfaces.
        if (IS_ASYNCHRONOUS.get(raw) || raw == Supplier.class || raw == Runnable.class) {
            throw new IllegalArgumentException("it returns a " + raw.getSimpleName() + CURE);
        }
        if (!seen.add(type.getType())) {
            return;
        }
        if (raw.isArray()) {
            checkType(type.getComponentType(), seen);
        } else if (raw.isRecord()) {
            ReflectionUtils.doWithFields(raw, field -> checkType(ResolvableType.forField(field, type), seen),
                    field -> !Modifier.isStatic(field.getModifiers()));
        } else if (raw == Optional.class || Iterable.class.isAssignableFrom(raw) || Map.class.isAssignableFrom(raw)
                || isHttpEntity(raw)) {
            Arrays.stream(type.getGenerics()).forEach(content -> checkType(content, seen));
        }
    }

    /** The declared type may be as general as {@code Object}. */
    public static void checkFinished(Method method, Object result) {
        for (Object part : Contents.of(result)) {
            if (part instanceof Future<?> future ? !future.isDone() : isDeferred(part)) {
                throw new IllegalStateException(ClassUtils.getQualifiedMethodName(method) + " returned an unfinished "
                        + part.getClass().getName() + CURE);
            }
        }
    }

    static boolean isHttpEntity(Class<?> type) {
        return HAS_WEB && HttpEntity.class.isAssignableFrom(type);
    }

    private static boolean isDeferred(Object result) {
        return IS_ASYNCHRONOUS.get(result.getClass()) || ClassUtils.isLambdaClass(result.getClass())
                && (result instanceof Iterable || result instanceof Supplier || result instanceof Runnable);
    }
}
