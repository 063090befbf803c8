//! Decides whether a claim holds, and whether it may be in the line. The names of the nodes are
//! enough in most cases. Otherwise it reads their data.

use std::collections::HashSet;

use futures::future::join_all;
use leasehold_core::line;
use leasehold_core::{Claim, ClaimId, Enter};

use super::claims::ClaimSeat;
use super::label;
use super::line::Lineup;
use super::nodes::{LinkResult, line_path, read_node, units_in};
use super::session::Session;
use super::wire::{Code, Request};
use crate::wire::FailureExt as _;

impl Session {
    /// Whether the claim at `position` holds. The names decide, unless a name may state more units
    /// than its claim still has. Then this reads the data of the nodes in the way. A claim that
    /// waits watches these nodes at once.
    ///
    /// The data are read at different moments. This is safe, because no claim can appear ahead of
    /// another, and the units of a claim never grow.
    pub(super) async fn judge(
        &self,
        claim: &Claim,
        lineup: &mut Lineup,
        position: usize,
        enter: Enter,
    ) -> LinkResult<bool> {
        let parent = line_path(&self.config, &claim.key);
        let mut asked = HashSet::new();
        // An exclusive claim holds alone, however few units the others have.
        while !lineup.holds(position) && !claim.is_exclusive() {
            let obstacles = lineup.obstacles_at(position);
            let unknown: Vec<usize> = obstacles
                .filter(|at| lineup.contenders[*at].may_be_amended() && asked.insert(*at))
                .collect();
            if unknown.is_empty() {
                break;
            }
            let asking = unknown.iter().map(|at| {
                let path = format!("{parent}/{}", lineup.contenders[*at].name);
                self.units(claim.id, path, enter)
            });
            let mut units = Vec::new();
            for (at, answer) in unknown.iter().zip(join_all(asking).await) {
                units.push((*at, answer?));
            }
            lineup.amend(units);
        }
        Ok(lineup.holds(position))
    }

    /// The greatest number of units that a node can claim; none if it is gone. A claim that waits
    /// watches the node.
    async fn units(&self, claim: ClaimId, path: String, enter: Enter) -> LinkResult<u32> {
        if let Some(known) = self.claims.units(&path, claim) {
            return Ok(known);
        }
        let units = if enter != Enter::Try && self.claims.watch(&path, claim) {
            self.watch(claim, path).await?
        } else {
            units_in(self.link.ask(Request::data(path)).await)?
        };
        Ok(units.unwrap_or_default())
    }

    /// Watches a node for a claim. Returns the greatest number of units that the node can claim;
    /// `None` if it does not exist.
    pub(super) async fn watch(&self, claim: ClaimId, path: String) -> LinkResult<Option<u32>> {
        let asked = self.link.ask(Request::watched_data(path.clone()));
        let units = units_in(asked.await);
        match units {
            Ok(Some(units)) => self.claims.watched(&path, claim, units),
            _ => self.claims.unwatched(&path, claim),
        }
        units
    }

    /// The limit of the line, if a new claim at `position` disagrees with it. This is the limit of
    /// the first claim of leasehold. A claim that disagrees with it is about to withdraw. The nodes
    /// of other libraries have no limit.
    pub(super) async fn disagreement(
        &self,
        claim: &Claim,
        lineup: &Lineup,
        position: usize,
    ) -> LinkResult<Option<u32>> {
        let ahead = &lineup.contenders[..position];
        let holds =
            matches!(self.claims.seat(claim.id), Some(ClaimSeat::Known { holds: true, .. }));
        let named = line::disagreement(ahead.iter().map(|one| one.share), claim.limit());
        if holds || named.is_none() {
            return Ok(None);
        }
        for one in ahead.iter().filter(|one| one.claim.is_some()) {
            // A mutex of leasehold has the same name as one of Curator or kazoo. The data
            // distinguish them.
            let ours = one.share.limit > 1 || {
                let path = format!("{}/{}", line_path(&self.config, &claim.key), one.name);
                match read_node(&self.link, path).await {
                    Ok(node) => node.is_some_and(|(data, _)| label::is_ours(&data)),
                    Err(failure) if failure.is(Code::NO_AUTH) => false,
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
