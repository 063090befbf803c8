package leasehold.boot;

import java.lang.annotation.Annotation;
import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.BiFunction;
import java.util.stream.Stream;
import leasehold.Leasehold;
import leasehold.LeaseholdException;
import leasehold.LockOptions;
import leasehold.Schedule;
import org.springframework.aop.support.AopUtils;
import org.springframework.beans.factory.BeanFactory;
import org.springframework.beans.factory.BeanFactoryAware;
import org.springframework.beans.factory.SmartInitializingSingleton;
import org.springframework.beans.factory.config.BeanPostProcessor;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.beans.factory.support.RootBeanDefinition;
import org.springframework.boot.convert.DurationStyle;
import org.springframework.core.PriorityOrdered;
import org.springframework.core.annotation.AnnotationUtils;
import org.springframework.core.env.Environment;
import org.springframework.expression.ExpressionException;
import org.springframework.util.ClassUtils;
import org.springframework.util.ReflectionUtils;

/** Reads the annotations of each bean when it is made, so that a mistake stops the start of the application. */
final class Plans implements BeanPostProcessor, PriorityOrdered, BeanFactoryAware, SmartInitializingSingleton {
    private static final String SCHEDULER_LOCK = "net.javacrumbs.shedlock.spring.annotation.SchedulerLock";
    /** Its advice is outside all others. That of Spring Retry is inside the job, where it works. */
    private static final String RETRYABLE = "org.springframework.resilience.annotation.Retryable";
    private static final List<Class<? extends Annotation>> TYPES = List.of(Locked.class, OncePerPeriod.class);

    private final Environment environment;
    private final Map<Class<?>, List<Use>> uses = new ConcurrentHashMap<>();
    /** The annotated beans that were made during the start. */
    private final Set<String> names = ConcurrentHashMap.newKeySet();
    private final Map<Method, Lock> locks = new ConcurrentHashMap<>();
    private final Map<Method, Job> jobs = new ConcurrentHashMap<>();
    /** The bean and the method that have the key of a job. */
    private final Map<String, String> jobOwners = new ConcurrentHashMap<>();
    private final Set<Use> judgedByEngine = ConcurrentHashMap.newKeySet();
    private ConfigurableListableBeanFactory beans;
    private volatile boolean hasStarted;

    record Lock(List<Key> keys, LockOptions options) {
    }

    /** The schedule is empty if the method is switched off. */
    record Job(String key, Optional<Schedule> schedule, LockOptions options) {
    }

    /** One of the two annotations on a method. */
    private record Use(Method method, Class<? extends Annotation> type) {
        IllegalStateException refusal(RuntimeException why) {
            return new IllegalStateException("@" + type.getSimpleName() + " does not work on " + nameOf(method) + ": "
                    + why.getMessage(), why);
        }

        void check(Runnable rule) {
            try {
                rule.run();
            } catch (IllegalArgumentException e) {
                throw refusal(e);
            }
        }
    }

    private interface Request {
        void send(String key) throws InterruptedException;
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
    public void setBeanFactory(BeanFactory factory) {
        beans = (ConfigurableListableBeanFactory) factory;
    }

    @Override
    public Object postProcessBeforeInitialization(Object bean, String name) {
        Class<?> type = ClassUtils.getUserClass(bean);
        for (Use use : uses.computeIfAbsent(type, this::readAll)) {
            // A proxy arrives here if a second definition hands out a finished bean.
            if (beans.containsBeanDefinition(name) && !AopUtils.isAopProxy(bean)) {
                use.check(() -> checkBean(use, type, name));
            }
            if (hasStarted) {
                askEngine(use);
            } else {
                names.add(name);
            }
        }
        return bean;
    }

    @Override
    public void afterSingletonsInstantiated() {
        hasStarted = true;
        for (String name : names) {
            if (beans.containsSingleton(name) && !AopUtils.isAopProxy(beans.getSingleton(name))) {
                throw new IllegalStateException("the bean \"" + name + "\" has no proxy, so its @Locked or"
                        + " @OncePerPeriod methods would take no lock; move them to a bean that is no aspect, and"
                        + " that no BeanPostProcessor needs");
            }
        }
        uses.values().forEach(ofClass -> ofClass.forEach(this::askEngine));
    }

