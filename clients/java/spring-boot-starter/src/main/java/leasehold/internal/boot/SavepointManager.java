package leasehold.internal.boot;

import javax.sql.DataSource;
import leasehold.internal.AmbientTransaction;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.ConnectionHolder;
import org.springframework.transaction.TransactionDefinition;
import org.springframework.transaction.TransactionStatus;
import org.springframework.transaction.support.AbstractPlatformTransactionManager;
import org.springframework.transaction.support.DefaultTransactionStatus;
import org.springframework.transaction.support.SmartTransactionObject;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/**
 * Presents a savepoint in a test's transaction as a new transaction with its own callbacks. Spring's {@code NESTED}
 * propagation would defer the callbacks to the test's transaction, and does not work with Hibernate.
 */
@SuppressWarnings("serial") // The superclass is serializable, but this object lives for one call.
final class SavepointManager extends AbstractPlatformTransactionManager implements SmartTransactionObject {
    private final TransactionStatus test;
    private final JdbcTemplate jdbc;
    private final ConnectionHolder holder;
    private final Runnable forgetEntities;
    /** Whether an earlier failure in the test had already set the rollback-only mark, which JPA cannot clear. */
    private final boolean wasRollbackOnly;

    SavepointManager(TransactionStatus test, DataSource source, ConnectionHolder holder, Runnable forgetEntities) {
        this.test = test;
        jdbc = new JdbcTemplate(source);
        this.holder = holder;
        this.forgetEntities = forgetEntities;
        wasRollbackOnly = test.isRollbackOnly();
    }

    @Override
    protected Object doGetTransaction() {
        return this;
    }

    @Override
    protected void doBegin(Object transaction, TransactionDefinition definition) {
        // The test's own changes must survive a rollback of the work.
        flush();
        jdbc.execute("SAVEPOINT leasehold_test");
        TransactionSynchronizationManager.bindResource(AmbientTransaction.class, this);
    }

    @Override
    protected void doCommit(DefaultTransactionStatus status) {
        // The savepoint is discarded along with the test's transaction.
    }

    @Override
    protected void doRollback(DefaultTransactionStatus status) {
        forgetEntities.run();
        jdbc.execute("ROLLBACK TO SAVEPOINT leasehold_test");
        if (!wasRollbackOnly) {
            holder.resetRollbackOnly();
        }
    }

    @Override
    protected void doCleanupAfterCompletion(Object transaction) {
        TransactionSynchronizationManager.unbindResource(AmbientTransaction.class);
    }

    @Override
    public boolean isRollbackOnly() {
        return !wasRollbackOnly && test.isRollbackOnly();
    }

    @Override
    public void flush() {
        test.flush();
    }
}
