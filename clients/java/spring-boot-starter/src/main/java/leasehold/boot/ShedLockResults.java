package leasehold.boot;

import java.lang.reflect.Method;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Supplier;
import leasehold.Schedule;
import leasehold.internal.Bridge;
import leasehold.internal.boot.Periods;
import leasehold.shedlock.LeaseholdLockProvider;
import org.aopalliance.intercept.MethodInterceptor;
import org.aopalliance.intercept.MethodInvocation;
import org.apache.commons.logging.LogFactory;
import org.springframework.aop.Advisor;
import org.springframework.aop.PointcutAdvisor;
import org.springframework.aop.framework.Advised;
import org.springframework.aop.support.AopUtils;
import org.springframework.aop.support.DefaultPointcutAdvisor;
import org.springframework.beans.factory.config.ConfigurableBeanFactory;
import org.springframework.beans.factory.config.EmbeddedValueResolver;
import org.springframework.beans.factory.config.SmartInstantiationAwareBeanPostProcessor;

/**
 * Tells the lock provider when a {@code @SchedulerLock} method is scheduled, and whether it threw. This advice must run
 * directly around and inside ShedLock's, which has the lowest precedence. No order value can express that, so it is
 * inserted into the finished proxy.
 */
final class ShedLockResults implements SmartInstantiationAwareBeanPostProcessor {
    private static final String ADVISOR = "net.javacrumbs.shedlock.spring.aop.MethodProxyScheduledLockAdvisor";

    private final Supplier<Meters> meters;
    private final ConfigurableBeanFactory beans;
    private final Map<Method, Supplier<Optional<Schedule>>> triggers = new ConcurrentHashMap<>();

    ShedLockResults(ConfigurableBeanFactory beans) {
        this.beans = beans;
        meters = Meters.of(beans);
    }

    /** A bean with circular references gets its proxy here. */
    @Override
    public Object getEarlyBeanReference(Object bean, String name) {
        return postProcessAfterInitialization(bean, name);
    }

    @Override
    public Object postProcessAfterInitialization(Object bean, String name) {
        if (bean instanceof Advised proxy && !proxy.isFrozen()) {
            Advisor[] advisors = proxy.getAdvisors();
            for (int i = advisors.length - 1; i >= 0; i--) {
                if (advisors[i] instanceof PointcutAdvisor shedLock && shedLock.getClass().getName().equals(ADVISOR)) {
                    MethodInterceptor inner = this::run;
                    MethodInterceptor outer = this::trigger;
                    proxy.addAdvisor(i + 1, new DefaultPointcutAdvisor(shedLock.getPointcut(), inner));
                    proxy.addAdvisor(i, new DefaultPointcutAdvisor(shedLock.getPointcut(), outer));
                }
            }
        }
        return bean;
    }

    private Object trigger(MethodInvocation call) throws Throwable {
        Method method = AopUtils.getMostSpecificMethod(call.getMethod(), AopUtils.getTargetClass(call.getThis()));
        Optional<Schedule> schedule = scheduleOf(method);
        Bridge.NEXT_TASK.set(declared -> schedule.orElse((Schedule) declared)
                .onSkip(skip -> JobCall.skipped(skip).report()));
        try {
            return call.proceed();
        } finally {
            Bridge.NEXT_TASK.remove();
        }
    }

    /** The schedule only affects alarms, so a task still runs if it cannot be read. */
    private Optional<Schedule> scheduleOf(Method method) {
        try {
            // SpEL may create beans, so it must not run inside `computeIfAbsent`.
            if (!triggers.containsKey(method)) {
                EmbeddedValueResolver values = new EmbeddedValueResolver(beans);
                triggers.put(method, Periods.triggersOf(method,
                        text -> Objects.toString(values.resolveStringValue(text), "")));
            }
            return triggers.get(method).get();
        } catch (RuntimeException e) {
            LogFactory.getLog(ShedLockResults.class).warn("could not read the @Scheduled of " + Plans.nameOf(method)
                    + ", so a missing run will raise no alarm", e);
            triggers.put(method, Optional::empty);
            return Optional.empty();
        }
    }

    private Object run(MethodInvocation call) throws Throwable {
        // ShedLock does not ask the provider for a lock that this thread already holds.
        Bridge.NEXT_TASK.remove();
        long start = System.nanoTime();
        String outcome = "failed";
        try {
            Object result = LeaseholdLockProvider.recordingFailure(call::proceed);
            outcome = "succeeded";
            JobCall.RAN.report();
            return result;
        } finally {
            meters.get().record(Meters.JOB, call.getMethod(), outcome, start);
        }
    }
}
