package leasehold.internal.boot;

/** Lets fenced transactions run in a test's transaction. Only {@code @AutoConfigureLeasehold} declares this bean. */
public final class TestTransactions {
}
