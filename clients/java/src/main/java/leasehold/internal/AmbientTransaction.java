package leasehold.internal;

import java.lang.reflect.Method;
import java.sql.Connection;
import java.sql.SQLException;
import java.sql.Statement;
import java.util.ArrayList;
import java.util.List;
import java.util.function.IntSupplier;
import org.springframework.transaction.NoTransactionException;
import org.springframework.transaction.interceptor.TransactionAspectSupport;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.util.ClassUtils;
import org.springframework.util.ReflectionUtils;

/** The database transaction that is open on this thread: one of Spring's, or a fenced JDBC transaction. */
public final class AmbientTransaction {
    private static final int TRANSACTION_IN_PROGRESS = 1568;
    private static final boolean HAS_SPRING = hasSpring();
    private static final ThreadLocal<AmbientTransaction> FENCED = new ThreadLocal<>();
    /** Differs from {@link #FENCED} if a fenced transaction is inside a transaction on another connection. */
    private static final ThreadLocal<AmbientTransaction> INNERMOST_FENCED = new ThreadLocal<>();
    private static volatile IntSupplier jpaEntities = () -> 0;

    private final List<Participant> participants = new ArrayList<>();
    private final IntSupplier entities;
    /** How many of the cached JPA entities were loaded by finished work whose lock this transaction keeps. */
    private int guardedEntities;
    private boolean isCommitted;
    /** Set only for a fenced JDBC transaction. */
    private Connection connection;
    private AmbientTransaction outerFenced;

    /** A lock or job run that the transaction keeps. */
    public interface Participant {
        /** Throws if the transaction must not commit. */
        void check();

        /** Called after the commit or rollback. It must not throw. */
        void afterCompletion(AmbientTransaction transaction);
    }

    private AmbientTransaction(IntSupplier entities) {
        this.entities = entities;
    }

    private static boolean hasSpring() {
        try {
            Class<?> manager =
                    Class.forName("org.springframework.transaction.support.TransactionSynchronizationManager");
            // Spring may be on the class path while this module is on the module path.
            AmbientTransaction.class.getModule().addReads(manager.getModule());
            return true;
        } catch (ClassNotFoundException e) {
            return false;
        }
    }

    /** Returns null if there is none. A Spring test's own transaction is ignored, because production lacks it. */
    public static AmbientTransaction current() {
        AmbientTransaction fenced = FENCED.get();
        return fenced != null || !HAS_SPRING ? fenced : Spring.current();
    }

    /** Makes a fenced JDBC transaction current until {@link #complete}, unless an enclosing one outlasts it. */
    public static AmbientTransaction begin(Connection connection) {
        AmbientTransaction transaction = new AmbientTransaction(() -> 0);
        transaction.connection = connection;
        transaction.outerFenced = INNERMOST_FENCED.get();
        INNERMOST_FENCED.set(transaction);
        if (current() == null) {
            FENCED.set(transaction);
        }
        return transaction;
    }

    /** Whether one of this thread's transactions could lose updates by reading data from before a new lock. */
    public static boolean mayHaveSnapshot() {
        for (AmbientTransaction each = INNERMOST_FENCED.get(); each != null; each = each.outerFenced) {
            if (isPastFirstQuery(each.connection)) {
                return true;
            }
        }
        return HAS_SPRING && Spring.mayHaveSnapshot();
    }

    /**
     * Detects a MySQL or MariaDB transaction whose reads may be older than a new lock. Under REPEATABLE READ, it would
     * silently overwrite what the previous holder committed, whereas PostgreSQL rejects the write. The server does not
     * reveal whether a snapshot exists, so any earlier use of a table counts.
     */
    private static boolean isPastFirstQuery(Connection connection) {
        try {
            if (!List.of("MySQL", "MariaDB").contains(connection.getMetaData().getDatabaseProductName())
                    || connection.getTransactionIsolation() != Connection.TRANSACTION_REPEATABLE_READ
                    || connection.isReadOnly()) {
                return false;
            }
            try (Statement statement = connection.createStatement()) {
                statement.execute("SET TRANSACTION READ WRITE");
            }
            return false;
        } catch (SQLException e) {
            if (e.getErrorCode() == TRANSACTION_IN_PROGRESS) {
                return true;
            }
            throw new IllegalStateException("did not lock, because the open transaction's connection failed. Roll the"
                    + " transaction back and retry", e);
        }
    }

    /** Whether the thread is in its test's transaction, and not in one that would also exist in production. */
    public static boolean isOnlyInTest() {
        return HAS_SPRING && Spring.isOnlyInTest();
    }

