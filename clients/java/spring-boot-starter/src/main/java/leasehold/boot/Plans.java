package leasehold.boot;

import java.lang.annotation.Annotation;
import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.BiFunction;
import leasehold.LockOptions;
import leasehold.Schedule;
import org.springframework.aop.support.AopUtils;
import org.springframework.beans.factory.BeanFactory;
import org.springframework.beans.factory.BeanFactoryAware;
import org.springframework.beans.factory.SmartInitializingSingleton;
import org.springframework.beans.factory.config.BeanPostProcessor;
import org.springframework.beans.factory.config.SingletonBeanRegistry;
import org.springframework.boot.convert.DurationStyle;
import org.springframework.core.PriorityOrdered;
import org.springframework.core.annotation.AnnotatedElementUtils;
import org.springframework.core.annotation.AnnotationUtils;
import org.springframework.core.annotation.MergedAnnotations;
import org.springframework.core.env.Environment;
import org.springframework.expression.ExpressionException;
import org.springframework.util.ClassUtils;
import org.springframework.util.ReflectionUtils;

/** Reads the annotations of each bean when it is made, so that a mistake stops the start of the application. */
final class Plans implements BeanPostProcessor, PriorityOrdered, BeanFactoryAware, SmartInitializingSingleton {
    private static final String SCHEDULER_LOCK = "net.javacrumbs.shedlock.spring.annotation.SchedulerLock";

    private final Environment environment;
    private final Map<Class<?>, Boolean> isAnnotated = new ConcurrentHashMap<>();
    /** The annotated beans that were made during the start. */
    private final Set<String> names = ConcurrentHashMap.newKeySet();
    private final Map<Method, Lock> locks = new ConcurrentHashMap<>();
    private final Map<Method, Job> jobs = new ConcurrentHashMap<>();
    private SingletonBeanRegistry singletons;
    private volatile boolean hasStarted;

    record Lock(Key key, LockOptions options) {
    }

    /** The schedule is empty if the method is switched off. */
    record Job(String key, Optional<Schedule> schedule, LockOptions options) {
    }

    Plans(Environment environment) {
        this.environment = environment;
    }

    static String nameOf(Method method) {
        return ClassUtils.getQualifiedMethodName(method);
    }

    @Override
    public int getOrder() {
        return LOWEST_PRECEDENCE;
    }

    @Override
    public void setBeanFactory(BeanFactory beans) {
        singletons = (SingletonBeanRegistry) beans;
    }

    @Override
    public Object postProcessBeforeInitialization(Object bean, String name) {
        if (isAnnotated.computeIfAbsent(ClassUtils.getUserClass(bean), this::readAll) && !hasStarted) {
            names.add(name);
        }
        return bean;
    }

    @Override
    public void afterSingletonsInstantiated() {
        hasStarted = true;
        for (String name : names) {
            if (singletons.containsSingleton(name) && !AopUtils.isAopProxy(singletons.getSingleton(name))) {
                throw new IllegalStateException("the bean \"" + name + "\" has no proxy, so its @Locked or"
                        + " @OncePerPeriod methods would take no lock; move them to a bean that is no aspect, and"
                        + " that no BeanPostProcessor needs");
            }
        }
    }

    /** Returns whether the class has one of the annotations. */
    private boolean readAll(Class<?> type) {
        if (!AnnotationUtils.isCandidateClass(type, Locked.class)) {
            return false;
        }
        boolean hasAny = false;
        for (Method method : ReflectionUtils.getUniqueDeclaredMethods(type, ReflectionUtils.USER_DECLARED_METHODS)) {
            if (AnnotatedElementUtils.hasAnnotation(method, Locked.class)) {
                lock(method);
                hasAny = true;
            }
            if (AnnotatedElementUtils.hasAnnotation(method, OncePerPeriod.class)) {
                job(method);
                hasAny = true;
            }
        }
        return hasAny;
    }

    Lock lock(Method method) {
        return locks.computeIfAbsent(method, absent -> read(method, Locked.class, this::readLock));
    }

    Job job(Method method) {
        return jobs.computeIfAbsent(method, absent -> read(method, OncePerPeriod.class, this::readJob));
    }

    private static <A extends Annotation, P> P read(Method method, Class<A> type, BiFunction<Method, A, P> reader) {
        try {
            if ((method.getModifiers() & (Modifier.PRIVATE | Modifier.STATIC | Modifier.FINAL)) != 0) {
                throw new IllegalArgumentException("a proxy cannot intercept a private, static or final method;"
                        + " remove that modifier");
            }
            Results.checkDeclared(method);
            return reader.apply(method, AnnotatedElementUtils.findMergedAnnotation(method, type));
        } catch (IllegalArgumentException | ExpressionException e) {
            throw new IllegalStateException("@" + type.getSimpleName() + " does not work on " + nameOf(method) + ": "
                    + e.getMessage(), e);
        }
    }

    private Lock readLock(Method method, Locked locked) {
        LockOptions options = options(locked.waitAtMost(), locked.ttl(), locked.maxHold());
        return new Lock(new Key(method, locked.key(), environment), locked.shared() ? options.shared() : options);
    }

    private Job readJob(Method method, OncePerPeriod job) {
        if (method.getReturnType() != void.class) {
            throw new IllegalArgumentException("a skipped call has no result; let the method return void");
        }
        if (MergedAnnotations.from(method, MergedAnnotations.SearchStrategy.TYPE_HIERARCHY).isPresent(SCHEDULER_LOCK)) {
            throw new IllegalArgumentException("it has @SchedulerLock too; keep only one of them");
        }
        String key = resolve(job.key());
        if (key.isBlank() || key.contains("#")) {
            throw new IllegalArgumentException("its key is empty or an expression; give a plain text");
        }
        if (job.retries() < 0) {
            throw new IllegalArgumentException("`retries` is negative; give 0 or more");
        }
        return new Job(key, Periods.of(method, this::resolve).map(schedule -> schedule.retries(job.retries())),
                options(job.waitAtMost(), job.ttl(), job.maxHold()));
    }

    private LockOptions options(String waitAtMost, String ttl, String maxHold) {
        String wait = resolve(waitAtMost);
        LockOptions options = LockOptions.defaults();
        options = wait.equals("forever") ? options.waitForever() : options.waitAtMost(time("waitAtMost", wait));
        options = resolve(ttl).isEmpty() ? options : options.ttl(time("ttl", resolve(ttl)));
        return resolve(maxHold).isEmpty() ? options : options.maxHold(time("maxHold", resolve(maxHold)));
    }

    /** Spring would take "30" for milliseconds, which is seldom meant. */
    private static Duration time(String name, String text) {
        if (text.matches("|\\d*[1-9]\\d*")) {
            throw new IllegalArgumentException("`" + name + "` is \"" + text + "\"; give it with a unit, as in 30s");
        }
        return DurationStyle.detectAndParse(text);
    }

    private String resolve(String text) {
        return environment.resolveRequiredPlaceholders(text);
    }
}
