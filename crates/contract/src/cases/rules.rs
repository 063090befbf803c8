//! Safety rules 6, 8 and 9 in the client: cancel safety, timing validation and secrets.

use std::sync::Arc;
use std::time::Duration;

use leasehold::store::Store;
use leasehold::{Client, ClientBuilder, ErrorKind, Guard, Released, Timing};

use super::cancel::dropped_after;
use crate::Bench;
use crate::actor::{
    Actor, LASTING_TTL, chaos_client, claim, client, key, renewable_ttl, soon, spawn, until,
};
use leasehold_torture::chaos::{Chaos, Fault};

/// More polls than acquiring a lock needs.
const MAX_POLLS: usize = 16;

/// Waits until the key has `holders` holders and no waiters, because dropped futures release their
/// claims in the background.
async fn wait_for_holders(actor: &Actor, on: &str, holders: usize) {
    until("only the holders remain", || async {
        let (held, waiting) = actor.line(on).await;
        held.len() == holders && waiting.is_empty()
    })
    .await;
}

pub(crate) async fn rule_6_dropping_a_lock_at_any_await_leaves_nothing(bench: &dyn Bench) {
    let (alice, bob) = (client(bench.handle(), LASTING_TTL), Actor::long_lived(bench).await);
    for polls in 0..MAX_POLLS {
        // Try a free and a held lock, both with and without an open session.
        for fresh in [false, true] {
            let alice = if fresh { client(bench.handle(), LASTING_TTL) } else { alice.clone() };
            let mutex = alice.mutex("k").expect("invalid mutex");
            drop(dropped_after(polls, mutex.lock()).await);
            wait_for_holders(&bob, "k", 0).await;
            drop(dropped_after(polls, mutex.try_lock()).await);
            wait_for_holders(&bob, "k", 0).await;
            let hold = claim("k");
            bob.until_held(&hold).await;
            drop(dropped_after(polls, mutex.lock()).await);
            wait_for_holders(&bob, "k", 1).await;
            drop(dropped_after(polls, mutex.lock_within(LASTING_TTL)).await);
            wait_for_holders(&bob, "k", 1).await;
            bob.leave(&hold).await;
            bob.leave(&bob.until_free("k").await.0).await;
        }
    }
}

pub(crate) async fn rule_6_dropping_a_release_at_any_await_releases(bench: &dyn Bench) {
    let (alice, bob) = (client(bench.handle(), LASTING_TTL), Actor::long_lived(bench).await);
    let mutex = alice.mutex("k").expect("invalid mutex");
    for polls in 0..MAX_POLLS {
        let guard = soon("the lock", mutex.lock()).await.expect("failed to lock");
        if let Some(released) = dropped_after(polls, guard.release()).await {
            assert_eq!(released.expect("failed to release"), Released::Held);
        }
        bob.leave(&bob.until_free("k").await.0).await;
    }
}

pub(crate) async fn rule_6_dropping_a_run_at_any_await_releases(bench: &dyn Bench) {
    let (alice, bob) = (client(bench.handle(), LASTING_TTL), Actor::long_lived(bench).await);
    let mutex = alice.mutex("k").expect("invalid mutex");
    for polls in 0..MAX_POLLS {
        let work = async |_: &Guard| tokio::task::yield_now().await;
        drop(dropped_after(polls, mutex.run(work)).await);
        bob.leave(&bob.until_free("k").await.0).await;
    }
}

pub(crate) async fn rule_6_an_enter_arriving_after_cancellation_is_released(bench: &dyn Bench) {
    use leasehold_torture::chaos::Call;
    let (chaos, alice) = chaos_client(bench, renewable_ttl(&*bench.handle(), 8));
    let bob = Actor::long_lived(bench).await;
    // Another hold keeps the session alive, along with any leaked claim.
    let other = alice.mutex("other").expect("invalid mutex").lock().await.expect("failed to lock");
    let enters = chaos.count(Call::Enter);
    chaos.once(Call::Enter, Fault::HoldRequest);
    let mutex = alice.mutex("k").expect("invalid mutex");
    let locking = spawn(async move { mutex.lock().await });
    soon("the lock request", chaos.arrived(Call::Enter, enters + 1)).await;
    locking.abort();
    soon("the release", chaos.arrived(Call::Leave, 1)).await;
    chaos.let_go();
    soon("the late request", chaos.landed(1)).await;
    // The late claim must disappear within about one TTL, although its session is renewed.
    bob.until_free("k").await;
    other.check().expect("the session should be alive");
}

