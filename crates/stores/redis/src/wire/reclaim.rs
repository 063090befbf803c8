//! Restores this client's holds on a server that lost them. This happens during the server's
//! quarantine, in which it grants no new locks (`life.rs`).

use std::time::Duration;

use futures::future::try_join_all;
use leasehold_core::{Claim, Fence};

use super::super::keys;
use super::super::session::SessionTerms;
use super::failure::{Failure, FailureExt as _, within};
use super::life::Life;
use super::link::Wire;
use super::scripts;

/// All clients restore their holds at once after a crash, and the server must still respond within
/// the timeout.
const MAX_CONCURRENT_RESTORES: usize = 256;

/// The data needed to restore a hold.
#[derive(Debug)]
pub struct ForgottenHold {
    pub(in super::super) terms: SessionTerms,
    pub(in super::super) claim: Claim,
    pub(in super::super) fence: Fence,
}

/// Restores the holds in chunks, each of which may take `limit`. A client with more holds than it
/// can restore in a brief quarantine extends it.
///
/// Earlier responses for the holds may still be in flight, but holders only act until their
/// deadlines.
pub(super) async fn restore_holds(
    wire: &Wire,
    life: &Life,
    holds: Vec<ForgottenHold>,
    limit: Duration,
) -> Result<(), Failure> {
    // The first request also loads the script.
    let (mut rest, mut size) = (&holds[..], 1);
    while let Some(quarantine) = life.quarantine().filter(|_| !rest.is_empty()) {
        let (some, later) = rest.split_at(size.min(rest.len()));
        if !later.is_empty() && quarantine.left() < life.length * 2 / 3 {
            within(limit, wire.extend_quarantine(life)).await?;
        }
        let restoring = try_join_all(some.iter().map(|hold| reclaim(wire, life, hold)));
        within(limit, restoring).await?;
        (rest, size) = (later, MAX_CONCURRENT_RESTORES);
    }
    Ok(())
}

async fn reclaim(wire: &Wire, life: &Life, hold: &ForgottenHold) -> Result<(), Failure> {
    let ForgottenHold { terms, claim, fence } = hold;
    let channel = if wire.is_cluster_node() {
        keys::in_slot_of(&claim.key, terms.channel())
    } else {
        terms.channel().to_owned()
    };
    let arguments = [
        claim.id.to_hex(),
        terms.millis(),
        fence.get().to_string(),
        life.seen().quarantine.server_end_ms.to_string(),
        keys::tail(&channel, terms.owner(), &claim.note),
        claim.units().to_string(),
        claim.limit().to_string(),
    ];
    let names = keys::names_with_tombstone(&claim.key, claim.id);
    match wire.run_in(Some(life), &scripts::RECLAIM, &names, &arguments, || Ok(())).await {
        Err(failure) if failure.is_unavailable() && failure.redirect().is_none() => Err(failure),
        // If the hold could not be restored, its next renewal reports the loss.
        _ => Ok(()),
    }
}
