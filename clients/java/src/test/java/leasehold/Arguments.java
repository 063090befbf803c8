package leasehold;

import java.time.Duration;
import java.time.ZoneId;
import java.util.List;
import java.util.Map;
import leasehold.internal.Fields;

/** The arguments of a step. The options have the names of the gateway, and become those of the client. */
record Arguments(List<?> values, Map<String, Object> options) {
    String text(int index) {
        return (String) values.get(index);
    }

    long number(int index, long usual) {
        return index < values.size() ? (Long) values.get(index) : usual;
    }

    int option(String name, int usual) {
        return options.get(name) instanceof Long given ? given.intValue() : usual;
    }

    /** The wait of a rate, where a missing wait is zero and null is for ever. */
    Duration waitForPermits() {
        Object wait = options.getOrDefault("wait_ms", 0L);
        return wait == null ? Fields.FOREVER : millis(wait);
    }

    List<String> texts() {
        return values.stream().map(String::valueOf).toList();
    }

    LockOptions lock() {
        LockOptions lock = LockOptions.defaults();
        for (Map.Entry<String, Object> option : options.entrySet()) {
            Object value = option.getValue();
            lock = switch (option.getKey()) {
                case "wait_ms" -> value == null ? lock.waitForever() : lock.waitAtMost(millis(value));
                case "ttl_ms" -> lock.ttl(millis(value));
                case "max_hold_ms" -> lock.maxHold(millis(value));
                case "owner" -> lock.owner((String) value);
                case "note" -> lock.note((String) value);
                case "shared" -> lock.shared();
                case "stored_slots" -> lock.storedSlots();
                case "slots" -> lock.slots(option("slots", 0));
                case "units" -> lock.units(option("units", 0));
                case "newest" -> lock.newest();
                case "sequence" -> lock.sequence((Long) value);
                case "payload", "keep_ms" -> lock;
                case "detached" -> lock.detached();
                case "fail_on_deadlock" -> lock.failOnDeadlock();
                case "version", "every_ms", "cron", "zone", "retries", "no_later_than_ms", "too_long_after_ms" -> lock;
                default -> throw new AssertionError("the option " + option + " is not known");
            };
        }
        return lock;
    }

    Schedule schedule() {
        Schedule schedule;
        if (options.get("cron") instanceof String cron) {
            schedule = options.get("zone") instanceof String zone ? Schedule.cron(cron, ZoneId.of(zone))
                    : Schedule.cron(cron);
        } else {
            schedule = options.get("version") instanceof String version ? Schedule.version(version)
                    : Schedule.every(millis(options.get("every_ms")));
        }
        if (options.get("no_later_than_ms") instanceof Long late) {
            schedule = schedule.noLaterThan(millis(late));
        }
        if (options.get("too_long_after_ms") instanceof Long limit) {
            schedule = schedule.tooLongAfter(millis(limit));
        }
        return schedule.retries(option("retries", 0));
    }

    private static Duration millis(Object value) {
        return Duration.ofMillis((Long) value);
    }
}
