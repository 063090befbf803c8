package leasehold.internal;

import java.time.Duration;
import java.time.Instant;
import java.util.Objects;
import leasehold.credentials.Credentials;
import leasehold.credentials.CredentialsProvider;

/** Responds to a child's requests for credentials. The child handles caching, timeouts and retries. */
public final class Logins {
    private Logins() {
    }

    /** Serves the child's requests until it exits. */
    public static void serve(Pipe pipe, CredentialsProvider provider) {
        serve(pipe, provider, null);
    }

    private static void serve(Pipe pipe, CredentialsProvider provider, Thread earlier) {
        pipe.listen(Fields.op("credentials_wanted"), response -> {
            if (earlier != null && earlier.isAlive()) {
                // Interrupting closes the thread's channel, which may block, so do it off the reader thread.
                Threads.create("credentials", earlier::interrupt).start();
            }
            if (response instanceof Long ticket) {
                Fields reply = Fields.op("credentials").with("ticket", ticket);
                Thread thread = Threads.create("credentials", () -> pipe.tell(reply.with(fetch(provider))));
                thread.start();
                serve(pipe, provider, thread);
            }
        });
    }

    private static Fields fetch(CredentialsProvider provider) {
        try {
            Credentials login = Objects.requireNonNull(provider.get(), "the CredentialsProvider returned null");
            Fields fields = Fields.NONE.with("password", login.password());
            if (login.expiresAt() != null) {
                Duration left = Duration.between(Instant.now(), login.expiresAt());
                fields = fields.withTime("expires_in", left.isNegative() ? Duration.ZERO : left);
            }
            return login.user() == null ? fields : fields.with("user", login.user());
        } catch (Exception | Error e) {
            return Fields.NONE.with("error", e.toString());
        }
    }
}
