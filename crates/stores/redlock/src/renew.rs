//! Renews a batch of holds on all servers. A hold is kept if a majority still has its vote (the
//! server's grant of the key), and the vote is then restored on servers that lost it.

use std::sync::Arc;
use std::time::Duration;

use leasehold_core::quorum::{Beat, Verdict};
use leasehold_core::{Claim, ClaimId, Moment};
use leasehold_redis::session::SessionTerms;
use leasehold_store::clock;
use leasehold_store::error::{Error, ErrorKind, PartlyRenewed, Result};
use leasehold_store::random;

use super::inbox::{Inbox, QuorumHold};
use super::quorum::{Quorum, Responses, release_on};
use super::wire::{ClaimVote, Server, Tenure};

/// The delay between rounds that leave claims undecided.
const RETRY_BACKOFF: (Duration, Duration) = (Duration::from_millis(5), Duration::from_millis(100));

#[derive(Debug)]
struct RenewingHold {
    claim: Claim,
    hold: QuorumHold,
}

impl RenewingHold {
    fn verdict(&self) -> Verdict {
        self.hold.renewal.step()
    }
}

/// Renews the claims in `roll`, and returns those that were lost or still undecided at the timeout.
/// If claims are undecided and none was renewed, the whole call fails with an unknown outcome.
pub(super) async fn renew(
    quorum: &Arc<Quorum>,
    terms: &SessionTerms,
    roll: &[Claim],
    operation: &'static str,
) -> Result<PartlyRenewed> {
    // The session waits a sixth of the TTL for this call. The requests get an eighth, so that the
    // result arrives in time.
    let timeout = quorum.server_timeout(terms.ttl(), 8);
    let _hurry = quorum.inbox.sessions.pace.hurry();
    let sent = clock::now();
    let until = sent + timeout;
    let (mut undecided, mut lost) = find(quorum, terms, roll, operation, timeout).await?;
    let mut backoff = random::backoff(RETRY_BACKOFF);
    let mut is_any_kept = false;
    while !undecided.is_empty() {
        let responses = round(quorum, terms, &mut undecided, until).await;
        let mut kept = Vec::new();
        for (index, renewing) in std::mem::take(&mut undecided).into_iter().enumerate() {
            match renewing.verdict() {
                Verdict::Kept => {
                    quorum.inbox.record_renewal(renewing.claim.id, &renewing.hold.renewal, sent);
                    kept.push((index, renewing));
                }
                // A minority may still have the vote. It stays until the holder learns of the loss
                // and releases it.
                Verdict::Lost => {
                    quorum.inbox.mark_lost(renewing.claim.id);
                    lost.push(renewing.claim.id);
                }
                Verdict::Wait | Verdict::Unknown => undecided.push(renewing),
            }
        }
        is_any_kept |= !kept.is_empty();
        let pause = backoff.next_wait();
        let is_over = !undecided.is_empty() && clock::now() + pause >= until;
        if is_over && !is_any_kept {
            return Err(responses.no_majority_error(operation, quorum));
        }
        tokio::spawn(process_late_responses(Arc::clone(quorum), terms.clone(), kept, responses));
        if is_over {
            break;
        }
        if !undecided.is_empty() {
            tokio::time::sleep(pause).await;
        }
    }
    Ok(PartlyRenewed { lost, undecided: undecided.iter().map(|it| it.claim.id).collect() })
}

