//! Lock caching (linger): a client keeps a released lock for its next task.

use std::sync::Arc;
use std::sync::mpsc::channel;
use std::time::Duration;

use leasehold::store::Store;
use leasehold::{Client, ClientBuilder};
use tokio::task::JoinSet;

use super::queue::take_turns;
use crate::Bench;
use crate::actor::{Actor, LASTING_TTL, soon};
use crate::needs::{Need, lacks};
use leasehold_torture::chaos::{Call, Chaos};
use leasehold_torture::history;

/// Outlasts any case.
const LONG_LINGER: Duration = Duration::from_mins(10);

fn lingering(store: Arc<dyn Store>, linger: Duration) -> ClientBuilder {
    Client::builder().shared_store(store).ttl(LASTING_TTL).linger(linger)
}

pub(crate) async fn linger_saves_requests_for_a_single_task(bench: &dyn Bench) {
    // More than the fixed block of fencing tokens that some stores reserve per hold.
    const TURNS: usize = 600;
    let chaos = Chaos::new(bench.handle());
    if !chaos.guarantees().reserves {
        return lacks(Need::Reserves);
    }
    let alice = lingering(Arc::new(chaos.clone()), LONG_LINGER)
        .quantum(LONG_LINGER)
        .build()
        .expect("invalid client");
    let holds =
        soon("the turns", take_turns(alice.mutex("k").expect("invalid mutex"), TURNS)).await;
    assert!(
        holds.is_sorted_by(|one, next| one.fence < next.fence),
        "a fencing token did not increase"
    );
    let sent = [Call::Enter, Call::Reserve, Call::Leave, Call::Inspect].map(|it| chaos.count(it));
    assert!(sent.iter().sum::<usize>() <= TURNS / 10, "{sent:?} requests for {TURNS} turns");
    alice.close().await.expect("failed to close");
    let (_, fence) = Actor::long_lived(bench).await.until_free("k").await;
    assert!(holds.iter().all(|hold| hold.fence < fence), "the next client got {fence}");
}

/// The caller's single-threaded runtime stays blocked after the release.
pub(crate) async fn an_idle_hold_is_released_while_its_caller_blocks(bench: &dyn Bench) {
    let builder = lingering(bench.handle(), Duration::from_millis(50)).quantum(LONG_LINGER);
    let ((released, release), (_keep_blocked, end)) =
        (tokio::sync::oneshot::channel(), channel::<()>());
    std::thread::spawn(move || {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
        runtime.expect("failed to build a runtime").block_on(async {
            let mutex = builder.build().expect("invalid client").mutex("k").expect("invalid mutex");
            let _ = released.send(take_turns(mutex.clone(), 2).await);
            let _ = end.recv();
        });
    });
    let holds = soon("the release", release).await.expect("the thread failed");
    let (_, fence) = Actor::long_lived(bench).await.until_free("k").await;
    assert!(holds.iter().all(|hold| hold.fence < fence), "the next client got {fence}");
}

/// Each client locks repeatedly until all of them have had three separate turns.
pub(crate) async fn clients_that_linger_take_turns_and_never_overlap(bench: &dyn Bench) {
    const CLIENTS: usize = 3;
    let turns = Arc::new(tokio::sync::Mutex::new(Vec::new()));
    let mut tasks = JoinSet::new();
    for number in 0..CLIENTS {
        let client = lingering(bench.handle(), LONG_LINGER).build().expect("invalid client");
        let turns = Arc::clone(&turns);
        tasks.spawn(async move {
            let (mutex, mut holds) = (client.mutex("k").expect("invalid mutex"), Vec::new());
            loop {
                holds.extend(take_turns(mutex.clone(), 1).await);
                // sleep: during this pause, only the linger keeps the key.
                tokio::time::sleep(Duration::from_millis(1)).await;
                let mut turns = turns.lock().await;
                turns.push(number);
                turns.dedup();
                if (0..CLIENTS).all(|one| turns.iter().filter(|of| **of == one).count() >= 3) {
                    break;
                }
            }
            client.close().await.expect("failed to close");
            holds
        });
    }
    let holds = soon("the clients", tasks.join_all()).await.into_iter().flatten().collect();
    history::check(holds).unwrap_or_else(|violation| panic!("{violation}"));
}
