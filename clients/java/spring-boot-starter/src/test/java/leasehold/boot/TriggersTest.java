package leasehold.boot;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.time.Duration;
import java.time.Instant;
import java.time.OffsetDateTime;
import java.time.ZoneId;
import java.time.ZonedDateTime;
import java.util.ArrayList;
import java.util.List;
import leasehold.answers.Job;
import leasehold.boot.JobCall.Outcome;
import leasehold.jobs.JobControl;
import leasehold.shedlock.LeaseholdLockProvider;
import net.javacrumbs.shedlock.spring.annotation.EnableSchedulerLock;
import net.javacrumbs.shedlock.spring.annotation.SchedulerLock;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.scheduling.support.CronExpression;

/** What a job knows about its {@code @Scheduled} trigger, and what a direct call learns about the job. */
class TriggersTest {
    private static final String LEAP_DAY = "0 30 23 29 2 *";
    private static final String ZONE = "America/Phoenix";
    private static final Duration GRACE = Duration.ofMinutes(5);

    @AutoClose
    private final Site site = new Site();

    @EnableSchedulerLock(defaultLockAtMostFor = "2h")
    static class Jobs {
        private final List<String> runs = new ArrayList<>();
        private int failures;

        public List<String> runs() {
            return runs;
        }

        public void failOnce() {
            failures = 1;
        }

        private void work(OffsetDateTime scheduled, int attempt) {
            runs.add(scheduled.toString().substring("2024-".length()) + " #" + attempt);
            if (failures-- > 0) {
                throw new ArithmeticException();
            }
        }

        @Scheduled(cron = LEAP_DAY, zone = ZONE)
        @OncePerPeriod(key = "once")
        @Locked(key = "inner")
        public void once() {
            work(CurrentHold.run().scheduledAt(), CurrentHold.run().attempt());
        }

        @Scheduled(cron = "#{'" + LEAP_DAY + "'}", zone = "${zone:" + ZONE + "}")
        @SchedulerLock(name = "shedlock", lockAtLeastFor = "1h")
        public void underShedLock() {
            work(LeaseholdLockProvider.currentHold().scheduledAt(), LeaseholdLockProvider.currentHold().attempt());
        }

        @Scheduled(cron = LEAP_DAY, zone = ZONE)
        @OncePerPeriod(key = "tolerant", alarmAfter = "26h")
        public void tolerant() {
        }

        @Scheduled(fixedDelayString = "${delay:10m}", initialDelay = 60_000)
        @SchedulerLock(name = "delayed")
        public void delayed() {
        }

        @Scheduled(cron = LEAP_DAY)
        @Scheduled(cron = "* * * * * *")
        @SchedulerLock(name = "several")
        public OffsetDateTime several() {
            return LeaseholdLockProvider.currentHold().scheduledAt();
        }

        @Scheduled(cron = "-")
        @SchedulerLock(name = "disabled")
        public void disabled() {
        }

        @Scheduled(cron = "0 0 0 L-30 * *")
        @SchedulerLock(name = "unsupported")
        public void unsupported() {
        }
    }

    private Job job(String key) {
        return Job.of(site.other().jobs(key).get(0));
    }

    private void assertRetryRuns(Jobs jobs, String key, JobCall.Trigger<RuntimeException> method) {
        JobControl control = site.other().job(key);
        jobs.failOnce();
        assertThatThrownBy(() -> JobCall.of(method)).isInstanceOf(ArithmeticException.class);
        assertThat(JobCall.of(method).outcome()).isEqualTo(Outcome.FAILED);
        assertThat(control.retry("fixed").isAllowed()).isTrue();
        assertThat(control.pause("audit", Duration.ofHours(1)).until()).isPresent();
        Instant end = Instant.ofEpochSecond(Instant.now().getEpochSecond() + 7200);
        assertThat(control.pause("longer", end).until()).contains(end);
        assertThat(JobCall.of(method).reason()).isEqualTo("paused");
        assertThat(List.of(control.resume(), control.resume())).containsExactly(true, false);
        assertThat(JobCall.of(method).outcome()).isEqualTo(Outcome.RAN);
        assertThat(JobCall.of(method).outcome()).isEqualTo(Outcome.SKIPPED);
        assertThat(control.retry("again").isAllowed()).isFalse();
    }

    @Test
    void aRetriedPeriodKeepsItsScheduledTime() {
        Jobs jobs = site.start(Jobs.class);
        assertRetryRuns(jobs, "once", jobs::once);
        assertThat(jobs.runs()).containsExactly("02-29T23:30-07:00 #1", "02-29T23:30-07:00 #2");
        assertThatThrownBy(() -> JobCall.of(jobs::runs)).hasMessageContaining("on its Spring bean");
    }

    @Test
    void aRetryIsNotSkippedByLockAtLeastFor() {
        Jobs jobs = site.start(Jobs.class);
        assertRetryRuns(jobs, "shedlock", jobs::underShedLock);
        assertThat(jobs.runs()).hasSize(2).allMatch(run -> run.startsWith("02-29T23:30-07:00"));
    }

    @Test
    void aMissingTriggerAlarmsAfterFiveMinutes() {
        Jobs jobs = site.start(Jobs.class);
        List.<Runnable>of(jobs::once, jobs::underShedLock, jobs::delayed, jobs::tolerant).forEach(Runnable::run);
        Instant next = CronExpression.parse(LEAP_DAY).next(ZonedDateTime.now(ZoneId.of(ZONE))).toInstant();
        assertThat(job("once").overdue()).contains(next.plus(GRACE));
        assertThat(job("shedlock").overdue()).contains(next.plus(GRACE));
        assertThat(job("delayed").overdue())
                .isEqualTo(job("delayed").ended().map(end -> end.plus(Duration.ofMinutes(11)).plus(GRACE)));
        assertThat(job("tolerant").overdue())
                .isEqualTo(job("tolerant").ended().map(end -> end.plus(Duration.ofHours(26))));
    }

    @Test
    void aTaskWithoutAUsableScheduleStillRuns() {
        Jobs jobs = site.start(Jobs.class);
        assertThat(List.of(JobCall.of(jobs::disabled), JobCall.of(jobs::unsupported))).containsOnly(JobCall.RAN);
        assertThat(job("disabled").overdue()).isEmpty();
    }

    @Test
    void severalTriggersGiveTheLatestScheduledTime() {
        Jobs jobs = site.start(Jobs.class);
        assertThat(jobs.several()).isAfter(OffsetDateTime.now().minusHours(1));
    }
}
