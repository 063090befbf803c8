package leasehold.boot;

import java.lang.annotation.Annotation;
import java.lang.reflect.AnnotatedElement;
import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.util.List;
import java.util.stream.Stream;
import org.springframework.beans.factory.Aware;
import org.springframework.beans.factory.DisposableBean;
import org.springframework.beans.factory.InitializingBean;
import org.springframework.beans.factory.support.RootBeanDefinition;
import org.springframework.core.annotation.AnnotatedElementUtils;
import org.springframework.core.annotation.MergedAnnotation;
import org.springframework.core.annotation.MergedAnnotations;
import org.springframework.util.ClassUtils;
import org.springframework.util.ObjectUtils;

/** Refuses an annotation in a place where the proxy of the bean would not apply it. */
final class Placement {
    private static final List<String> CALLBACKS = List.of("jakarta.annotation.PostConstruct",
            "jakarta.annotation.PreDestroy", "jakarta.annotation.Resource", "jakarta.inject.Inject",
            "javax.annotation.PostConstruct", "javax.annotation.PreDestroy", "javax.annotation.Resource",
            "javax.inject.Inject", "org.springframework.beans.factory.annotation.Autowired",
            "org.springframework.beans.factory.annotation.Value");
    private static final String NO_PROXY = "Spring calls it without the proxy when it creates or destroys the bean, so"
            + " it would take no lock; move the work and the annotation to another bean, and call that bean from here";

    private Placement() {
    }

    /** This includes inherited, composed and repeated annotations. */
    static MergedAnnotations annotations(AnnotatedElement element) {
        return MergedAnnotations.from(element, MergedAnnotations.SearchStrategy.TYPE_HIERARCHY);
    }

    /** Returns the annotation of a method. The advice applies only one. */
    static <A extends Annotation> A onlyOne(Method method, Class<A> type) {
        A applied = AnnotatedElementUtils.findMergedAnnotation(method, type);
        List<MergedAnnotation<A>> all = annotations(method).stream(type).toList();
        if (!all.stream().allMatch(each -> each.synthesize().equals(applied) || overrides(all.get(0), each))) {
            throw new IllegalArgumentException("it has this annotation more than once, through "
                    + all.stream().map(each -> "@" + each.getRoot().getType().getSimpleName()).toList()
                    + "; keep only one" + (type == Locked.class ? ", and give it several `keys`" : ""));
        }
        return applied;
    }

    private static boolean overrides(MergedAnnotation<?> near, MergedAnnotation<?> far) {
        return near.getSource() instanceof Method own && far.getSource() instanceof Method inherited
                && !own.equals(inherited) && inherited.getDeclaringClass().isAssignableFrom(own.getDeclaringClass())
                && (near.getDistance() == 0 || near.getRoot().getType() == far.getRoot().getType());
    }

    /** The compiler allows a composed annotation on a class. */
    static void checkClass(Class<?> bean, Class<? extends Annotation> type) {
        MergedAnnotation<?> found = annotations(bean).get(type);
        if (found.isPresent()) {
            throw new IllegalStateException("@" + type.getSimpleName() + " does not work on the " + bean + ": only"
                    + " methods take locks; move @" + found.getRoot().getType().getSimpleName() + " to its methods");
        }
    }

    static void checkMethod(Method method, Class<?> bean) {
        if ((method.getModifiers() & (Modifier.PUBLIC | Modifier.PROTECTED)) == 0
                && !method.getDeclaringClass().getPackageName().equals(bean.getPackageName())) {
            throw new IllegalArgumentException("the proxy of " + bean.getName() + " cannot intercept a package-private"
                    + " method of another package; make it public");
        }
        if (CALLBACKS.stream().anyMatch(annotations(method)::isPresent) || isOfCallbackInterface(method, bean)) {
            throw new IllegalArgumentException(NO_PROXY);
        }
    }

    /** An interface of the application may extend an {@link Aware}, and add ordinary methods. */
    private static boolean isOfCallbackInterface(Method method, Class<?> type) {
        boolean hasCallbacks = type == InitializingBean.class || type == DisposableBean.class
                || List.of(type.getInterfaces()).contains(Aware.class) && type.isInterface();
        return hasCallbacks && ClassUtils.hasMethod(type, method.getName(), method.getParameterTypes())
                || type.getSuperclass() != null && isOfCallbackInterface(method, type.getSuperclass())
                || Stream.of(type.getInterfaces()).anyMatch(each -> isOfCallbackInterface(method, each));
    }

    /** Spring also takes {@code close} and {@code shutdown} for destroy methods. */
    static void checkDefinition(Method method, Class<?> bean, RootBeanDefinition definition) {
        if (method.getParameterCount() > 0) {
            return;
        }
        if (ObjectUtils.containsElement(definition.getInitMethodNames(), method.getName())) {
            throw new IllegalArgumentException(NO_PROXY);
        }
        RootBeanDefinition copy = definition.cloneBeanDefinition();
        copy.setTargetType(bean);
        copy.resolveDestroyMethodIfNecessary();
        if (!copy.isPrototype() && ObjectUtils.containsElement(copy.getDestroyMethodNames(), method.getName())) {
            throw new IllegalArgumentException(NO_PROXY + ". If Spring need not call it, declare the bean with"
                    + " @Bean(destroyMethod = \"\")");
        }
    }
}
