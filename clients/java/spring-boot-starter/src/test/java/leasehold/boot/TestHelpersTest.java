package leasehold.boot;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.time.Duration;
import leasehold.Hold;
import leasehold.Leasehold;
import leasehold.Schedule;
import leasehold.testing.LeaseholdTesting;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.RepeatedTest;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.autoconfigure.ImportAutoConfiguration;
import org.springframework.boot.autoconfigure.aop.AopAutoConfiguration;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.context.annotation.Configuration;
import org.springframework.scheduling.annotation.Scheduled;

/** The helpers in {@code leasehold.testing}, with a cached context and without Spring's proxies. */
@SpringBootTest(properties = {"leasehold.store=memory:", "leasehold.response-timeout=1m"},
        classes = TestHelpersTest.Reports.class)
@Execution(ExecutionMode.SAME_THREAD)
class TestHelpersTest {
    @Autowired
    private Leasehold client;

    @Configuration(proxyBeanMethods = false)
    @ImportAutoConfiguration({AopAutoConfiguration.class, LeaseholdAutoConfiguration.class})
    static class Reports {
        private int attempts;

        @Scheduled(cron = "0 0 0 1 1 *", zone = "UTC")
        @OncePerPeriod(key = "report")
        public void write() {
            attempts += CurrentHold.run().attempt();
        }

        public int takeAttempts() {
            int taken = attempts;
            attempts = 0;
            return taken;
        }
    }

    @BeforeEach
    void resetStore() {
        LeaseholdTesting.reset(client);
    }

    @RepeatedTest(2)
    void aJobRunsOnceInEachTest(@Autowired Reports reports) {
        reports.write();
        reports.write();
        assertThat(reports.takeAttempts()).isOne();
    }

    @Test
    @SuppressWarnings("try")
    void providedHoldsAreCurrentWithoutAProxy() throws InterruptedException {
        Reports reports = new Reports();
        try (var turn = LeaseholdTesting.provideTurn(client, "report", Schedule.every(Duration.ofDays(365)));
                var locks = LeaseholdTesting.provideHold(client, "a", "b")) {
            reports.write();
            assertThat(CurrentHold.all()).extracting(Hold::key).containsExactly("a", "b");
        }
        assertThat(reports.takeAttempts()).isOne();
        assertThatThrownBy(CurrentHold::get).hasMessageContaining("provideHold");
    }
}
