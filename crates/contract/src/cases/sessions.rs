//! A store supports thousands of concurrent sessions.

use std::slice;
use std::sync::Arc;

use futures::future::join_all;
use leasehold::store::Store;
use leasehold_core::{Claim, Renewed};

use crate::Bench;
use crate::actor::{Actor, LASTING_TTL, claim, soon};

async fn holder(store: &Arc<dyn Store>, number: usize) -> (Actor, Claim) {
    let actor = Actor::open(Arc::clone(store), LASTING_TTL).await;
    let hold = claim(&format!("client/{number}"));
    actor.holds(&hold).await;
    (actor, hold)
}

async fn assert_renews((actor, hold): &(Actor, Claim)) {
    let renewed = actor.renew(slice::from_ref(hold)).await;
    assert_eq!(renewed, Renewed::Extended { lost: Vec::new() }, "{:?}", hold.key);
}

pub(crate) async fn two_thousand_sessions_at_once(bench: &dyn Bench) {
    const SESSIONS: usize = 2_000;
    const BATCH_SIZE: usize = 50;
    // ZooKeeper needs a connection per session, and the default open file limit is often 1024. If
    // it cannot be raised, opening a session fails with a clear error.
    let _ = leasehold_system::process::allow_many_files();

    let (store, stranger) = (bench.handle(), Actor::long_lived(bench).await);
    let mut holders = Vec::new();
    for first in (0..SESSIONS).step_by(BATCH_SIZE) {
        let some = (first..first + BATCH_SIZE).map(|number| holder(&store, number));
        holders.extend(join_all(some).await);
    }
    for some in holders.chunks(BATCH_SIZE) {
        join_all(some.iter().map(assert_renews)).await;
    }
    for (_, hold) in holders.iter().step_by(97) {
        stranger.refused(&claim(hold.key.as_str())).await;
    }
    for some in holders.chunks(BATCH_SIZE) {
        join_all(some.iter().map(|(actor, _)| actor.close())).await;
    }
    let left = soon("a list", stranger.store.keys("")).await.expect("failed to list");
    assert!(left.is_empty(), "{} keys remain: {:?}", left.len(), left.first());
}
