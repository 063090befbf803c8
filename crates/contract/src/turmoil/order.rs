//! Checks FIFO order. Clients join a key's queue one by one while the randomized checker's
//! processes compete for the same key.
//!
//! The history of those processes cannot show this order, because a worker that stalls for a TTL
//! loses its queue position at an unknown time.

use std::sync::Arc;
use std::time::Duration;

use leasehold::store::Store;
use leasehold::{Error, Property, Result, Wait};
use tokio::task::JoinSet;
use tokio_util::sync::CancellationToken;

use crate::actor::client;

const CLIENTS: usize = 3;

/// Longer than any stall, so no client loses its queue position. ZooKeeper allows at most 40
/// seconds by default.
const TTL: Duration = Duration::from_secs(30);

/// Whether clients acquire the key in the order they queued. Also `true` if the check is
/// inconclusive, because the store has no queue or had transient errors.
pub(super) async fn is_fifo(store: &Arc<dyn Store>, key: &str) -> Result<bool> {
    if !store.guarantees().has(Property::Line) {
        return Ok(true);
    }
    let (inconclusive, mut clients) = (CancellationToken::new(), JoinSet::new());
    for number in 0..CLIENTS {
        let in_queue = CancellationToken::new();
        let (queued, granted, failed) = (in_queue.clone(), in_queue.clone(), inconclusive.clone());
        let lock = client(Arc::clone(store), TTL).mutex(key)?.on_wait(move |wait| match wait {
            // The client is not queued yet, so the next one must not start.
            Wait::Behind(ahead) if ahead.rank.is_none() => {}
            Wait::Behind(_) => queued.cancel(),
            _ => failed.cancel(),
        });
        clients.spawn(async move {
            let guard = lock.lock().await;
            granted.cancel();
            let guard = guard?;
            let fence = guard.fence();
            guard.release().await?;
            Ok::<_, Error>((number, fence))
        });
        in_queue.cancelled().await;
    }
    let served = clients.join_all().await;
    let mut served = served.into_iter().collect::<Result<Vec<_>>>()?;
    served.sort_unstable();
    Ok(inconclusive.is_cancelled() || served.is_sorted_by_key(|(_, fence)| *fence))
}

#[cfg(test)]
mod tests {
    use leasehold::stores::Memory;
    use leasehold_register::{MemoryRegister, Register as _, RegisterStore};

    use super::*;
    use crate::actor::{Actor, LASTING_TTL, claim, soon, until};
    use crate::chaos::{Call, Chaos, Fault};

    /// With `is_sent_back`, an operator sends the first client to the back of the queue.
    async fn is_kept_if(is_sent_back: bool) -> bool {
        let actor = Actor::open(Arc::new(Memory::new()), LASTING_TTL).await;
        let (store, hold) = (Arc::clone(&actor.store), claim("k"));
        actor.holds(&hold).await;
        let kept = tokio::spawn(async move { is_fifo(&store, "k").await });
        let waiters = || async { actor.line("k").await.1 };
        until("all are in line", || async { waiters().await.len() == CLIENTS }).await;
        if is_sent_back {
            let first = waiters().await[0];
            assert!(actor.store.revoke(&hold.key, &first).await.unwrap());
            let comes_again = || async {
                let line = waiters().await;
                line.len() == CLIENTS && line[0] != first
            };
            until("it comes again", comes_again).await;
        }
        actor.leave(&hold).await;
        soon("all are served", kept).await.unwrap().unwrap()
    }

    #[tokio::test]
    async fn a_client_that_is_overtaken_in_line_is_noticed() {
        assert!(is_kept_if(false).await);
        assert!(!is_kept_if(true).await);
    }

    #[tokio::test]
    async fn a_client_outside_the_queue_is_not_called_overtaken() {
        let register = MemoryRegister::new();
        let actor = Actor::open(Arc::new(RegisterStore::new(register.clone())), LASTING_TTL).await;
        actor.holds(&claim("k")).await;
        for _ in 1..register.profile().longest_line {
            actor.waits(&claim("k")).await;
        }
        // The first client learns late that the queue has room.
        let chaos = Chaos::new(Arc::clone(&actor.store));
        chaos.once(Call::Changed, Fault::HoldReply);
        let store: Arc<dyn Store> = Arc::new(chaos.clone());
        let kept = tokio::spawn(async move { is_fifo(&store, "k").await });
        // sleep: time for the second client to overtake; a sound check never lets it start.
        let chance_to_overtake = || tokio::time::sleep(Duration::from_millis(200));
        chance_to_overtake().await;
        actor.close().await;
        until("all are served", || async {
            chance_to_overtake().await;
            chaos.let_go();
            kept.is_finished()
        })
        .await;
        assert!(kept.await.unwrap().unwrap());
    }
}
