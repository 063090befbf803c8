//! Decides whether a claim (a request for a lock) is granted, and whether its limit matches the
//! queue's.
//!
//! A node's name gives its units and limit, so a listing is usually enough. A holder can later
//! reduce its units, which only the node's data shows.

use std::collections::HashSet;

use futures::future::join_all;
use leasehold_core::line;
use leasehold_core::{Claim, ClaimId, Enter};

use super::claims::NodeState;
use super::label;
use super::nodes::{LinkResult, parse_units, queue_path, read_node};
use super::queue::Queue;
use super::session::Session;
use super::wire::{Code, Request};
use crate::wire::FailureExt as _;

impl Session {
    /// Whether the claim at `position` is granted. If a blocking node's name may overstate its
    /// units, this reads the node's data, and a waiter watches it at the same time.
    ///
    /// The nodes are read at different times. That is safe, because no claim can get ahead of
    /// another and a claim's units never increase.
    pub(super) async fn is_granted(
        &self,
        claim: &Claim,
        queue: &mut Queue,
        position: usize,
        enter: Enter,
    ) -> LinkResult<bool> {
        let parent = queue_path(&self.config, &claim.key);
        let mut asked = HashSet::new();
        // An exclusive claim must be alone, however few units the others have.
        while !queue.holds(position) && !claim.is_exclusive() {
            let blockers = queue.blocker_range(position);
            let unknown: Vec<usize> = blockers
                .filter(|at| queue.contenders[*at].may_be_amended() && asked.insert(*at))
                .collect();
            if unknown.is_empty() {
                break;
            }
            let asking = unknown.iter().map(|at| {
                let path = format!("{parent}/{}", queue.contenders[*at].name);
                self.units(claim.id, path, enter)
            });
            let mut units = Vec::new();
            for (at, response) in unknown.iter().zip(join_all(asking).await) {
                units.push((*at, response?));
            }
            queue.amend(units);
        }
        Ok(queue.holds(position))
    }

    /// An upper bound on a node's units, or 0 if it is gone. A waiter also watches the node.
    async fn units(&self, claim: ClaimId, path: String, enter: Enter) -> LinkResult<u32> {
        if let Some(known) = self.claims.units(&path, claim) {
            return Ok(known);
        }
        let units = if enter != Enter::Try && self.claims.watch(&path, claim) {
            self.watch(claim, path).await?
        } else {
            parse_units(self.link.request(Request::data(path)).await)?
        };
        Ok(units.unwrap_or_default())
    }

    /// Watches a node for a claim. Returns an upper bound on its units, or `None` if it is gone.
    pub(super) async fn watch(&self, claim: ClaimId, path: String) -> LinkResult<Option<u32>> {
        let asked = self.link.request(Request::watched_data(path.clone()));
        let units = parse_units(asked.await);
        match units {
            Ok(Some(units)) => self.claims.watched(&path, claim, units),
            _ => self.claims.unwatched(&path, claim),
        }
        units
    }

    /// Returns the queue's limit if it conflicts with the claim's.
    ///
    /// The first leasehold claim sets the queue's limit. Other libraries' nodes have none, and
    /// later claims with a different limit are about to withdraw.
    pub(super) async fn disagreement(
        &self,
        claim: &Claim,
        queue: &Queue,
        position: usize,
    ) -> LinkResult<Option<u32>> {
        let ahead = &queue.contenders[..position];
        let holds =
            matches!(self.claims.node_state(claim.id), Some(NodeState::Known { holds: true, .. }));
        let named = line::disagreement(ahead.iter().map(|one| one.share), claim.limit());
        if holds || named.is_none() {
            return Ok(None);
        }
        for one in ahead.iter().filter(|one| one.claim.is_some()) {
            // A leasehold mutex is named like a Curator or kazoo one, so check the data.
            let ours = one.share.limit > 1 || {
                let path = format!("{}/{}", queue_path(&self.config, &claim.key), one.name);
                match read_node(&self.link, path).await {
                    Ok(node) => node.is_some_and(|(data, _)| label::is_ours(&data)),
                    Err(failure) if failure.has_code(Code::NO_AUTH) => false,
                    Err(failure) => return Err(failure),
                }
            };
            if ours {
                return Ok(line::disagreement([one.share], claim.limit()));
            }
        }
        Ok(None)
    }
}
