package leasehold.boot;

import java.lang.reflect.Method;
import java.util.function.Supplier;
import java.util.stream.Stream;
import leasehold.shedlock.LeaseholdLockProvider;
import org.aopalliance.intercept.MethodInterceptor;
import org.aopalliance.intercept.MethodInvocation;
import org.springframework.aop.Advisor;
import org.springframework.aop.PointcutAdvisor;
import org.springframework.aop.framework.Advised;
import org.springframework.aop.support.AopUtils;
import org.springframework.aop.support.DefaultPointcutAdvisor;
import org.springframework.beans.factory.BeanFactory;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.beans.factory.config.SmartInstantiationAwareBeanPostProcessor;
import org.springframework.core.annotation.MergedAnnotation;
import org.springframework.util.ClassUtils;
import org.springframework.util.ReflectionUtils;

/**
 * Tells the provider whether a {@code @SchedulerLock} method has thrown. The advice must be directly inside that of
 * ShedLock, which has the lowest precedence. No order can express this, so it is inserted into the finished proxy.
 */
final class ShedLockResults implements SmartInstantiationAwareBeanPostProcessor {
    private static final String ADVISOR = "net.javacrumbs.shedlock.spring.aop.MethodProxyScheduledLockAdvisor";
    private static final String ENABLE = "net.javacrumbs.shedlock.spring.annotation.EnableSchedulerLock";

    private final Supplier<Meters> meters;
    private final ConfigurableListableBeanFactory beans;

    ShedLockResults(BeanFactory beans) {
        meters = Meters.of(beans);
        this.beans = (ConfigurableListableBeanFactory) beans;
    }

    /** A bean in a circle of references gets its proxy here. */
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
                    refuseRetries(ClassUtils.getUserClass(AopUtils.getTargetClass(bean)));
                    MethodInterceptor advice = this::run;
                    proxy.addAdvisor(i + 1, new DefaultPointcutAdvisor(shedLock.getPointcut(), advice));
                }
            }
        }
        return bean;
    }

    /** Without {@code lockAtLeastFor}, a retry gets the lock again. */
    private void refuseRetries(Class<?> bean) {
        for (Method method : ReflectionUtils.getUniqueDeclaredMethods(bean, ReflectionUtils.USER_DECLARED_METHODS)) {
            MergedAnnotation<?> lock = Placement.annotations(method).get(Plans.SCHEDULER_LOCK);
            if (lock.isPresent() && Plans.hasOuterRetry(method, bean) && lockAtLeastFor(lock).matches(".*[1-9].*")) {
                throw new IllegalStateException("@SchedulerLock does not work on " + Plans.nameOf(method) + ": it or"
                        + " its class has @Retryable, whose second call would be skipped within `lockAtLeastFor` and"
                        + " hide the exception; remove @Retryable, and put it on another bean that this method calls");
            }
        }
    }

    private String lockAtLeastFor(MergedAnnotation<?> lock) {
        String own = lock.getString("lockAtLeastFor");
        return beans.resolveEmbeddedValue(!own.isBlank() ? own : Stream.of(beans.getBeanDefinitionNames())
                .flatMap(name -> Stream.ofNullable(beans.getType(name, false)))
                .flatMap(type -> Placement.annotations(type).stream(ENABLE))
                .map(enable -> enable.getString("defaultLockAtLeastFor")).findFirst().orElse("0"));
    }

    private Object run(MethodInvocation call) throws Throwable {
        long start = System.nanoTime();
        String outcome = "failed";
        try {
            Object result = LeaseholdLockProvider.recordingFailure(call::proceed);
            outcome = "succeeded";
            return result;
        } finally {
            meters.get().record(Meters.JOB, call.getMethod(), outcome, start);
        }
    }
}
