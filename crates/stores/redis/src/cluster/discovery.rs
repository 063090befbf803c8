//! Discovers which cluster node serves which slots.

use std::sync::Arc;

use futures::future::FutureExt as _;
use futures::stream::{FuturesUnordered, StreamExt as _};
use leasehold_core::quorum::majority;
use leasehold_store::url::Member;

use super::super::wire::{Failure, FailureExt as _, Listener as _, Topology};
use super::{BackgroundTaskGuard, Cluster, Purpose, RESUBSCRIBE_BACKOFF};

impl Cluster {
    /// Refreshes the topology, or joins a refresh in progress. The refresh outlives a caller that
    /// gives up, whose deadline may be shorter than the timeout for an unreachable node.
    pub(super) async fn refresh(self: &Arc<Self>) -> Result<(), Failure> {
        let start = || {
            let cluster = Arc::clone(self);
            let query = async move {
                let result = cluster.query_topology().await;
                // Later callers need a fresh result.
                cluster.refreshes.forget(&());
                result
            };
            query.boxed()
        };
        self.refreshes.join(&(), start).await
    }

    /// Queries all known nodes concurrently, and adopts the newest topology once a majority of the
    /// primaries has responded. A failover needs the same majority. Without a majority, it uses the
    /// responses that arrived in time.
    async fn query_topology(self: &Arc<Self>) -> Result<(), Failure> {
        let timeout = self.config.timeout;
        let response_timeout = self.inbox.stake().response_timeout(timeout).min(timeout / 2);
        let known = self.known_nodes();
        let voters = self.voters();
        let queries = known.iter().map(async |at| {
            let node = self.connection(at, Purpose::Requests);
            let topology = node.request_within(response_timeout, async |live| {
                let (info, slots) = live.wire.cluster().await?;
                Topology::read(&info, slots).ok_or_else(Failure::strange_answer)
            });
            (at, topology.await.map(|topology| topology.with_default_host(&at.host)))
        });
        let mut queries: FuturesUnordered<_> = queries.collect();
        let (mut newest, mut responses, mut failures) = (None::<Topology>, 0, Vec::new());
        while responses < majority(voters.len())
            && let Some((at, response)) = queries.next().await
        {
            match response {
                Ok(topology) => {
                    responses += usize::from(voters.contains(at));
                    if newest.as_ref().is_none_or(|newest| topology.is_newer_than(newest)) {
                        newest = Some(topology);
                    }
                }
                Err(why) => failures.push(why),
            }
        }
        match (newest, Failure::of_several(failures, known.len())) {
            (Some(newest), _) => self.adopt(newest),
            (None, Some(failure)) => {
                return Err(failure.of("no cluster node returned the slot map"));
            }
            (None, None) => {}
        }
        Ok(())
    }

    /// The nodes of which a majority must respond. Seed nodes only vote until the primaries are
    /// known, because a seed may be gone for good.
    fn voters(&self) -> Vec<Member> {
        let primaries = self.state.lock().topology.as_ref().map(Topology::primaries);
        primaries.filter(|nodes| !nodes.is_empty()).unwrap_or_else(|| self.seeds.clone())
    }

    fn known_nodes(&self) -> Vec<Member> {
        let mut known = self.seeds.clone();
        let primaries = self.state.lock().topology.as_ref().map(Topology::primaries);
        for node in primaries.unwrap_or_default() {
            if !known.contains(&node) {
                known.push(node);
            }
        }
        known
    }

    /// Installs a topology, and disconnects from nodes that are neither primaries nor seeds.
    fn adopt(self: &Arc<Self>, topology: Topology) {
        let primaries = topology.primaries();
        let mut state = self.state.lock();
        state.topology = Some(topology);
        let serves_nothing =
            |node: &Member| !primaries.contains(node) && !self.seeds.contains(node);
        let left: Vec<_> =
            state.connections.extract_if(|(node, _), _| serves_nothing(node)).collect();
        drop(state);
        if !left.is_empty() {
            // Wake the waiters and resubscribe. Messages from the removed nodes may be lost, and
            // nothing else reports that their connections closed.
            self.inbox.reconnected();
            self.resubscribe();
        }
    }

    pub(in super::super) fn refresh_soon(self: &Arc<Self>) {
        let Some(guard) = BackgroundTaskGuard::take(&self.refreshing) else { return };
        let cluster = Arc::clone(self);
        tokio::spawn(async move {
            if let Err(failure) = cluster.refresh().await {
                tracing::debug!(
                    ?failure,
                    store = %cluster.config,
                    "the slot map is unknown"
                );
            }
            // Keep the guard briefly, so that one refresh serves all the requests that fail
            // together, as when a node is down.
            tokio::time::sleep(RESUBSCRIBE_BACKOFF.0).await;
            drop(guard);
        });
    }
}

#[cfg(test)]
mod tests {
    use tokio::runtime::Builder;

    use super::super::super::config::{Config, Location};
    use super::*;

    /// A caller must not get an error about another caller's runtime.
    #[test]
    fn a_question_is_asked_again_when_its_runtime_has_ended() {
        let config = Config::parse("redis+cluster://127.0.0.1:1").unwrap();
        let Location::Cluster(seeds) = config.place.clone() else { panic!("not a cluster") };
        let cluster = Cluster::new(config, seeds, Arc::default());
        let runtime = || Builder::new_current_thread().enable_all().build().unwrap();
        let begun = runtime().block_on(async { cluster.refresh().now_or_never() });
        assert!(begun.is_none(), "nobody waits for the answer");
        let failure = runtime().block_on(cluster.refresh()).unwrap_err();
        assert!(failure.detail.starts_with("no cluster node"), "{failure}");
    }

    /// A node that loses power does not close its connections. Sessions subscribed there would not
    /// hear of a revocation until their next renewal.
    #[tokio::test]
    async fn sessions_listen_elsewhere_when_a_node_is_dropped() {
        let config = Config::parse("redis+cluster://127.0.0.1:1").unwrap();
        let cluster = Cluster::new(config, Vec::new(), Arc::default());
        let node = Member { host: "127.0.0.1".to_owned(), port: 2 };
        drop(cluster.connection(&node, Purpose::Messages));
        cluster.adopt(Topology::default());
        assert!(
            BackgroundTaskGuard::take(&cluster.resubscribing).is_none(),
            "no task listens again"
        );
    }

    /// Otherwise the topology would never be refreshed in the background again.
    #[test]
    fn a_task_that_ended_with_its_runtime_has_no_turn() {
        let config = Config::parse("redis+cluster://127.0.0.1:1").unwrap();
        let cluster = Cluster::new(config, Vec::new(), Arc::default());
        let runtime = Builder::new_current_thread().enable_all().build().unwrap();
        runtime.block_on(async { cluster.refresh_soon() });
        assert!(BackgroundTaskGuard::take(&cluster.refreshing).is_none());
        drop(runtime);
        assert!(BackgroundTaskGuard::take(&cluster.refreshing).is_some());
    }
}