/// Returns the state of each held claim, and the claims that are certainly not held. Queries the
/// servers for claims that another process acquired.
async fn find(
    quorum: &Quorum,
    terms: &SessionTerms,
    roll: &[Claim],
    operation: &'static str,
    timeout: Duration,
) -> Result<(Vec<RenewingHold>, Vec<ClaimId>)> {
    let (mut found, mut unknown, mut lost) = (Vec::new(), Vec::new(), Vec::new());
    for claim in roll {
        match quorum.inbox.hold(claim.id) {
            Some(hold) => found.push(RenewingHold { claim: claim.clone(), hold }),
            None => unknown.push(claim),
        }
    }
    if unknown.is_empty() {
        return Ok((found, lost));
    }
    let keys = unknown.iter().map(|claim| claim.key.clone()).collect();
    let views = quorum.inspect_keys(operation, keys, timeout).await?;
    for (claim, view) in unknown.into_iter().zip(views) {
        let fence = view.holder().and_then(|holder| holder.fence);
        match (view.has(claim.id), fence) {
            (Some(false), _) => lost.push(claim.id),
            (Some(true), Some(fence)) => {
                let hold = QuorumHold::new(quorum.servers.len(), fence, quorum.next_attempt());
                quorum.inbox.expect(&terms.id(), claim);
                quorum.inbox.record_grant(claim.id, hold.clone());
                found.push(RenewingHold { claim: claim.clone(), hold });
            }
            _ => {
                let detail = "too few of the servers that granted it are available to tell \
                              whether it is still held";
                let error = Error::new(ErrorKind::Unavailable, operation, detail);
                return Err(error.at(&quorum.config).about(&claim.key).outcome_unknown());
            }
        }
    }
    Ok((found, lost))
}

/// Sends one renewal to every server, and waits until no further response can decide any claim.
async fn round(
    quorum: &Quorum,
    terms: &SessionTerms,
    roll: &mut [RenewingHold],
    until: Moment,
) -> Responses<Vec<Beat>> {
    for renewing in &mut *roll {
        renewing.hold.renewal.again();
    }
    let batch = roll.iter().map(|renewing| {
        (renewing.claim.clone(), renewing.hold.renewal.fence(), renewing.hold.attempt)
    });
    let batch: Arc<Vec<_>> = Arc::new(batch.collect());
    let terms = Arc::new(terms.clone());
    let mut responses = quorum.broadcast(until.since(clock::now()), |server| {
        let (terms, batch) = (Arc::clone(&terms), Arc::clone(&batch));
        async move { server.extend(&terms, &batch).await }
    });
    while roll.iter().any(|renewing| renewing.verdict() == Verdict::Wait) {
        match responses.next().await {
            Some((server, Ok(beats))) => {
                for (renewing, beat) in roll.iter_mut().zip(beats) {
                    renewing.hold.renewal.told(server, beat);
                }
            }
            Some((server, Err(_))) => {
                for renewing in &mut *roll {
                    renewing.hold.renewal.gave_up(server);
                }
            }
            None => {
                for renewing in &mut *roll {
                    (0..quorum.servers.len()).for_each(|it| renewing.hold.renewal.gave_up(it));
                }
            }
        }
    }
    responses
}

/// Handles the responses that arrive after a round was decided, and restores the claims' votes on
/// servers that lost them. `kept` has each renewed claim with its index in the batch.
async fn process_late_responses(
    quorum: Arc<Quorum>,
    terms: SessionTerms,
    kept: Vec<(usize, RenewingHold)>,
    mut responses: Responses<Vec<Beat>>,
) {
    let restore = |renewing: &RenewingHold, server: usize| {
        let (inbox, at) = (Arc::clone(&quorum.inbox), Arc::clone(&quorum.servers[server]));
        let RenewingHold { claim, hold } = renewing;
        let number = hold.renewal.proposal(clock::wall_micros());
        let tombstone = quorum.tombstones.name(&claim.key);
        let tenure = Tenure::new(&terms, claim, hold.attempt, number, None, tombstone);
        let claim = claim.id;
        tokio::spawn(async move {
            if let Some(counter) = restore_vote(&inbox, &at, claim, &tenure).await {
                inbox.record_counter(claim, server, counter);
            }
        });
    };
    for (_, renewing) in &kept {
        renewing.hold.renewal.without().for_each(|server| restore(renewing, server));
    }
    while let Some((server, response)) = responses.next().await {
        let beats = response.unwrap_or_default();
        for (index, renewing) in &kept {
            match beats.get(*index) {
                Some(Beat::Extended(counter)) => {
                    quorum.inbox.record_counter(renewing.claim.id, server, *counter);
                }
                Some(Beat::Gone) => restore(renewing, server),
                None => {}
            }
        }
    }
}

