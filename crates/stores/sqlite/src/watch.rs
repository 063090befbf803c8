//! Notices the end of the processes that a claim waits for, without asking again and again. For
//! each such process there is a thread, which sleeps in the kernel until the process ends.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;
use std::thread;

use leasehold_core::ClaimId;
use leasehold_store::mailbox::Mailbox;
use parking_lot::Mutex;

use super::peers::Directory;

/// If there are more processes than this, the waiters of the others ask again by themselves.
const MOST: usize = 64;

/// The claims that wait for the end of each process. If no claim needs a thread any more, the
/// thread still sleeps until its process ends, because the kernel cannot wake it earlier.
#[derive(Debug, Default)]
pub(super) struct PeerWatches {
    waiting: Mutex<HashMap<String, HashSet<ClaimId>>>,
}

impl PeerWatches {
    /// Tells `claim` when one of `peers` ends.
    pub(super) fn watch(
        self: &Arc<Self>,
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
            if waiting.len() >= MOST {
                continue;
            }
            let Some(end) = directory.end_of(&peer) else {
                continue;
            };
            waiting.insert(peer.clone(), HashSet::from([claim]));
            drop(waiting);
            let (watches, mailbox, name) = (Arc::clone(self), Arc::clone(mailbox), peer.clone());
            let spawned = thread::Builder::new()
                .name("leasehold-peer".into())
                .stack_size(128 * 1024)
                .spawn(move || {
                    let ended = end.wait();
                    let claims = watches.waiting.lock().remove(&name).unwrap_or_default();
                    if ended {
                        for claim in claims {
                            mailbox.tell(claim, None);
                        }
                    }
                });
            if let Err(error) = spawned {
                tracing::warn!(%error, "no thread to watch a process with; waiters poll");
                self.waiting.lock().remove(&peer);
            }
        }
    }

    /// Sends no more messages to a claim.
    pub(super) fn forget(&self, claim: ClaimId) {
        for claims in self.waiting.lock().values_mut() {
            claims.remove(&claim);
        }
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;
    use crate::peers::OwnPeer;
    use crate::place::DatabaseFile;

    #[tokio::test]
    async fn the_end_of_a_peer_is_told_to_the_waiting_claim() {
        let root = tempfile::tempdir().unwrap();
        let place = DatabaseFile::prepare(&root.path().join("l.db")).unwrap();
        let directory = Directory::open(&place).unwrap();
        let (mailbox, watches) = (Arc::new(Mailbox::default()), Arc::new(PeerWatches::default()));
        let [first, second, gone] = [1, 2, 3].map(|byte| ClaimId::from_random([byte; 16]));
        let peer = OwnPeer::new(&directory).unwrap();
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
