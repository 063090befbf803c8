package leasehold;

import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.WeakHashMap;
import leasehold.internal.Fields;

/**
 * Tracks the holds that belong to each thread: those from a {@link FencedLock}, a block or a task. A hold from
 * {@code acquire} belongs to no thread, because any thread may release it.
 */
final class Scopes {
    /** Not a {@code ThreadLocal}, which would let a pooled thread retain an undeployed application's class loader. */
    private final Map<Thread, List<Scope>> scopes = Collections.synchronizedMap(new WeakHashMap<>());

    /** A hold that belongs to this thread. {@link FencedLock} keeps its re-entrancy counts here. */
    static final class Scope {
        private final Hold hold;
        private final LockOptions options;
        private int exclusiveEntries;
        private int otherEntries;
        /** Whether the scope lasts until its hold is released, which any thread may do. */
        private boolean isBound;
        /** Whether the thread was told that it no longer holds the lock, in which case it might never unlock. */
        private boolean isKnownLost;

        private Scope(Hold hold, LockOptions options) {
            this.hold = hold;
            this.options = options;
        }

        Hold hold() {
            return hold;
        }

        LockOptions options() {
            return options;
        }

        boolean isEntered() {
            return exclusiveEntries + otherEntries > 0;
        }

        boolean conflictsWith(boolean isExclusive) {
            return isExclusive || options.isExclusive();
        }

        boolean checkHeld() {
            isKnownLost = !hold.isHeld();
            return !isKnownLost;
        }

        /** Adds {@code change} to the exclusive or non-exclusive entry count, and returns the new count. */
        int count(boolean exclusive, int change) {
            exclusiveEntries += exclusive ? change : 0;
            otherEntries += exclusive ? 0 : change;
            return exclusive ? exclusiveEntries : otherEntries;
        }
    }

    /** Returns this thread's scopes, with the innermost last. */
    List<Scope> all() {
        List<Scope> own = ofThisThread();
        own.removeIf(scope -> scope.isBound && scope.hold.lease().hasEnded());
        return own;
    }

    private List<Scope> ofThisThread() {
        return scopes.computeIfAbsent(Thread.currentThread(), thread -> new ArrayList<>());
    }

    Scope enter(Hold hold, LockOptions options) {
        Scope scope = new Scope(hold, options);
        ofThisThread().add(scope);
        return scope;
    }

    /** Runs work with the hold bound to this thread. */
    <T, E extends Exception> T runInScope(Hold hold, LockOptions options, Leasehold.Block<T, E> work) throws E {
        Scope scope = enter(hold, options);
        try {
            return work.apply(hold);
        } finally {
            leave(scope);
        }
    }

    void bind(Hold hold) {
        enter(hold, LockOptions.defaults()).isBound = true;
    }

    void leave(Scope scope) {
        ofThisThread().remove(scope);
    }

    /**
     * Releases holds that this thread knows are lost. Otherwise {@code if (lock.isHeldByCurrentThread()) lock.unlock()}
     * would leave a lost hold behind on a pooled thread.
     */
    void releaseKnownLosses() {
        for (Scope scope : List.copyOf(all())) {
            if (scope.isKnownLost) {
                leave(scope);
                scope.hold.releaseAsync();
            }
        }
    }

    boolean has(String key) {
        releaseKnownLosses();
        return all().stream().anyMatch(scope -> scope.hold.key().equals(key));
    }

    /** Throws if this thread would wait for itself. */
    void rejectNested(List<String> keys, boolean isExclusive) {
        releaseKnownLosses();
        for (Scope scope : all()) {
            if (keys.contains(scope.hold.key()) && scope.conflictsWith(isExclusive)) {
                throw new NotAcquiredException("nested", "nested lock on \"" + scope.hold.key() + "\": this thread"
                        + " already holds it and would wait for itself. Use `Leasehold.lock` if you need a re-entrant"
                        + " lock. A reader cannot upgrade to a writer");
            }
        }
    }

    /** Throws if this thread would wait for itself on every key in a pool. */
    void rejectNestedPool(List<String> keys, boolean isExclusive) {
        releaseKnownLosses();
        if (all().stream().filter(scope -> scope.conflictsWith(isExclusive)).map(scope -> scope.hold.key()).toList()
                .containsAll(keys)) {
            rejectNested(keys, isExclusive);
        }
    }

    /** Throws if this thread holds a job's key, because the job would appear to be running elsewhere. */
    void rejectNestedJob(String key) {
        if (has(key)) {
            throw new NotAcquiredException("nested", "job \"" + key + "\" is nested inside a lock on the same key, so"
                    + " it would never run. Give the job and the enclosing lock different keys");
        }
    }

    /** Lists the holds that this thread keeps while it waits, so that the child can detect deadlocks. */
    Fields within(Session session) {
        List<Long> numbers = new ArrayList<>();
        for (Scope scope : all()) {
            if (scope.hold.session() == session && scope.hold.lease().whyLost() == null) {
                numbers.add(scope.hold.lease().number());
            }
        }
        return numbers.isEmpty() ? Fields.NONE : Fields.NONE.with("within", numbers);
    }
}
