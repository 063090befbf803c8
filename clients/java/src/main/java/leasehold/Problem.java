package leasehold;

import java.util.Map;
import leasehold.internal.Json;

/** A failure on its way to the thread that throws it, so that the stack trace is that of the caller. */
record Problem(String name, String detail) {
    static final Problem CLOSED = new Problem("closed", "the client is closed; open a new client");
    static final Problem CANCELLED = new Problem("cancelled", "the request was cancelled");

    static Problem of(Map<String, Object> answer) {
        String type = String.valueOf(answer.get("type"));
        String detail = String.valueOf(answer.get("detail"));
        if (answer.get("holder") != null) {
            Party holder = Party.of(Json.object(answer.get("holder")));
            String owner = holder.owner().isEmpty() ? "another client" : holder.owner();
            detail += ": " + owner + " holds it" + (holder.note().isEmpty() ? "" : " (" + holder.note() + ")");
        }
        return new Problem(type.substring(type.indexOf('#') + 1), detail);
    }

    LeaseholdException exception() {
        return switch (name) {
            case "held", "nested", "deadlock" -> new NotAcquiredException(name, detail);
            case "lost", "stale" -> new LostException(name, detail);
            case "store-away", "child-away" -> new UnavailableException(name, detail);
            default -> new LeaseholdException(name, detail);
        };
    }
}
