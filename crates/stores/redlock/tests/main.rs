//! The Redlock store against real `redis-server`s.

mod access;
mod attempts;
mod cost;
mod examine;
mod formats;
mod half_open;
mod interoperation;
mod late;
mod memory;
mod outage;
mod quarantine;
mod relatives;
mod renewals;
mod reserves;
mod restarts;
mod wakes;

use std::time::Duration;

use leasehold::Error;
use leasehold::stores::redlock::{Vote, Votes};
use leasehold_core::{Ahead, Claim, ClaimId, Enter, Fence, Place, Waiting};
use leasehold_scenes::node::{Node, TTL, claim, fence, key, soon, store, terms};
use leasehold_testbed::{Redis, RedisQuorum};

leasehold_contract::suite!(redlock, leasehold_scenes::redis::start_quorum);
leasehold_contract::worker!(leasehold::stores::connect);

/// Servers that lose no data.
fn quorum(servers: usize) -> RedisQuorum {
    Redis::options().append_only().start_quorum(servers)
}

trait RedlockNode {
    /// The channel on which the servers send messages to its session.
    fn channel(&self) -> String;

    async fn holds(&self, claim: &Claim) -> Fence;

    /// Holds at all servers. The store itself waits for a majority only.
    async fn holds_at_all(&self, claim: &Claim, servers: &[Redis]) -> Fence;

    async fn refused(&self, claim: &Claim) -> Ahead;

    /// Waits until a waiting claim should ask again.
    async fn until_told(&self, claim: &Claim);

    async fn holder(&self, name: &str) -> Option<ClaimId>;
}

impl RedlockNode for Node {
    fn channel(&self) -> String {
        format!("leasehold:wake:{}", self.session.as_str().split('.').next().unwrap())
    }

    async fn holds(&self, claim: &Claim) -> Fence {
        fence(&self.attempt(claim).await)
    }

    async fn holds_at_all(&self, claim: &Claim, servers: &[Redis]) -> Fence {
        let fence = self.holds(claim).await;
        until("all have it", || places(servers, claim) == servers.len()).await;
        fence
    }

    async fn refused(&self, claim: &Claim) -> Ahead {
        match self.attempt(claim).await {
            Place::Refused(ahead) => ahead,
            other => panic!("not refused: {other:?}"),
        }
    }

    async fn until_told(&self, claim: &Claim) {
        let waiting = Waiting { ahead: Ahead::default(), recheck: Duration::from_secs(2) };
        assert_eq!(self.store.woken(&self.session, claim, waiting).await.unwrap(), None);
    }

    async fn holder(&self, name: &str) -> Option<ClaimId> {
        let line = soon(self.store.inspect(&key(name))).await.unwrap();
        line.holders.first().and_then(|holder| holder.claim)
    }
}

/// The value of a key at each server. Empty if the key does not exist there.
fn values(servers: &[Redis], key: &str) -> Vec<String> {
    servers.iter().map(|redis| redis.cli(&["GET", key])).collect()
}

/// At how many servers the claim has the token.
fn places(servers: &[Redis], claim: &Claim) -> usize {
    let token = claim.id.to_hex();
    values(servers, claim.key.as_str()).iter().filter(|value| **value == token).count()
}

/// Waits until a condition is true that no event announces.
async fn until(what: &str, mut is_so: impl FnMut() -> bool) {
    let waiting = async {
        while !is_so() {
            // sleep: no event tells it, so the test looks again.
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
    };
    tokio::time::timeout(Duration::from_mins(1), waiting)
        .await
        .unwrap_or_else(|_| panic!("{what}"));
}

/// The votes in an error, in the order of the servers.
fn votes(error: &Error) -> Vec<(String, Vote)> {
    let source = std::error::Error::source(error).expect("an error of the quorum has a source");
    let votes = source.downcast_ref::<Votes>().expect("the votes");
    votes.each().map(|(server, vote)| (server.to_owned(), vote.clone())).collect()
}
