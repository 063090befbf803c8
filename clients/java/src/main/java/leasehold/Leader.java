package leasehold;

import leasehold.internal.Fields;
import leasehold.internal.Lease;

/**
 * An elected leader's hold. Its fencing token identifies the term, and releasing it resigns.
 *
 * <pre>{@code
 * try (Leader leader = client.campaign("scheduler", "10.0.0.7:8080", LockOptions.defaults())) {
 *     while (true) {
 *         leader.check(); // throws LostException if leadership is lost
 *         schedule(leader.fence());
 *     }
 * }
 * }</pre>
 */
public final class Leader extends Hold {
    Leader(Session session, Lease lease) {
        super(session, lease);
    }

    /** Updates the address that observers see. Throws {@link LostException} if this process is no longer the leader. */
    public void proclaim(String address) {
        call(Fields.op("proclaim").with("note", address));
    }
}
