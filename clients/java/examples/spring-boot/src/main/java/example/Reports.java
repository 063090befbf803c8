package example;

import leasehold.boot.OncePerPeriod;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.stereotype.Component;

/** Writes each period's report on only one instance. */
@Component
class Reports {
    @Scheduled(cron = "${reports.cron:0 * * * * *}")
    @OncePerPeriod(key = "report")
    public void write() throws InterruptedException {
        System.out.println("report begins " + System.currentTimeMillis());
        Thread.sleep(4000);
        System.out.println("report ends " + System.currentTimeMillis());
    }
}