    private List<Use> readAll(Class<?> bean) {
        if (!AnnotationUtils.isCandidateClass(bean, Locked.class)) {
            return List.of();
        }
        TYPES.forEach(type -> Placement.checkClass(bean, type));
        List<Use> all = new ArrayList<>();
        for (Method method : ReflectionUtils.getUniqueDeclaredMethods(bean, ReflectionUtils.USER_DECLARED_METHODS)) {
            TYPES.stream().filter(Placement.annotations(method)::isPresent)
                    .forEach(type -> all.add(new Use(method, type)));
        }
        all.forEach(use -> use.check(() -> checkMethod(use, bean)));
        return all;
    }

    private void checkMethod(Use use, Class<?> bean) {
        if (use.type() == Locked.class) {
            lock(use.method());
        } else if (job(use.method()).schedule().isPresent() && (Placement.annotations(bean).isPresent(RETRYABLE)
                || Placement.annotations(use.method()).isPresent(RETRYABLE))) {
            throw new IllegalArgumentException("it or its class has @Retryable, whose second call would be skipped and"
                    + " hide the exception; remove @Retryable, and give @OncePerPeriod `retries`");
        }
        Placement.checkMethod(use.method(), bean);
    }

    private void checkBean(Use use, Class<?> bean, String name) {
        if (beans.getMergedBeanDefinition(name) instanceof RootBeanDefinition definition) {
            Placement.checkDefinition(use.method(), bean, definition);
        }
        if (use.type() == OncePerPeriod.class && job(use.method()).schedule().isPresent()) {
            String key = job(use.method()).key();
            String owner = use.method().getName() + " of the bean \"" + name + "\"";
            String first = jobOwners.computeIfAbsent(key, absent -> owner);
            if (!first.equals(owner)) {
                throw new IllegalArgumentException(first + " has the key \"" + key + "\" too, so they would take each"
                        + " other's periods; give each job its own key");
            }
        }
    }

    private void askEngine(Use use) {
        Leasehold client = judgedByEngine.contains(use) ? null : beans.getBeanProvider(Leasehold.class).getIfUnique();
        if (client == null) {
            return;
        }
        use.check(() -> {
            if (use.type() == Locked.class) {
                dryRun(key -> client.tryAcquire(key, lock(use.method()).options()));
            } else {
                Job job = job(use.method());
                job.schedule().ifPresent(schedule -> dryRun(key -> client.begin(key, schedule, job.options())));
            }
        });
        judgedByEngine.add(use);
    }

    /**
     * Lets the engine judge the options of a request, because their limits depend on the store. The engine checks the
     * key last, and before it contacts the store. So a request with an illegal key has no effect. If two keys that are
     * illegal for different reasons get the same error, that error is about the options.
     */
    private static void dryRun(Request request) {
        String error = errorOf(request, "");
        if (error != null && error.equals(errorOf(request, "\0"))) {
            throw new IllegalArgumentException(error);
        }
    }

    /** Returns null if the engine gave no verdict. Each real call is checked in any case. */
    private static String errorOf(Request request, String key) {
        try {
            request.send(key);
        } catch (LeaseholdException e) {
            return e.problem().equals("invalid") || e.problem().equals("unsupported") ? e.getMessage() : null;
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
        return null;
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
            return reader.apply(method, Placement.onlyOne(method, type));
        } catch (IllegalArgumentException | ExpressionException e) {
            throw new Use(method, type).refusal(e);
        }
    }

    private Lock readLock(Method method, Locked locked) {
        LockOptions options = options(locked.waitAtMost(), locked.ttl(), locked.maxHold());
        if (locked.keys().length > 0 && !locked.key().isEmpty()) {
            throw new IllegalArgumentException("it has both `key` and `keys`; put all keys into `keys`");
        }
        List<Key> keys = (locked.keys().length > 0 ? Stream.of(locked.keys()) : Stream.of(locked.key()))
                .map(key -> new Key(method, key, environment)).toList();
        return new Lock(keys, locked.shared() ? options.shared() : options);
    }

    private Job readJob(Method method, OncePerPeriod job) {
        if (method.getReturnType() != void.class) {
            throw new IllegalArgumentException("a skipped call has no result; let the method return void");
        }
        if (Placement.annotations(method).isPresent(SCHEDULER_LOCK)) {
            throw new IllegalArgumentException("it has @SchedulerLock too; keep only one of them");
        }
        String key = resolve(job.key());
        if (key.isBlank() || key.contains("#")) {
            throw new IllegalArgumentException("its key is empty or an expression; give a plain text");
        }
        if (Placement.annotations(method).isPresent(Locked.class)
                && lock(method).keys().stream().anyMatch(locked -> locked.isAlways(key))) {
            throw new IllegalArgumentException("its @Locked has the key of the job, and would wait for the job itself;"
                    + " remove that key from @Locked");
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
