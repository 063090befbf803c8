import java.time.LocalDate;
import leasehold.boot.CurrentHold;
import leasehold.boot.Locked;

/** One key that is composed of two arguments. */
class CompositeKeys {
    @Locked(key = "{#tenant, #day}.toString()")
    public String close(String tenant, LocalDate day) {
        return CurrentHold.get().key();
    }

    public static void main(String[] args) {
        try (var context = Application.start(CompositeKeys.class)) {
            CompositeKeys bean = context.getBean(CompositeKeys.class);
            System.out.println(bean.close("acme", LocalDate.of(2026, 1, 31)));
        }
    }
}
