import java.time.LocalDate;
import leasehold.boot.CurrentHold;
import leasehold.boot.Locked;

/** A key written as in {@code @Cacheable}. */
class CompositeKeys {
    @Locked(key = "{#tenant, #day}")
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