    /** Sets the function that counts the JPA entities that this thread has cached. */
    public static void countEntitiesWith(IntSupplier counter) {
        jpaEntities = counter;
    }

    public void add(Participant participant) {
        participants.add(participant);
    }

    /** Returns how many cached entities another holder may change before this thread gets a new lock. */
    public int unguardedEntities() {
        int count = entities.getAsInt();
        guardedEntities = Math.min(guardedEntities, count);
        return count - guardedEntities;
    }

    /** Counts the entities that were loaded since {@link #unguardedEntities} returned this number as guarded. */
    public void guardEntitiesExcept(int unguarded) {
        guardedEntities = Math.max(0, entities.getAsInt() - unguarded);
    }

    public void check() {
        participants.forEach(Participant::check);
    }

    public void markCommitted() {
        isCommitted = true;
    }

    public boolean isCommitted() {
        return isCommitted;
    }

    public void complete() {
        if (FENCED.get() == this) {
            FENCED.remove();
        }
        if (INNERMOST_FENCED.get() == this) {
            INNERMOST_FENCED.set(outerFenced);
        }
        participants.forEach(participant -> participant.afterCompletion(this));
    }

    /** Only this class requires spring-tx. */
    private static final class Spring implements TransactionSynchronization {
        private static final String TESTS = "org.springframework.test.context.transaction.TestTransaction";
        /** {@code TestTransaction.isActive}, or null without spring-test. */
        private static final Method IS_TEST_ACTIVE = optionalMethod(TESTS, "isActive");
        /** {@code ConnectionHolder.getConnection}, or null without spring-jdbc. */
        private static final Method GET_CONNECTION =
                optionalMethod("org.springframework.jdbc.datasource.ConnectionHolder", "getConnection");

        private final AmbientTransaction transaction = new AmbientTransaction(canLoseUpdates() ? jpaEntities : () -> 0);

        /** A read-only transaction loses no update, and a test's transaction has already loaded its fixtures. */
        private static boolean canLoseUpdates() {
            return !TransactionSynchronizationManager.isCurrentTransactionReadOnly() && !isTestActive();
        }

        private static Method optionalMethod(String type, String name) {
            ClassLoader loader = Spring.class.getClassLoader();
            return ClassUtils.isPresent(type, loader)
                    ? ClassUtils.getMethod(ClassUtils.resolveClassName(type, loader), name) : null;
        }

        static boolean mayHaveSnapshot() {
            return GET_CONNECTION != null && current() != null && canLoseUpdates()
                    && TransactionSynchronizationManager.getResourceMap().values().stream()
                            .filter(GET_CONNECTION.getDeclaringClass()::isInstance)
                            .map(holder -> ReflectionUtils.invokeMethod(GET_CONNECTION, holder))
                            .anyMatch(connection -> isPastFirstQuery((Connection) connection));
        }

        static AmbientTransaction current() {
            if (!TransactionSynchronizationManager.isSynchronizationActive()
                    || !TransactionSynchronizationManager.isActualTransactionActive() || isOnlyInTest()) {
                return null;
            }
            // Spring suspends synchronizations with their transaction, so this never finds an outer one.
            for (TransactionSynchronization each : TransactionSynchronizationManager.getSynchronizations()) {
                if (each instanceof Spring own) {
                    return own.transaction.isCommitted ? null : own.transaction;
                }
            }
            Spring own = new Spring();
            TransactionSynchronizationManager.registerSynchronization(own);
            return own.transaction;
        }

        private static boolean isTestActive() {
            return IS_TEST_ACTIVE != null && (Boolean) ReflectionUtils.invokeMethod(IS_TEST_ACTIVE, null);
        }

        static boolean isOnlyInTest() {
            // Child threads inherit `TestTransaction`, so also check the name, which only a test's or an aspect's
            // transaction has. The starter binds the resource while a savepoint stands in for a fenced transaction.
            if (!isTestActive() || TransactionSynchronizationManager.hasResource(AmbientTransaction.class)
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

        /** Runs first, so that the application's {@code afterCommit} callbacks count as outside the transaction. */
        @Override
        public int getOrder() {
            return HIGHEST_PRECEDENCE;
        }

        @Override
        public void afterCommit() {
            transaction.markCommitted();
        }

        @Override
        public void beforeCommit(boolean isReadOnly) {
            transaction.check();
        }

        @Override
        public void afterCompletion(int status) {
            transaction.isCommitted = status == STATUS_COMMITTED;
            transaction.complete();
        }
    }
}
