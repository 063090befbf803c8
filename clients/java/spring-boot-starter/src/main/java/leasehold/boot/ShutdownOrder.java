package leasehold.boot;

import java.time.Duration;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import leasehold.Leasehold;
import org.apache.commons.logging.LogFactory;
import org.springframework.beans.factory.DisposableBean;
import org.springframework.beans.factory.support.AbstractBeanDefinition;
import org.springframework.beans.factory.support.MergedBeanDefinitionPostProcessor;
import org.springframework.beans.factory.support.RootBeanDefinition;
import org.springframework.core.PriorityOrdered;

/**
 * Takes over from Spring in closing the context's clients, including those that the application declares.
 *
 * <p>Spring stops all lifecycle beans, and then destroys beans in reverse order of creation. This bean is among the
 * first to be created, so schedulers, executors, listeners and the web server shut down before it. If one of them
 * leaves a task running, that task keeps its lock.
 */
final class ShutdownOrder implements MergedBeanDefinitionPostProcessor, PriorityOrdered, DisposableBean {
    private final Duration timeout;
    private final Set<String> names = ConcurrentHashMap.newKeySet();
    private final Map<String, Leasehold> clients = new ConcurrentHashMap<>();

    ShutdownOrder(Duration timeout) {
        if (timeout.isNegative()) {
            throw new IllegalArgumentException("leasehold.shutdown-timeout must not be negative. Use a value such as"
                    + " 3s");
        }
        this.timeout = timeout;
    }

    @Override
    public int getOrder() {
        return LOWEST_PRECEDENCE;
    }

    @Override
    public void postProcessMergedBeanDefinition(RootBeanDefinition definition, Class<?> type, String name) {
        String method = definition.getDestroyMethodName();
        boolean wouldClose = method == null || method.equals("close")
                || method.equals(AbstractBeanDefinition.INFER_METHOD);
        if (type == Leasehold.class && definition.isSingleton() && wouldClose) {
            definition.setDestroyMethodName("");
            names.add(name);
        }
    }

    @Override
    public Object postProcessBeforeInitialization(Object bean, String name) {
        if (bean instanceof Leasehold client && names.contains(name)) {
            clients.put(name, client);
        }
        return bean;
    }

    @Override
    public void destroy() {
        clients.forEach((name, client) -> {
            if (!client.closeAfterRelease(timeout)) {
                LogFactory.getLog(ShutdownOrder.class).warn("Client \"" + name + "\" still holds " + client.openHolds()
                        + " locks after shutdown. Their work may still be running, so they stay locked until they are"
                        + " released or the JVM exits");
            }
        });
    }
}