/// Restores a hold's vote on one server, and returns that server's fencing token counter.
async fn restore_vote(
    inbox: &Inbox,
    server: &Arc<Server>,
    claim: ClaimId,
    tenure: &Tenure,
) -> Option<u64> {
    let counter = match server.restore(tenure).await {
        Ok(ClaimVote::Granted(counter)) => Some(counter),
        Err(failure) if !failure.had_no_effect() => None,
        Ok(ClaimVote::Denied(..)) | Err(_) => return None,
    };
    let request = match (inbox.hold(claim), counter) {
        (Some(_), Some(_)) => return counter,
        (Some(_), None) => tenure.tombstone_request(),
        // The hold was released in the meantime, so release the new vote too.
        (None, _) => tenure.release_request(counter.is_none()),
    };
    let _ = release_on(server, Arc::new(request)).await;
    None
}

#[cfg(test)]
mod tests {
    use leasehold_core::quorum::proposal;
    use leasehold_core::{Fence, Key, Note, Terms};
    use leasehold_testbed::{Proxy, Redis};

    use super::super::config::Config;
    use super::*;

    fn terms() -> SessionTerms {
        let terms = Terms { ttl: Duration::from_mins(10), owner: Note::default(), detached: false };
        SessionTerms::new("0123456789abcdef0123456789abcdef".into(), &terms)
    }

    fn claim(id: u8) -> Claim {
        Claim::exclusive(ClaimId::from_random([id; 16]), Key::new("k").unwrap(), Note::default())
    }

    fn first_try(quorum: &Quorum, claim: &Claim) -> Tenure {
        let tombstone = quorum.tombstones.name(&claim.key);
        Tenure::new(&terms(), claim, 1, proposal(clock::wall_micros()), None, tombstone)
    }

    /// The first attempt got this server's vote but failed. The second won without this server, and
    /// a renewal has counted its vote since.
    #[tokio::test]
    async fn a_failed_try_gives_back_no_token_that_was_renewed() {
        let servers = Redis::options().append_only().start_quorum(3);
        let quorum = Quorum::new(Config::parse(&format!("{}?timeout=1m", servers.url())).unwrap());
        let (server, held) = (&quorum.servers[0], claim(1));
        let failed = first_try(&quorum, &held);
        let Ok(ClaimVote::Granted(counter)) = server.restore(&failed).await else { panic!() };
        let roll = [(held.clone(), Fence::new(counter + 1), 2)];
        assert_eq!(server.extend(&terms(), &roll).await.unwrap(), [Beat::Extended(counter + 1)]);
        server.release(&failed.release_request(true)).await.unwrap();
        assert_eq!(servers[0].cli(&["GET", "k"]), held.id.to_hex());
    }

    /// A lost vote is restored after the hold was released, and the response is dropped. The server
    /// must not keep the vote until the TTL expires.
    #[tokio::test]
    async fn a_token_that_comes_after_the_release_is_given_back() {
        let servers = Redis::options().append_only().start_quorum(3);
        let proxy = Proxy::before(servers[0].port());
        let url =
            servers.url_on(|index, redis| if index == 0 { proxy.port() } else { redis.port() });
        let quorum = Quorum::new(Config::parse(&url).unwrap());
        let (warm, late) = (claim(1), claim(2));
        let gets_again = async |claim: &Claim| {
            restore_vote(&quorum.inbox, &quorum.servers[0], claim.id, &first_try(&quorum, claim))
                .await
        };
        // Load the script, so that the next call takes a single request.
        assert_eq!(gets_again(&warm).await, None);
        proxy.drop_reply_to(late.id.to_hex().as_bytes());
        assert_eq!(gets_again(&late).await, None);
        proxy.dropped(1).await;
        assert_eq!(servers[0].cli(&["GET", "k"]), "");
    }
}
