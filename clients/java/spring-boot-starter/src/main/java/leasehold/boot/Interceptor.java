package leasehold.boot;

import java.lang.annotation.Annotation;
import java.lang.reflect.Method;
import java.util.function.Supplier;
import leasehold.Leasehold;
import org.aopalliance.intercept.MethodInterceptor;
import org.aopalliance.intercept.MethodInvocation;
import org.springframework.aop.Advisor;
import org.springframework.aop.support.AopUtils;
import org.springframework.aop.support.DefaultPointcutAdvisor;
import org.springframework.aop.support.annotation.AnnotationMatchingPointcut;
import org.springframework.beans.factory.BeanFactory;
import org.springframework.util.ReflectionUtils;
import org.springframework.util.function.SingletonSupplier;

/** The base class for the annotations' advice. */
abstract class Interceptor implements MethodInterceptor {
    private final Class<? extends Annotation> annotation;
    private final int order;
    private final Supplier<Leasehold> client;
    private final Supplier<Meters> meters;

    Interceptor(Class<? extends Annotation> annotation, int order, BeanFactory beans) {
        this.annotation = annotation;
        this.order = order;
        client = SingletonSupplier.of(() -> beans.getBean(Leasehold.class));
        meters = Meters.of(beans);
    }

    /** {@code method} is the bean class's method, even behind an interface proxy. */
    abstract Object invoke(MethodInvocation call, Method method) throws Throwable;

    @Override
    public final Object invoke(MethodInvocation call) throws Throwable {
        return invoke(call, AopUtils.getMostSpecificMethod(call.getMethod(), AopUtils.getTargetClass(call.getThis())));
    }

    final Advisor advisor() {
        var advisor = new DefaultPointcutAdvisor(new AnnotationMatchingPointcut(null, annotation, true), this);
        advisor.setOrder(order);
        return advisor;
    }

    final Leasehold client() {
        return client.get();
    }

    final Meters meters() {
        return meters.get();
    }

    /** Returns an exception that the method may throw. Spring would wrap an undeclared one and lose the interrupt. */
    static Exception forCaller(InterruptedException interrupt, Method method, String key) {
        if (ReflectionUtils.declaresException(method, InterruptedException.class)) {
            return interrupt;
        }
        Thread.currentThread().interrupt();
        return new IllegalStateException(Plans.nameOf(method) + " was interrupted while using the lock \"" + key + "\"",
                interrupt);
    }
}
