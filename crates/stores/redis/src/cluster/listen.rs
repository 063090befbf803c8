//! Pub/sub subscriptions in a cluster, where each channel belongs to a slot and thus to one node.

use std::collections::HashSet;
use std::sync::{Arc, Weak};

use leasehold_core::slot::slot;
use leasehold_store::clock;
use leasehold_store::pace::Pace;
use leasehold_store::random;

use super::super::inbox::Inbox;
use super::super::wire::{Failure, FailureExt as _, Listener, Stake, Visit};
use super::{BackgroundTurn, Cluster, Purpose, RETRY};

impl Cluster {
    /// Runs in the background, and retries while sessions exist.
    pub(super) fn listen_again(self: &Arc<Self>) {
        let Some(mut turn) = BackgroundTurn::take(&self.listening) else { return };
        let cluster = Arc::downgrade(self);
        tokio::spawn(async move {
            let mut backoff = random::backoff(RETRY);
            loop {
                tokio::time::sleep(backoff.next_wait()).await;
                let Some(cluster) = cluster.upgrade() else { return };
                // Drop this before reading `channels`, so that a subscription lost from now on
                // starts another round.
                drop(turn);
                let channels = cluster.inbox.channels();
                let listening = channels.iter().map(|channel| cluster.hear(channel));
                let heard = futures::future::join_all(listening).await;
                // Retrying a rejected subscription would not help.
                let done = |heard: &Result<bool, Failure>| {
                    heard.as_ref().err().is_none_or(|failure| !failure.is_unavailable())
                };
                if heard.iter().all(done) {
                    return;
                }
                let Some(next) = BackgroundTurn::take(&cluster.listening) else { return };
                turn = next;
            }
        });
    }

    /// Discovers the topology and subscribes to a session's channel. If the channel's node is
    /// unreachable, the session can still use keys on other nodes.
    pub(in super::super) async fn begin(self: &Arc<Self>, channel: &str) -> Result<(), Failure> {
        let timeout = self.config.timeout;
        self.serving(slot(channel), clock::now() + timeout).await?;
        match tokio::time::timeout(timeout / 4, self.hear(channel)).await {
            Ok(Err(failure)) if !failure.is_unavailable() && !failure.is_unsupported() => {
                return Err(failure);
            }
            Ok(Ok(_)) => {}
            heard => {
                tracing::debug!(?heard, store = %self.config, "no node to subscribe to yet");
                self.listen_again();
            }
        }
        Ok(())
    }

    /// Returns whether the subscription is new.
    pub(in super::super) async fn hear(self: &Arc<Self>, channel: &str) -> Result<bool, Failure> {
        let slot = slot(channel);
        let hear = self.request(Purpose::Messages, slot, async |visit: Visit| {
            visit.live.subscribe(channel).await
        });
        hear.await
    }

    pub(in super::super) async fn unhear(self: &Arc<Self>, channel: &str) -> Result<(), Failure> {
        let slot = slot(channel);
        let unhear = self.request(Purpose::Messages, slot, async |visit: Visit| {
            visit.live.unsubscribe(channel).await
        });
        unhear.await
    }
}

#[derive(Debug)]
pub(super) struct AtNode {
    pub(super) cluster: Weak<Cluster>,
    pub(super) inbox: Arc<Inbox>,
}

impl Listener for AtNode {
    /// Always empty, because the channels' slots may have moved by the time the node is back.
    fn channels(&self) -> HashSet<String> {
        HashSet::new()
    }

    fn stake(&self) -> Stake {
        self.inbox.stake()
    }

    fn pace(&self) -> Pace {
        self.inbox.pace()
    }

    fn message(&self, channel: &[u8], text: &[u8]) {
        self.inbox.message(channel, text);
    }

    fn unsubscribed(&self, channel: &[u8]) {
        self.inbox.unsubscribed(channel);
        if let Some(cluster) = self.cluster.upgrade() {
            cluster.listen_again();
        }
    }

    /// Does not wait for the node, which may be gone for good. Holders and waiters query whichever
    /// nodes now serve their keys.
    fn ended(&self) {
        self.inbox.reconnected();
        if let Some(cluster) = self.cluster.upgrade() {
            cluster.refresh_soon();
            cluster.listen_again();
        }
    }

    fn reconnected(&self) {}
}
