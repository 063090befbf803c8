package leasehold;

import java.time.Duration;
import java.util.Optional;
import leasehold.answers.EventDetails;
import leasehold.internal.Fields;
import leasehold.internal.Json;
import leasehold.internal.Problem;

/**
 * A stream that reports a key's current state and then each change. Only one thread may read it at a time, but any
 * thread may close it.
 *
 * <pre>{@code
 * try (Events events = client.events("orders/42")) {
 *     while (true) {
 *         System.out.println(events.next().type());
 *     }
 * }
 * }</pre>
 */
public final class Events implements AutoCloseable {
    private static final Problem CLOSED = new Problem("closed", "the event stream is closed");

    private final Session session;
    private final Object stream;
    /** The request stays pending after a timeout or an interrupt, so that no event is lost. */
    private volatile Call pending;
    private volatile boolean isClosed;

    /**
     * A change to a lock or an election.
     *
     * @param type {@code held}, {@code ended}, {@code waiting}, {@code gave_up} or {@code free} for a lock, and
     *     {@code leads}, {@code vacant} or {@code missed} for an election. Either can report {@code trouble} if the
     *     store is not responding
     * @param key the lock's or election's key
     * @param party the holder, waiter or leader that the event is about, if any
     */
    public record Event(String type, String key, Optional<Party> party) {
    }

    Events(Session session, Fields request) {
        this.session = session;
        stream = session.send(request).join();
    }

    /**
     * Waits for the next event and returns it.
     *
     * @throws UnavailableException if the stream has failed. Open a new one
     */
    public Event next() throws InterruptedException {
        return poll(Fields.FOREVER).orElseThrow();
    }

    /** Waits up to the given time for the next event, and returns empty if there is none. */
    public Optional<Event> poll(Duration wait) throws InterruptedException {
        return pollDetails(wait).map(event -> new Event(event.event(), event.key(),
                event.json().containsKey("owner") ? Optional.of(Party.of(event.json())) : Optional.empty()));
    }

    /** Waits for the next event like {@link #poll}, and returns all of its fields. */
    public Optional<EventDetails> pollDetails(Duration wait) throws InterruptedException {
        if (pending == null && !isClosed) {
            pending = session.send(Fields.op("next").with("stream", stream));
        }
        Call call = pending;
        if (isClosed) {
            throw LeaseholdException.of(CLOSED);
        }
        if (!call.await(Fields.bounded("wait", wait).toNanos())) {
            return Optional.empty();
        }
        pending = null;
        return Optional.of(EventDetails.of(Json.object(call.join())));
    }

    /** Closes the stream. A thread that is waiting for an event gets a {@link LeaseholdException}. */
    @Override
    public void close() {
        isClosed = true;
        Call call = pending;
        if (call != null) {
            call.cancel(CLOSED);
        }
        session.send(Fields.op("unfollow").with("stream", stream));
    }
}
