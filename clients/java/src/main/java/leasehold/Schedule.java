package leasehold;

import java.time.Duration;
import java.time.ZoneId;
import java.time.ZoneOffset;
import java.util.Map;
import java.util.Objects;
import java.util.function.Consumer;
import leasehold.internal.Fields;

/** When a job is due, by the clock of the store. It is immutable: each method returns a copy. */
public final class Schedule {
    private static final int SECONDS_IN_AN_HOUR = 3600;
    /** The database has fixed zones only for whole hours. These regions have no daylight saving time. */
    private static final Map<String, String> REGIONS = Map.of("-09:30", "Pacific/Marquesas", "+03:30", "Asia/Tehran",
            "+04:30", "Asia/Kabul", "+05:30", "Asia/Kolkata", "+05:45", "Asia/Kathmandu", "+06:30", "Asia/Yangon",
            "+08:45", "Australia/Eucla", "+09:30", "Australia/Darwin");

    private final Fields fields;
    private final Consumer<Skip> onSkip;

    private Schedule(Fields fields) {
        this(fields, skip -> { });
    }

    private Schedule(Fields fields, Consumer<Skip> onSkip) {
        this.fields = fields;
        this.onSkip = onSkip;
    }

    /** Once in each period. Periods begin at multiples of their length since 1970. */
    public static Schedule every(Duration period) {
        return new Schedule(Fields.NONE.withTime("every", period));
    }

    /**
     * Once for each time of a cron expression. Give {@link #noLaterThan}, or a first call at noon runs a night job. The
     * zone is a region, or an offset that some region has all year.
     */
    public static Schedule cron(String expression, ZoneId zone) {
        return new Schedule(cron(expression).fields.with("zone", nameOf(zone)));
    }

    /** The store keeps the name that a zone has in the IANA database. */
    private static String nameOf(ZoneId zone) {
        if (!(zone.normalized() instanceof ZoneOffset offset)) {
            return zone.getId();
        }
        int seconds = offset.getTotalSeconds();
        if (seconds % SECONDS_IN_AN_HOUR != 0) {
            return REGIONS.getOrDefault(offset.getId(), zone.getId());
        }
        // These names have the sign of POSIX, which is positive west of Greenwich.
        return seconds == 0 ? "UTC" : "Etc/GMT" + (seconds > 0 ? "-" : "+") + Math.abs(seconds / SECONDS_IN_AN_HOUR);
    }

    /** The same in UTC, or in the zone that the expression names with {@code CRON_TZ=}. */
    public static Schedule cron(String expression) {
        return new Schedule(Fields.NONE.with("cron", expression));
    }

    /** Once for each version. To rely on a version, use {@link Leasehold#migrate}. */
    public static Schedule version(String version) {
        return new Schedule(Fields.NONE.with("version", version));
    }

    /** The shortest time between the beginning of a run that succeeded and the beginning of the next run. */
    public Schedule atLeast(Duration time) {
        return new Schedule(fields.withTime("at_least", time), onSkip);
    }

    /** How often a run that failed is repeated in its period. The default is 0. */
    public Schedule retries(int retries) {
        return new Schedule(fields.with("retries", retries), onSkip);
    }

    /** A period that began longer ago and has had no run is missed. By default there is no limit. */
    public Schedule noLaterThan(Duration time) {
        return new Schedule(fields.withTime("no_later_than", time), onSkip);
    }

    /** Monitors report a run that takes longer. */
    public Schedule tooLongAfter(Duration time) {
        return new Schedule(fields.withTime("too_long_after", time), onSkip);
    }

    /** Monitors raise an alarm only if no run has succeeded for this time. */
    public Schedule alarmAfter(Duration time) {
        return new Schedule(fields.withTime("alarm_after", time), onSkip);
    }

    /** Tells the listener why a call skips the work, in the thread of that call. */
    public Schedule onSkip(Consumer<Skip> listener) {
        return new Schedule(fields, Objects.requireNonNull(listener, "listener"));
    }

    Schedule ofMigration() {
        return new Schedule(fields.with("migration", true), onSkip);
    }

    Consumer<Skip> onSkip() {
        return onSkip;
    }

    Fields fields() {
        return fields;
    }

    int retries() {
        return fields.get("retries") instanceof Integer retries ? retries : 0;
    }
}
