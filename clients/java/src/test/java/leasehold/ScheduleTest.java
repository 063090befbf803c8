package leasehold;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Instant;
import java.time.ZoneId;
import java.util.List;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;

/** The zones of Java, and those of the program. */
class ScheduleTest {
    @AutoClose
    private final Site site = new Site();

    @Test
    void anOffsetIsAZone() throws Exception {
        Leasehold client = site.keep(site.builder("memory:").open());
        for (String id : List.of("GMT+8", "+08:00", "UTC-5", "Etc/GMT-14", "Z", "GMT+05:30", "+05:45", "-09:30",
                "+03:30", "+04:30", "+06:30", "+08:45", "+09:30", "Europe/Berlin")) {
            Schedule schedule = Schedule.cron("0 3 * * *", ZoneId.of(id));
            ZoneId sent = ZoneId.of((String) schedule.fields().get("zone"));
            Instant now = Instant.now();
            assertEquals(ZoneId.of(id).getRules().getOffset(now), sent.getRules().getOffset(now), id);
            assertTrue(client.runJob("job " + id, schedule, Hold::check), id);
        }
    }
}
