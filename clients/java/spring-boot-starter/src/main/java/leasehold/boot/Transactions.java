package leasehold.boot;

import java.lang.reflect.Method;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Supplier;
import leasehold.Hold;
import leasehold.Leasehold;
import leasehold.LostException;
import leasehold.internal.boot.TestTransactions;
import org.apache.commons.logging.LogFactory;
import org.springframework.beans.factory.BeanFactory;
import org.springframework.beans.factory.config.BeanPostProcessor;
import org.springframework.core.PriorityOrdered;
import org.springframework.transaction.ConfigurableTransactionManager;
import org.springframework.transaction.PlatformTransactionManager;
import org.springframework.transaction.TransactionExecution;
import org.springframework.transaction.TransactionExecutionListener;
import org.springframework.transaction.UnexpectedRollbackException;
import org.springframework.transaction.annotation.AnnotationTransactionAttributeSource;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.util.function.SingletonSupplier;

/**
 * Monitors transactions that overlap with plain (unfenced) locks and ids, and prevents them from committing under a
 * lost lock. Requires spring-tx.
 */
final class Transactions implements BeanPostProcessor, PriorityOrdered, TransactionExecutionListener {
    /** Whether this thread's last transaction was rolled back. Set only inside an unfenced {@link Idempotent} call. */
    private static final ThreadLocal<Boolean> WAS_ROLLED_BACK = new ThreadLocal<>();

    private final AtomicBoolean hasWarned = new AtomicBoolean();
    private final Supplier<Optional<TestTransactions>> tests;

    Transactions(BeanFactory beans) {
        tests = SingletonSupplier.of(() -> beans.getBeanProvider(TestTransactions.class).stream().findAny());
    }

    static boolean isDeclared(Method method, Class<?> bean) {
        return new AnnotationTransactionAttributeSource(false).getTransactionAttribute(method, bean) != null;
    }

    /**
     * Throws after {@code setRollbackOnly}, because a {@code @Transactional} method then returns as if it succeeded.
     */
    static Object rejectSilentRollback(Method method, Supplier<Object> body) {
        boolean isOutermost = WAS_ROLLED_BACK.get() == null;
        WAS_ROLLED_BACK.set(false);
        try {
            Object result = body.get();
            if (WAS_ROLLED_BACK.get()) {
                throw new UnexpectedRollbackException("The transaction in " + Plans.nameOf(method) + " was rolled back,"
                        + " so its id was not marked as done. Throw an exception instead of calling setRollbackOnly");
            }
            return result;
        } finally {
            if (isOutermost) {
                WAS_ROLLED_BACK.remove();
            }
        }
    }

    /**
     * Whether a transaction is open. A test's transaction is ignored, or it would keep every lock for the whole test.
     */
    private boolean isOpen() {
        return TransactionSynchronizationManager.isSynchronizationActive()
                && TransactionSynchronizationManager.isActualTransactionActive()
                && tests.get().filter(TestTransactions::isCurrent).isEmpty();
    }

    void warnOnce(String key) {
        if (!hasWarned.getAndSet(true)) {
            LogFactory.getLog(Locked.class).warn("The lock or id \"" + key + "\" does not cover the whole enclosing"
                    + " transaction, so an update or a message can be lost. Put @Locked(transaction = true) or"
                    + " @Idempotent(transaction = true) on the method that starts the transaction. This warning is"
                    + " logged only once");
        }
    }

    /** Defers the release until the enclosing transaction completes. Returns false if there is none. */
    boolean releaseAfterCompletion(List<Hold> holds, Runnable release) {
        if (!isOpen()) {
            return false;
        }
        TransactionSynchronizationManager.registerSynchronization(new TransactionSynchronization() {
            @Override
            public void beforeCommit(boolean isReadOnly) {
                holds.forEach(Hold::check);
            }

            @Override
            public void afterCompletion(int status) {
                try {
                    release.run();
                } catch (LostException e) {
                    // Spring logs what is thrown here. After a rollback, the loss was harmless.
                    if (status != STATUS_ROLLED_BACK) {
                        throw e;
                    }
                }
            }
        });
        return true;
    }

    @Override
    public int getOrder() {
        return LOWEST_PRECEDENCE;
    }

    @Override
    public Object postProcessBeforeInitialization(Object bean, String name) {
        if (bean instanceof ConfigurableTransactionManager manager && bean instanceof PlatformTransactionManager) {
            manager.addListener(this);
        } else if (bean instanceof Leasehold client) {
            client.onRelease(hold -> {
                // Skip jobs and leaders, for which the suggested `transaction = true` is not a fix.
                if (hold.getClass() == Hold.class && isOpen()) {
                    warnOnce(hold.key());
                }
            });
        }
        return bean;
    }

    /** Covers transactions that start inside an annotated method. If this throws, the manager rolls back. */
    @Override
    public void beforeCommit(TransactionExecution transaction) {
        CurrentHold.checkAll();
    }

    @Override
    public void afterCommit(TransactionExecution transaction, Throwable failure) {
        recordOutcome(false);
    }

    @Override
    public void afterRollback(TransactionExecution transaction, Throwable failure) {
        recordOutcome(true);
    }

    private static void recordOutcome(boolean isRollback) {
        if (WAS_ROLLED_BACK.get() != null) {
            WAS_ROLLED_BACK.set(isRollback);
        }
    }
}
