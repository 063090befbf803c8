//! Limits above 1: semaphores and shared read locks.

use leasehold::{Effect, ErrorKind};
use leasehold_core::{Enter, Left};

use crate::Bench;
use crate::actor::{Actor, claim, share, short_ttl, spawn, until};

pub(crate) async fn a_semaphore_admits_its_limit_in_fifo_order(bench: &dyn Bench) {
    let [alice, bob] = [Actor::long_lived(bench).await, Actor::long_lived(bench).await];
    let [one, two] = [share("k", 1, 3), share("k", 2, 3)];
    alice.holds(&one).await;
    bob.holds(&two).await;
    bob.refused(&share("k", 1, 3)).await;
    let [large, small] = [share("k", 2, 3), share("k", 1, 3)];
    alice.waits(&large).await;
    bob.waits(&small).await;
    // The small claim would fit in the freed unit, but the large claim came first.
    assert_eq!(alice.leave(&one).await, Left::Released);
    assert_eq!(bob.line("k").await, (vec![two.id], vec![large.id, small.id]));
    bob.refused(&share("k", 1, 3)).await;
    assert_eq!(bob.leave(&two).await, Left::Released);
    assert_eq!(bob.line("k").await, (vec![large.id, small.id], vec![]));
    alice.until_held(&large).await;
    bob.until_held(&small).await;
}

pub(crate) async fn readers_share_and_a_writer_is_exclusive(bench: &dyn Bench) {
    let [alice, bob] = [Actor::long_lived(bench).await, Actor::long_lived(bench).await];
    let reader = || share("k", 1, u32::MAX);
    let [first, second, writer, late] =
        [reader(), reader(), share("k", u32::MAX, u32::MAX), reader()];
    let read = alice.holds(&first).await.max(bob.holds(&second).await);
    bob.waits(&writer).await;
    alice.waits(&late).await;
    alice.leave(&first).await;
    assert_eq!(bob.line("k").await, (vec![second.id], vec![writer.id, late.id]));
    bob.leave(&second).await;
    let written = bob.until_held(&writer).await;
    assert!(written > read, "a writer's fencing token must exceed those of earlier readers");
    assert_eq!(bob.line("k").await, (vec![writer.id], vec![late.id]));
    bob.leave(&writer).await;
    assert!(alice.until_held(&late).await > written);
}

pub(crate) async fn an_expired_reader_unblocks_the_writer(bench: &dyn Bench) {
    let bob = Actor::long_lived(bench).await;
    let reader = || share("k", 1, u32::MAX);
    let _lapsing = Actor::with_expiring_hold(bench, short_ttl(&*bob.store), reader).await;
    let live = reader();
    bob.holds(&live).await;
    let writer = share("k", u32::MAX, u32::MAX);
    bob.waits(&writer).await;
    until("one reader expires", || async { bob.line("k").await.0.len() < 2 }).await;
    bob.waits(&writer).await;
    assert_eq!(bob.line("k").await, (vec![live.id], vec![writer.id]), "wrong reader expired");
    bob.leave(&live).await;
    bob.until_held(&writer).await;
}

pub(crate) async fn claims_with_a_different_limit_are_rejected(bench: &dyn Bench) {
    let [alice, bob] = [Actor::long_lived(bench).await, Actor::long_lived(bench).await];
    let [five, waiting] = [share("k", 3, 5), share("k", 4, 5)];
    alice.holds(&five).await;
    bob.waits(&waiting).await;
    // A claim that would fit, a claim that would not fit, and a mutex.
    for other in [share("k", 1, 7), share("k", 3, 3), claim("k")] {
        for enter in [Enter::Try, Enter::Wait] {
            let error = bob.enter(&other, enter).await.expect_err("the limits differ");
            assert_eq!(error.kind(), ErrorKind::Disagrees, "{error}");
            assert_eq!(error.effect(), Effect::None, "{error}");
            assert!(!error.is_transient(), "the error should be permanent");
            let said = error.to_string();
            let own = match other.limit() {
                1 => "as a mutex".to_owned(),
                slots => format!("with {slots} slots"),
            };
            assert!(said.contains("with 5 slots") && said.contains(&own), "{said}");
        }
    }
    assert_eq!(bob.line("k").await, (vec![five.id], vec![waiting.id]), "a rejected claim stayed");
    // The limits are compared only when a claim enters.
    alice.leave(&five).await;
    bob.until_held(&waiting).await;
    bob.leave(&waiting).await;
    alice.holds(&share("k", 3, 3)).await;

    let mutex = claim("m");
    alice.holds(&mutex).await;
    for enter in [Enter::Try, Enter::Wait] {
        let error = bob.enter(&share("m", 1, 3), enter).await.expect_err("the key is a mutex");
        assert_eq!(error.kind(), ErrorKind::Disagrees, "{error}");
    }
    assert_eq!(bob.line("m").await, (vec![mutex.id], vec![]));
}

pub(crate) async fn a_mutex_is_treated_as_a_writer(bench: &dyn Bench) {
    let [alice, bob] = [Actor::long_lived(bench).await, Actor::long_lived(bench).await];
    let [reader, late] = [share("k", 1, u32::MAX), share("k", 1, u32::MAX)];
    let [mutex, writer] = [claim("k"), share("k", u32::MAX, u32::MAX)];
    let read = alice.holds(&reader).await;
    bob.refused(&claim("k")).await;
    bob.waits(&mutex).await;
    alice.waits(&late).await;
    alice.waits(&writer).await;
    assert_eq!(bob.line("k").await, (vec![reader.id], vec![mutex.id, late.id, writer.id]));
    alice.leave(&reader).await;
    let alone = bob.until_held(&mutex).await;
    assert!(alone > read);
    assert_eq!(bob.line("k").await, (vec![mutex.id], vec![late.id, writer.id]));
    alice.refused(&share("k", 1, u32::MAX)).await;
    bob.leave(&mutex).await;
    assert!(alice.until_held(&late).await > alone);
    alice.leave(&late).await;
    alice.until_held(&writer).await;
    bob.refused(&claim("k")).await;
}

pub(crate) async fn a_hundred_contenders_never_exceed_a_semaphore(bench: &dyn Bench) {
    use std::sync::Arc;
    use std::sync::atomic::{AtomicU32, Ordering};

    const LIMIT: u32 = 7;
    let probe = Actor::long_lived(bench).await;
    let inside = Arc::new(AtomicU32::new(0));
    let mut tasks = Vec::new();
    for n in 0..100_u32 {
        let actor = Actor::long_lived(bench).await;
        let inside = Arc::clone(&inside);
        tasks.push(spawn(async move {
            let units = 1 + n % 3;
            let hold = share("k", units, LIMIT);
            // No extra timeout, because a hundred contenders take a while.
            actor.until_held_without_timeout(&hold).await;
            let now = inside.fetch_add(units, Ordering::SeqCst) + units;
            assert!(now <= LIMIT, "{now} of {LIMIT} units held");
            tokio::task::yield_now().await;
            inside.fetch_sub(units, Ordering::SeqCst);
            assert_eq!(actor.leave(&hold).await, Left::Released);
        }));
    }
    for task in tasks {
        task.await.expect("a contender failed");
    }
    assert_eq!(probe.line("k").await, (vec![], vec![]));
}
