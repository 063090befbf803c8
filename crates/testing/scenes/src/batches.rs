//! Requests that a busy handle sends in a batch.

use std::time::Duration;

use futures::future::join_all;
use leasehold::Result;
use leasehold_core::{Claim, Enter, Fence, Left, Place};

use crate::node::{Node, claim};

/// With a longer TTL, PostgreSQL flushes each hold to disk and uses a different kind of batch.
pub const BATCHED: Duration = Duration::from_mins(1);

/// Enough requests to make a handle busy and also fill a batch.
pub const OTHERS: usize = 8;

pub fn others() -> Vec<Claim> {
    (0..OTHERS).map(|number| claim(&format!("other/{number}"))).collect()
}

impl Node {
    /// Opens a session that has used `keys` and the filler keys, so that the store remembers their
    /// fencing tokens. Also returns the last token.
    pub async fn after_using(url: &str, keys: &[&str]) -> (Self, Fence) {
        let (node, mut last) = (Self::with_ttl(url, BATCHED).await, Fence::new(0));
        for used in keys.iter().map(|key| claim(key)).chain(others()) {
            last = node.acquire(&used).await;
            node.leave(&used).await;
        }
        (node, last)
    }

    /// Enters the claims in one batch, and releases the filler claims afterwards.
    pub async fn enter_among_many<const N: usize>(
        &self,
        claims: [&Claim; N],
        enter: Enter,
    ) -> [Result<Place>; N] {
        let others = others();
        let all = others.iter().map(|other| (other, Enter::Try));
        let all = all.chain(claims.map(|claim| (claim, enter)));
        let mut places = join_all(all.map(|(claim, enter)| self.try_enter(claim, enter))).await;
        for other in &others {
            self.leave(other).await;
        }
        places.split_off(OTHERS).try_into().unwrap()
    }

    /// Releases the claims in one batch.
    pub async fn leave_among_many<const N: usize>(&self, claims: [&Claim; N]) -> [Left; N] {
        let others = others();
        let mut left = join_all(others.iter().chain(claims).map(|claim| self.leave(claim))).await;
        left.split_off(OTHERS).try_into().unwrap()
    }
}
