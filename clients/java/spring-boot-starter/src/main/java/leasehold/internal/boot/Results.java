package leasehold.internal.boot;

import java.lang.reflect.Method;
import java.lang.reflect.Type;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Future;
import java.util.function.Supplier;
import java.util.stream.Stream;
import leasehold.internal.Unfinished;
import org.springframework.core.ResolvableType;
import org.springframework.core.annotation.AnnotatedElementUtils;
import org.springframework.http.HttpEntity;
import org.springframework.scheduling.annotation.Async;
import org.springframework.util.ClassUtils;

/**
 * Detects results whose work continues after the method returns, and therefore after its lock is released. An
 * asynchronous result is rejected. A lazy or wrapped result may already be finished, so a plain lock accepts it. An
 * effect (an id or a fenced transaction) rejects such a declared type, because it would record unfinished work as done.
 */
public final class Results {
    /** Asynchronous types, listed by name because most applications lack some of these classes. */
    private static final Set<String> NAMES = Set.of("java.util.concurrent.Future", "java.util.concurrent.Callable",
            "java.util.concurrent.CompletionStage", "kotlinx.coroutines.Job",
            "org.springframework.web.context.request.async.DeferredResult",
            "org.springframework.web.context.request.async.WebAsyncTask",
            "org.springframework.web.servlet.mvc.method.annotation.ResponseBodyEmitter",
            "org.springframework.web.servlet.mvc.method.annotation.StreamingResponseBody");
    private static final Set<String> LAZY = Set.of("java.util.stream.BaseStream", "java.util.Iterator",
            "java.util.Spliterator", "kotlin.sequences.Sequence",
            "org.springframework.web.servlet.function.AsyncServerResponse");
    private static final boolean HAS_WEB = ClassUtils.isPresent("org.springframework.http.HttpEntity",
            Results.class.getClassLoader());
    private static final ClassValue<Kind> KINDS = new ClassValue<>() {
        @Override
        protected Kind computeValue(Class<?> type) {
            List<Kind> inherited = Stream.concat(Stream.ofNullable(type.getSuperclass()),
                    Stream.of(type.getInterfaces())).map(this::get).toList();
            if (NAMES.contains(type.getName()) || Unfinished.isReactive(type)
                    || inherited.contains(Kind.ASYNCHRONOUS)) {
                return Kind.ASYNCHRONOUS;
            }
            return LAZY.contains(type.getName()) || inherited.contains(Kind.LAZY) ? Kind.LAZY : Kind.FINISHED;
        }
    };
    private static final String HINT = ", so its work could continue after the lock is released. Do the work in a"
            + " blocking method, and return a finished value such as a List";

    private enum Kind { FINISHED, LAZY, ASYNCHRONOUS }

    private Results() {
    }

    public static void checkDeclared(Method method, boolean isEffect) {
        Class<?>[] parameters = method.getParameterTypes();
        if (parameters.length > 0 && parameters[parameters.length - 1].getName()
                .equals("kotlin.coroutines.Continuation")) {
            throw new IllegalArgumentException("it is a suspend function" + HINT);
        }
        // An @Async method acquires the lock on its executor's thread, and returns a completed future.
        boolean isAsync = Future.class.isAssignableFrom(method.getReturnType())
                && (AnnotatedElementUtils.hasAnnotation(method, Async.class)
                || AnnotatedElementUtils.hasAnnotation(method.getDeclaringClass(), Async.class));
        ResolvableType result = ResolvableType.forMethodReturnType(method);
        boolean isCertain = !isAsync && KINDS.get(method.getReturnType()) == Kind.ASYNCHRONOUS;
        if (isEffect || isCertain) {
            deferredIn(isAsync ? result.as(Future.class).getGeneric() : result, new HashSet<>()).findFirst()
                    .ifPresent(type -> {
                        throw new IllegalArgumentException("it returns a " + type.getSimpleName() + HINT);
                    });
        }
    }

    /** Returns the lazy or asynchronous types within a type. {@code seen} stops the search on recursive types. */
    private static Stream<Class<?>> deferredIn(ResolvableType type, Set<Type> seen) {
        Class<?> raw = type.toClass();
        // Match these two interfaces only exactly, because an ordinary value may implement them.
        if (KINDS.get(raw) != Kind.FINISHED || raw == Supplier.class || raw == Runnable.class) {
            return Stream.of(raw);
        }
        Stream<ResolvableType> contents = Stream.empty();
        if (raw.isArray()) {
            contents = Stream.of(type.getComponentType());
        } else if (raw.isRecord()) {
            contents = Stream.of(raw.getRecordComponents())
                    .map(component -> ResolvableType.forType(component.getGenericType(), type));
        } else if (raw == Optional.class || Iterable.class.isAssignableFrom(raw) || Map.class.isAssignableFrom(raw)
                || isHttpEntity(raw)) {
            contents = Stream.of(type.getGenerics());
        }
        return seen.add(type.getType()) ? contents.flatMap(content -> deferredIn(content, seen)) : Stream.empty();
    }

    /** Checks the actual result, because the declared type may be as general as {@code Object}. */
    public static void checkFinished(Method method, Object result) {
        // The client waits for a future.
        if (result != null && KINDS.get(result.getClass()) == Kind.ASYNCHRONOUS
                && !(result instanceof Future || result instanceof CompletionStage)) {
            throw new IllegalStateException(ClassUtils.getQualifiedMethodName(method) + " returned an unfinished "
                    + result.getClass().getName() + HINT);
        }
    }

    static boolean isHttpEntity(Class<?> type) {
        return HAS_WEB && HttpEntity.class.isAssignableFrom(type);
    }
}