pub(crate) async fn rule_8_invalid_timing_is_rejected_at_construction(bench: &dyn Bench) {
    let store = bench.handle();
    let min = store.guarantees().min_ttl;
    let minute = Duration::from_mins(1);
    let built = |change: &dyn Fn(ClientBuilder) -> ClientBuilder| {
        change(Client::builder().shared_store(Arc::clone(&store)).ttl(minute)).build()
    };
    let bad: [(&str, &dyn Fn(ClientBuilder) -> ClientBuilder); 13] = [
        ("a zero TTL", &|b| b.ttl(Duration::ZERO)),
        ("a TTL below the store's minimum", &|b| {
            b.ttl(min.saturating_sub(Duration::from_nanos(1)))
        }),
        ("a TTL above the maximum", &|b| b.ttl(Timing::MAX_TTL + Duration::from_nanos(1))),
        ("an infinite TTL", &|b| b.ttl(Duration::MAX)),
        ("a zero renewal interval", &|b| b.renew_every(Duration::ZERO)),
        ("a renewal interval of half the TTL", &|b| b.renew_every(minute / 2)),
        ("a renewal interval above the TTL", &|b| b.renew_every(Duration::MAX)),
        ("a zero grace period", &|b| b.grace(Duration::ZERO)),
        ("a grace period above the TTL", &|b| b.grace(minute * 2)),
        ("a grace period that leaves no time for work", &|b| b.grace(minute * 2 / 3)),
        ("a drift margin that leaves no time for work", &|b| b.drift(minute * 2 / 3)),
        ("a `max_hold` within the grace period", &|b| b.max_hold(minute / 20)),
        ("an owner with a NUL character", &|b| b.owner("a\0b")),
    ];
    for (what, change) in bad {
        let error = built(change).expect_err(what);
        assert_eq!(error.kind(), ErrorKind::Invalid, "{what}: {error}");
        assert_eq!(error.store(), Some(store.to_string().as_str()), "{what}: {error}");
    }
    assert!(built(&|b| b).is_ok() && built(&|b| b.ttl(min)).is_ok(), "a valid TTL was rejected");
    let alice = built(&|b| b).expect("invalid client");
    for text in [String::new(), "a\0b".to_owned(), "k".repeat(513)] {
        let error = alice.mutex(text.as_str()).expect_err("the key is invalid");
        assert_eq!(error.kind(), ErrorKind::Invalid, "{error}");
    }
}

pub(crate) async fn rule_9_tokens_and_passwords_are_never_shown(bench: &dyn Bench) {
    let chaos = Chaos::new(bench.handle());
    let store: Arc<dyn Store> = Arc::new(chaos.clone());
    let alice = client(Arc::clone(&store), LASTING_TTL);
    let mutex = alice.mutex("k").expect("invalid mutex");
    let guard = mutex.lock().await.expect("failed to lock");
    let line = store.inspect(&key("k")).await.expect("the request failed");
    let token = line.holders[0].claim.expect("no claim id").to_hex();
    let mut shown = vec![
        format!("{store} {store:?} {}", store.guarantees().min_ttl.as_millis()),
        format!("{alice:?} {mutex:?} {guard:?} {line:?}"),
        format!("{:?}", mutex.attempt().await.expect("the request failed")),
    ];
    for fault in [Fault::Fail, Fault::DropReply] {
        chaos.all(fault);
        let other = alice.mutex("other").expect("invalid mutex");
        let error = other.try_lock().await.expect_err("the store is failing");
        shown.push(format!("{error} {error:?}"));
        chaos.heal();
    }
    let direct = bench.handle();
    if let Some(server) = bench.server() {
        server.kill();
        let error = client(direct, LASTING_TTL).mutex("k").expect("invalid mutex").try_lock().await;
        let error = error.expect_err("the server is down");
        shown.push(format!("{error} {error:?}"));
        server.start();
    }
    for text in shown {
        assert!(!text.contains(&token), "a token is shown: {text}");
        if let Some(secret) = bench.secret() {
            assert!(!text.contains(secret), "the password is shown: {text}");
        }
    }
}
