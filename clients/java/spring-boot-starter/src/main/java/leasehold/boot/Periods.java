package leasehold.boot;

import java.lang.reflect.Method;
import java.time.Duration;
import java.time.ZoneId;
import java.time.temporal.ChronoUnit;
import java.util.Optional;
import java.util.Set;
import java.util.function.UnaryOperator;
import leasehold.Schedule;
import org.springframework.core.annotation.AnnotatedElementUtils;
import org.springframework.format.annotation.DurationFormat;
import org.springframework.format.datetime.standard.DurationFormatterUtils;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.scheduling.annotation.Schedules;
import org.springframework.util.StringUtils;

/** Translates {@code @Scheduled} into a job schedule. */
final class Periods {
    private static final int FIELDS = 6;
    private static final int DAY_OF_MONTH = 3;
    private static final int DAY_OF_WEEK = 5;
    private static final Set<String> ANY = Set.of("*", "?");

    private Periods() {
    }

    static Scheduled annotationOf(Method method) {
        Set<Scheduled> all = AnnotatedElementUtils.getMergedRepeatableAnnotations(method, Scheduled.class,
                Schedules.class);
        if (all.isEmpty()) {
            all = AnnotatedElementUtils.findMergedRepeatableAnnotations(method, Scheduled.class, Schedules.class);
        }
        if (all.size() != 1) {
            throw new IllegalArgumentException("it has " + all.size() + " @Scheduled annotations, but needs exactly"
                    + " one");
        }
        return all.iterator().next();
    }

    /** Returns the schedule, or empty if the method is disabled. */
    static Optional<Schedule> of(Method method, UnaryOperator<String> placeholders) {
        Scheduled scheduled = annotationOf(method);
        String cron = placeholders.apply(scheduled.cron()).trim();
        if (cron.equals(Scheduled.CRON_DISABLED)) {
            return Optional.empty();
        }
        if (!cron.isEmpty()) {
            String zone = placeholders.apply(scheduled.zone());
            return Optional.of(Schedule.cron(translateCron(cron),
                    zone.isBlank() ? ZoneId.systemDefault() : StringUtils.parseTimeZoneString(zone).toZoneId()));
        }
        ChronoUnit unit = scheduled.timeUnit().toChronoUnit();
        String rate = placeholders.apply(scheduled.fixedRateString());
        if (scheduled.fixedRate() < 0 && rate.isBlank()) {
            throw new IllegalArgumentException("its @Scheduled does not define fixed periods. Use `cron` or"
                    + " `fixedRate`");
        }
        return Optional.of(Schedule.every(rate.isBlank() ? Duration.of(scheduled.fixedRate(), unit)
                : DurationFormatterUtils.detectAndParse(rate, DurationFormat.Unit.fromChronoUnit(unit))));
    }

    /**
     * Converts Spring's cron dialect to leasehold's (see docs/job.md for the differences). If the two disagreed, a
     * trigger could find its period already done.
     */
    private static String translateCron(String cron) {
        if (cron.contains("#{")) {
            throw new IllegalArgumentException("its cron uses SpEL, which is not supported. Use a literal cron"
                    + " expression or a ${property}");
        }
        String[] fields = cron.split("\\s+");
        if (fields.length != FIELDS) {
            return cron;
        }
        if (fields[DAY_OF_WEEK].contains("/")) {
            throw new IllegalArgumentException("its cron has a step in the day-of-week field, which Spring and"
                    + " leasehold count from different days. List the days instead, as in MON,WED,FRI");
        }
        if (!ANY.contains(fields[DAY_OF_MONTH]) && !ANY.contains(fields[DAY_OF_WEEK])) {
            fields[DAY_OF_WEEK] = "+" + fields[DAY_OF_WEEK];
        }
        return String.join(" ", fields);
    }
}
