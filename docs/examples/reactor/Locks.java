import java.util.function.Function;
import leasehold.Hold;
import leasehold.Leasehold;
import reactor.core.publisher.Mono;

class Locks {
    static <T> Mono<T> locked(Leasehold client, String key, Function<Hold, Mono<T>> work) {
        return Mono.deferContextual(context -> Mono.fromFuture(
                client.withLockAsync(key, hold -> work.apply(hold).contextWrite(context).toFuture())));
    }
}
