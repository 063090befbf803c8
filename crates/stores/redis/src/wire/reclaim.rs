//! Restores this client's holds on a server that lost them. This happens during the server's
//! quarantine, in which it grants no new locks (`quarantine.rs`).

use std::iter;
use std::time::Duration;

use futures::future::try_join_all;
use leasehold_core::{Claim, Fence};

use super::super::keys;
use super::super::session::SessionTerms;
use super::failure::{Failure, within};
use super::link::Wire;
use super::quarantine::Quarantine;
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

/// Restores the holds in chunks, each of which may take `limit`.
///
/// Earlier responses for the holds may still be in flight, but holders only act until their
/// deadlines, which precede the end of the quarantine.
pub(super) async fn restore_holds(
    wire: &Wire,
    quarantine: Quarantine,
    holds: Vec<ForgottenHold>,
    limit: Duration,
) -> Result<(), Failure> {
    // The first request also loads the script.
    let (first, others) = holds.split_at(holds.len().min(1));
    for some in iter::once(first).chain(others.chunks(MAX_CONCURRENT_RESTORES)) {
        let back = try_join_all(some.iter().map(|hold| reclaim(wire, quarantine, hold)));
        within(limit, back).await?;
    }
    Ok(())
}

async fn reclaim(wire: &Wire, quarantine: Quarantine, hold: &ForgottenHold) -> Result<(), Failure> {
    let ForgottenHold { terms, claim, fence } = hold;
    let arguments = [
        claim.id.to_hex(),
        terms.millis(),
        fence.get().to_string(),
        quarantine.server_end_ms.to_string(),
        keys::tail(terms.channel(), terms.owner(), &claim.note),
        claim.units().to_string(),
        claim.limit().to_string(),
    ];
    // If another claim now holds the lock, the next renewal reports the loss.
    wire.run(&scripts::RECLAIM, &keys::names(&claim.key), &arguments).await.map(drop)
}

#[cfg(test)]
mod tests {
    use leasehold_core::{ClaimId, Key, Note, Terms};

    use super::*;
    use crate::config::Config;

    /// The request may arrive late, after another client has held the lock.
    #[tokio::test]
    async fn a_hold_comes_back_only_during_the_quarantine() {
        let server = leasehold_testbed::Redis::start();
        let config = Config::parse(&server.url()).unwrap();
        let wire = Wire::connect(&config, &[], |_| {}, || {}).await.unwrap();
        let ttl = Duration::from_mins(10);
        let terms = Terms { ttl, owner: Note::default(), detached: false };
        let terms = SessionTerms::new("0123456789abcdef0123456789abcdef".into(), &terms);
        let (id, key) = (ClaimId::from_random([1; 16]), Key::new("k").unwrap());
        let claim = Claim::exclusive(id, key, Note::default());
        // In 1970, and in 2255.
        for (server_end_ms, exists) in [(1, "0"), (9_000_000_000_000, "1")] {
            let (terms, claim) = (terms.clone(), claim.clone());
            let hold = ForgottenHold { terms, claim, fence: Fence::new(7) };
            let quarantine = Quarantine::new(Duration::ZERO, server_end_ms);
            restore_holds(&wire, quarantine, vec![hold], ttl).await.unwrap();
            assert_eq!(server.cli(&["EXISTS", "k"]), exists);
        }
    }
}
