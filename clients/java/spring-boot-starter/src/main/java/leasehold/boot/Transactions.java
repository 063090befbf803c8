package leasehold.boot;

import java.util.List;
import leasehold.Hold;
import leasehold.LostException;
import org.springframework.beans.factory.config.BeanPostProcessor;
import org.springframework.core.PriorityOrdered;
import org.springframework.transaction.ConfigurableTransactionManager;
import org.springframework.transaction.PlatformTransactionManager;
import org.springframework.transaction.TransactionExecution;
import org.springframework.transaction.TransactionExecutionListener;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/** Lets no transaction commit under a lost lock. Only this class needs spring-tx. */
final class Transactions implements BeanPostProcessor, PriorityOrdered, TransactionExecutionListener {
    /** Leaves the release to the transaction around the call. Returns false if there is none. */
    static boolean releaseAfterCompletion(List<Hold> holds, Runnable release) {
        if (!TransactionSynchronizationManager.isSynchronizationActive()
                || !TransactionSynchronizationManager.isActualTransactionActive()) {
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
                    // Spring logs the exception. After a rollback, the loss has done no harm.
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
        }
        return bean;
    }

    /** This covers the transactions that begin inside a method. The manager answers an exception with a rollback. */
    @Override
    public void beforeCommit(TransactionExecution transaction) {
        CurrentHold.checkAll();
    }
}
