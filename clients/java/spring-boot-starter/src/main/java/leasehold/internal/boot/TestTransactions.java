package leasehold.internal.boot;

import org.springframework.test.context.transaction.TestTransaction;
import org.springframework.transaction.NoTransactionException;
import org.springframework.transaction.interceptor.TransactionAspectSupport;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.util.ClassUtils;

/** Detects a test's transaction. This bean exists only if the test has {@code @AutoConfigureLeasehold}. */
public final class TestTransactions {
    private static final boolean HAS_TESTS = ClassUtils.isPresent(
            "org.springframework.test.context.transaction.TestTransaction", TestTransactions.class.getClassLoader());

    /** Whether the thread is in its test's transaction, and not in one that would also exist in production. */
    public boolean isCurrent() {
        // Child threads inherit `TestTransaction`, so also check the name, which only a test's or an aspect's
        // transaction has.
        if (!HAS_TESTS || !TestTransaction.isActive() || TransactionSynchronizationManager.hasResource(getClass())
                || TransactionSynchronizationManager.getCurrentTransactionName() == null) {
            return false;
        }
        try {
            TransactionAspectSupport.currentTransactionStatus();
            return false;
        } catch (NoTransactionException e) {
            return true;
        }
    }
}
