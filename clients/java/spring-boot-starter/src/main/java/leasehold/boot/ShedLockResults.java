package leasehold.boot;

import java.util.function.Supplier;
import leasehold.shedlock.LeaseholdLockProvider;
import org.aopalliance.intercept.MethodInterceptor;
import org.aopalliance.intercept.MethodInvocation;
import org.springframework.aop.Advisor;
import org.springframework.aop.PointcutAdvisor;
import org.springframework.aop.framework.Advised;
import org.springframework.aop.support.DefaultPointcutAdvisor;
import org.springframework.beans.factory.BeanFactory;
import org.springframework.beans.factory.config.SmartInstantiationAwareBeanPostProcessor;

/**
 * Tells the lock provider whether a {@code @SchedulerLock} method threw. This advice must run directly inside
 * ShedLock's, which has the lowest precedence. No order value can express that, so it is inserted into the finished
 * proxy.
 */
final class ShedLockResults implements SmartInstantiationAwareBeanPostProcessor {
    private static final String ADVISOR = "net.javacrumbs.shedlock.spring.aop.MethodProxyScheduledLockAdvisor";

    private final Supplier<Meters> meters;

    ShedLockResults(BeanFactory beans) {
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
                    MethodInterceptor advice = this::run;
                    proxy.addAdvisor(i + 1, new DefaultPointcutAdvisor(shedLock.getPointcut(), advice));
                }
            }
        }
        return bean;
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
