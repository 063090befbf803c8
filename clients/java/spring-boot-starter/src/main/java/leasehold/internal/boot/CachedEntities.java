package leasehold.internal.boot;

import java.lang.reflect.Method;
import org.hibernate.Session;
import org.springframework.orm.jpa.EntityManagerHolder;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.util.ClassUtils;

/**
 * Guards against stale JPA entities. Spring Boot keeps one persistence context for a whole web request, so a new
 * transaction gets the entities that were read before the lock, and overwrites other holders' changes. Only this class
 * requires Hibernate.
 */
public final class CachedEntities {
    private CachedEntities() {
    }

    /**
     * Throws if a persistence context outside a transaction contains entities. Clearing it instead would silently drop
     * the caller's changes to them. Inside a transaction, the client makes this check with {@link #count}.
     */
    public static void refuse(Method method) {
        if (!TransactionSynchronizationManager.isActualTransactionActive() && count() > 0) {
            throw new IllegalStateException(ClassUtils.getQualifiedMethodName(method) + " was not called, because JPA"
                    + " has cached entities from before the lock, which would cause lost updates. Set"
                    + " spring.jpa.open-in-view=false, or call EntityManager.clear() before this call");
        }
    }

    /** Returns how many entities this thread's persistence contexts contain. */
    public static int count() {
        int count = 0;
        for (Object resource : TransactionSynchronizationManager.getResourceMap().values()) {
            if (resource instanceof EntityManagerHolder holder
                    && holder.getEntityManager().getDelegate() instanceof Session session) {
                count += session.getStatistics().getEntityCount();
            }
        }
        return count;
    }
}
