package leasehold.credentials;

import java.time.Instant;
import java.util.Objects;

/**
 * A login for the store.
 *
 * @param password the password or token
 * @param user the user, or null to use the one in the URL
 * @param expiresAt when the password expires, or null if unknown
 */
public record Credentials(String password, String user, Instant expiresAt) {
    /** Creates credentials. Throws {@link NullPointerException} if the password is null. */
    public Credentials {
        Objects.requireNonNull(password, "the password must not be null");
    }

    /** Returns credentials with only a password, and no user or expiry time. */
    public static Credentials of(String password) {
        return new Credentials(password, null, null);
    }

    /** Returns a copy with this user. */
    public Credentials withUser(String name) {
        return new Credentials(password, name, expiresAt);
    }

    /** Returns a copy with an expiry time. The client refreshes the credentials before then. */
    public Credentials withExpiresAt(Instant time) {
        return new Credentials(password, user, time);
    }

    /** Returns a description that omits the password. */
    @Override
    public String toString() {
        return "Credentials[user=" + user + ", expiresAt=" + expiresAt + "]";
    }
}
