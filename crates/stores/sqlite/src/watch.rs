//! Wakes a waiter when a process ahead of it in the queue (a *peer*) exits. Each watched peer gets
//! a thread, which sleeps until the peer signals its exit or the store is dropped.

use std::collections::{HashMap, HashSet};
use std::io;
use std::sync::Arc;
use std::thread;
use std::time::Duration;

use leasehold_core::ClaimId;
use leasehold_store::mailbox::Mailbox;
use leasehold_system::peers::{PeerEnd, Stop};
use parking_lot::Mutex;

use super::executor::refuse_fork;
use super::peers::Directory;

/// Beyond this many watched processes, waiters fall back to periodic checks.
const MAX_WATCHED_PEERS: usize = 64;

/// The range of polling intervals for a process that does not signal its exit.
///
/// Only Linux has such signals. Even there, a process may have just started or run an older
/// release, or the CLI's watchdog may still be killing its command.
const POLL_BACKOFF: (Duration, Duration) = (Duration::from_micros(250), Duration::from_millis(16));

/// The claims waiting for each process to exit.
type Waiting = Arc<Mutex<HashMap<String, HashSet<ClaimId>>>>;

/// A handle's watcher threads, which stop when this is dropped.
#[derive(Debug, Default)]
pub(super) struct PeerWatches {
    waiting: Waiting,
    stop: Mutex<Option<Arc<Stop>>>,
}

impl PeerWatches {
    pub(super) fn watch(
        &self,
        claim: ClaimId,
        peers: Vec<String>,
        directory: &Directory,
        mailbox: &Arc<Mailbox>,
    ) {
        for peer in peers {
            let mut waiting = self.waiting.lock();
            if let Some(claims) = waiting.get_mut(&peer) {
                claims.insert(claim);
                continue;
            }
            if waiting.len() >= MAX_WATCHED_PEERS {
                continue;
            }
            let Some(end) = directory.exit_handle(&peer) else {
                continue;
            };
            waiting.insert(peer.clone(), HashSet::from([claim]));
            drop(waiting);
            if let Err(error) = self.spawn(peer.clone(), end, Arc::clone(mailbox)) {
                tracing::warn!(%error, "could not start a thread to watch a process, so waiters \
                                        will poll");
                self.waiting.lock().remove(&peer);
            }
        }
    }

    fn spawn(&self, peer: String, end: PeerEnd, mailbox: Arc<Mailbox>) -> io::Result<()> {
        let stop = match &mut *self.stop.lock() {
            Some(stop) => Arc::clone(stop),
            none => Arc::clone(none.insert(Arc::new(Stop::new()?))),
        };
        let watch = PeerWatch { peer, end, stop, waiting: Arc::clone(&self.waiting) };
        let thread = thread::Builder::new().name("leasehold-peer".into()).stack_size(128 * 1024);
        let tell = move || watch.run().into_iter().for_each(|claim| mailbox.tell(claim, None));
        thread.spawn(tell).map(drop)
    }

    pub(super) fn forget(&self, claim: ClaimId) {
        for claims in self.waiting.lock().values_mut() {
            claims.remove(&claim);
        }
    }
}

impl Drop for PeerWatches {
    fn drop(&mut self) {
        // A forked child shares the stop signal, and must not stop its parent's threads.
        if let Some(stop) = self.stop.get_mut()
            && refuse_fork().is_ok()
        {
            stop.raise();
        }
    }
}

struct PeerWatch {
    peer: String,
    end: PeerEnd,
    stop: Arc<Stop>,
    waiting: Waiting,
}

impl PeerWatch {
    fn run(self) -> HashSet<ClaimId> {
        let mut pause = POLL_BACKOFF.0;
        loop {
            let sign = self.end.sign();
            if self.end.has_come() {
                return self.waiting.lock().remove(&self.peer).unwrap_or_default();
            }
            let should_continue = self.stop.wait(sign.as_ref(), pause);
            let mut waiting = self.waiting.lock();
            let is_needless = waiting.get(&self.peer).is_none_or(HashSet::is_empty);
            if is_needless || !should_continue {
                waiting.remove(&self.peer);
                return HashSet::new();
            }
            pause = if sign.is_some() { POLL_BACKOFF.0 } else { (pause * 2).min(POLL_BACKOFF.1) };
        }
    }
}

#[cfg(test)]
mod tests {
    use leasehold_system::{BACKEND, Backend};

    use super::*;
    use crate::database_file::DatabaseFile;
    use crate::peers::OwnPeer;

    #[tokio::test]
    async fn the_end_of_a_peer_is_told_to_the_waiting_claim() {
        for listens in [false, true] {
            end_is_told(listens).await;
        }
    }

    async fn end_is_told(listens: bool) {
        let root = tempfile::tempdir().unwrap();
        let place = DatabaseFile::prepare(&root.path().join("l.db")).unwrap();
        let directory = Directory::open(&place).unwrap();
        let (mailbox, watches) = (Arc::new(Mailbox::default()), PeerWatches::default());
        let [first, second, gone] = [1, 2, 3].map(|byte| ClaimId::from_random([byte; 16]));
        let mut peer = OwnPeer::new(&directory).unwrap();
        if listens {
            peer.listen(&Arc::default()).unwrap();
        }
        let has_sign = listens && BACKEND == Backend::Linux;
        assert_eq!(directory.exit_handle(peer.name()).unwrap().sign().is_some(), has_sign);
        for claim in [first, second, gone] {
            mailbox.expect(claim);
            watches.watch(claim, vec![peer.name().to_owned()], &directory, &mailbox);
        }
        assert_eq!(watches.waiting.lock().len(), 1, "one thread for all three");
        watches.forget(gone);
        drop(peer);
        for claim in [first, second] {
            let told = tokio::time::timeout(Duration::from_mins(1), mailbox.told(claim));
            assert_eq!(told.await.expect("told"), None);
        }
        assert!(watches.waiting.lock().is_empty());
    }
}
