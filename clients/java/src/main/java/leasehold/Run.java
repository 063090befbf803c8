package leasehold;

import leasehold.internal.Fields;
import leasehold.internal.Lease;

/**
 * The hold of the process that runs a job. End it with {@link #succeed} or {@link #fail}. A release without them gives
 * the job back, and the next process that asks runs it.
 */
public final class Run extends Hold {
    Run(Session session, Lease lease, String key) {
        super(session, lease, key);
    }

    /** Records a success, and releases the hold. After a {@link LostException}, the job may run again elsewhere. */
    public void succeed() {
        end(Fields.op("end").with("ok", true));
    }

    /** Records a failure, and releases the hold. */
    public void fail() {
        end(Fields.op("end").with("ok", false));
    }

    /** Records a failure with the exit code of a program, and releases the hold. */
    public void fail(int code) {
        end(Fields.op("end").with("ok", false).with("code", code));
    }

    private void end(Fields result) {
        if (!lease().end()) {
            throw lostException();
        }
        if (lease().whyLost() != null) {
            sendRelease();
            throw lostException();
        }
        try {
            session().finish(lease(), result).join(Session.ANSWER);
        } catch (UnavailableException e) {
            // The hold has ended, so the caller cannot try again.
            throw new LostException("lost", "the result of the job \"" + key() + "\" may not be recorded, so another"
                    + " process may run it too: " + e.getMessage());
        }
    }
}
