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
import org.springframework.core.annotation.MergedAnnotations;
import org.springframework.util.ClassUtils;
import org.springframework.util.ObjectUtils;

/** Rejects annotations in places where the bean's proxy would not apply them. */
final class PlacementChecks {
    private static final List<String> CALLBACKS = List.of("jakarta.annotation.PostConstruct",
            "jakarta.annotation.PreDestroy", "jakarta.annotation.Resource", "jakarta.inject.Inject",
            "org.springframework.beans.factory.annotation.Autowired",
            "org.springframework.beans.factory.annotation.Value");
    private static final String NO_PROXY = "Spring calls it without the proxy when it creates or destroys the bean, and"
            + " that call takes no lock. Move the work and the annotation to another bean, and call that bean here";

    private PlacementChecks() {
    }

    /** Returns the element's annotations, including inherited, composed and repeated ones. */
    static MergedAnnotations annotations(AnnotatedElement element) {
        return MergedAnnotations.from(element, MergedAnnotations.SearchStrategy.TYPE_HIERARCHY);
    }

    static void checkMethod(Method method, Class<?> bean, Class<? extends Annotation> type) {
        List<String> through = annotations(method).stream(type)
                .map(each -> "@" + each.getRoot().getType().getSimpleName()).toList();
        MergedAnnotations own = MergedAnnotations.from(method);
        // An annotation on the method itself replaces those that it inherits.
        if (own.stream(type).count() > 1 || !AnnotatedElementUtils.hasAnnotation(method, type)
                || !own.isDirectlyPresent(type) && through.stream().distinct().count() > 1) {
            throw new IllegalArgumentException("it has this annotation more than once, through " + through + ", and at"
                    + " most one applies. Keep one" + (type == Locked.class ? ", and give it several `keys`" : ""));
        }
        if ((method.getModifiers() & (Modifier.PUBLIC | Modifier.PROTECTED)) == 0
                && !method.getDeclaringClass().getPackageName().equals(bean.getPackageName())) {
            throw new IllegalArgumentException("the proxy of " + bean.getName() + " cannot intercept a package-private"
                    + " method from another package, so it takes no lock. Make the method public");
        }
        if (CALLBACKS.stream().anyMatch(annotations(method)::isPresent)
                || ClassUtils.getAllInterfacesForClassAsSet(bean).stream().anyMatch(it -> isCallback(it, method))) {
            throw new IllegalArgumentException(NO_PROXY);
        }
    }

    /** Whether the method implements one of Spring's lifecycle interfaces, which {@code type} is or extends. */
    private static boolean isCallback(Class<?> type, Method method) {
        boolean isLifecycle = type == InitializingBean.class || type == DisposableBean.class
                || Aware.class.isAssignableFrom(type) && type.getName().startsWith("org.springframework.");
        return isLifecycle && ClassUtils.hasMethod(type, method)
                || Stream.of(type.getInterfaces()).anyMatch(parent -> isCallback(parent, method));
    }

    /** Rejects annotated init and destroy methods, including an inferred {@code close} or {@code shutdown}. */
    static void checkDefinition(Method method, Class<?> bean, RootBeanDefinition definition) {
        RootBeanDefinition copy = definition.cloneBeanDefinition();
        copy.setTargetType(bean);
        copy.resolveDestroyMethodIfNecessary();
        String name = method.getName();
        if (method.getParameterCount() == 0 && (ObjectUtils.containsElement(copy.getInitMethodNames(), name)
                || !copy.isPrototype() && ObjectUtils.containsElement(copy.getDestroyMethodNames(), name))) {
            throw new IllegalArgumentException(NO_PROXY + ". If Spring should not call it, declare the bean with"
                    + " @Bean(destroyMethod = \"\")");
        }
    }
}
