//! Renews a batch of holds on all servers, and restores votes that individual servers lost.

use std::sync::Arc;
use std::time::Duration;

use leasehold_core::quorum::{Beat, Verdict};
use leasehold_core::{Claim, ClaimId, Moment};
use leasehold_redis::session::SessionTerms;
use leasehold_store::clock;
use leasehold_store::error::{Error, ErrorKind, Result};
use leasehold_store::random;

use super::inbox::{Inbox, QuorumHold};
use super::quorum::{Answers, Quorum, end_at};
use super::wire::{ClaimVote, Server, Tenure};

/// Applies between rounds that leave claims undecided.
const RETRY: (Duration, Duration) = (Duration::from_millis(5), Duration::from_millis(100));

#[derive(Debug)]
struct Going {
    claim: Claim,
    hold: QuorumHold,
}

impl Going {
    fn verdict(&self) -> Verdict {
        self.hold.renewal.step()
    }
}

/// Renews the claims in `roll` and returns the lost ones.
///
/// If some claims are still undecided at the timeout, they are also reported as lost, provided that
/// another claim was renewed. Otherwise the whole call fails with an unknown outcome.
pub(super) async fn renew(
    quorum: &Arc<Quorum>,
    terms: &SessionTerms,
    roll: &[Claim],
    doing: &'static str,
) -> Result<Vec<ClaimId>> {
    // The session waits a sixth of the TTL for this call. The requests get an eighth, so that the
    // result arrives in time.
    let patience = quorum.patience(terms.ttl(), 8);
    let _hurry = quorum.inbox.sessions.pace.hurry();
    let sent = clock::now();
    let until = sent + patience;
    let (mut undecided, mut lost) = find(quorum, terms, roll, doing, patience).await?;
    let mut backoff = random::backoff(RETRY);
    let mut is_any_kept = false;
    while !undecided.is_empty() {
        let answers = round(quorum, terms, &mut undecided, until).await;
        let mut kept = Vec::new();
        for (index, going) in std::mem::take(&mut undecided).into_iter().enumerate() {
            match going.verdict() {
                Verdict::Kept => {
                    quorum.inbox.goes_on(going.claim.id, &going.hold.renewal, sent);
                    kept.push((index, going));
                }
                // A minority may still have the vote. It stays until the holder learns of the loss
                // and releases it.
                Verdict::Lost => {
                    quorum.inbox.holds_no_more(going.claim.id);
                    lost.push(going.claim.id);
                }
                Verdict::Wait | Verdict::Unknown => undecided.push(going),
            }
        }
        is_any_kept |= !kept.is_empty();
        let pause = backoff.next_wait();
        let is_over = !undecided.is_empty() && clock::now() + pause >= until;
        if is_over && !is_any_kept {
            return Err(answers.too_few(doing, quorum));
        }
        tokio::spawn(afterwards(Arc::clone(quorum), terms.clone(), kept, answers));
        if is_over {
            // Other claims were renewed, so enough servers are responding, but the majority for
            // *these* claims is broken. An error would cost the other holds too, so report only
            // these as lost. Their votes also stay.
            for Going { claim, .. } in std::mem::take(&mut undecided) {
                quorum.inbox.holds_no_more(claim.id);
                lost.push(claim.id);
            }
        }
        if !undecided.is_empty() {
            tokio::time::sleep(pause).await;
        }
    }
    Ok(lost)
}

/// Returns the state of each held claim, and the claims that are certainly not held. Queries the
/// servers for claims that another process acquired.
async fn find(
    quorum: &Quorum,
    terms: &SessionTerms,
    roll: &[Claim],
    doing: &'static str,
    patience: Duration,
) -> Result<(Vec<Going>, Vec<ClaimId>)> {
    let (mut found, mut unknown, mut lost) = (Vec::new(), Vec::new(), Vec::new());
    for claim in roll {
        match quorum.inbox.hold(claim.id) {
            Some(hold) => found.push(Going { claim: claim.clone(), hold }),
            None => unknown.push(claim),
        }
    }
    if unknown.is_empty() {
        return Ok((found, lost));
    }
    let keys = unknown.iter().map(|claim| claim.key.clone()).collect();
    let views = quorum.look(doing, keys, patience).await?;
    for (claim, view) in unknown.into_iter().zip(views) {
        let fence = view.holder().and_then(|holder| holder.fence);
        match (view.has(claim.id), fence) {
            (Some(false), _) => lost.push(claim.id),
            (Some(true), Some(fence)) => {
                let hold = QuorumHold::new(quorum.servers.len(), fence, quorum.next_attempt());
                quorum.inbox.expect(&terms.id(), claim);
                quorum.inbox.holds(claim.id, hold.clone());
                found.push(Going { claim: claim.clone(), hold });
            }
            _ => {
                let detail = "too few of the servers that granted it are available to tell \
                              whether it is still held";
                let error = Error::new(ErrorKind::Unavailable, doing, detail);
                return Err(error.at(&quorum.config).about(&claim.key).outcome_unknown());
            }
        }
    }
    Ok((found, lost))
}

/// Sends one renewal to every server, and waits until each claim is decided or cannot be in this
/// round.
async fn round(
    quorum: &Quorum,
    terms: &SessionTerms,
    roll: &mut [Going],
    until: Moment,
) -> Answers<Vec<Beat>> {
    for going in &mut *roll {
        going.hold.renewal.again();
    }
    let asked = roll
        .iter()
        .map(|going| (going.claim.clone(), going.hold.renewal.fence(), going.hold.attempt));
    let asked: Arc<Vec<_>> = Arc::new(asked.collect());
    let terms = Arc::new(terms.clone());
    let mut answers = quorum.ask(until.since(clock::now()), |server| {
        let (terms, asked) = (Arc::clone(&terms), Arc::clone(&asked));
        async move { server.extend(&terms, &asked).await }
    });
    while roll.iter().any(|going| going.verdict() == Verdict::Wait) {
        match answers.next().await {
            Some((server, Ok(beats))) => {
                for (going, beat) in roll.iter_mut().zip(beats) {
                    going.hold.renewal.told(server, beat);
                }
            }
            Some((server, Err(_))) => {
                for going in &mut *roll {
                    going.hold.renewal.gave_up(server);
                }
            }
            None => {
                for going in &mut *roll {
                    (0..quorum.servers.len()).for_each(|it| going.hold.renewal.gave_up(it));
                }
            }
        }
    }
    answers
}

/// Also restores the claims' votes on servers that lost them. `kept` includes each claim's index in
/// the batch.
async fn afterwards(
    quorum: Arc<Quorum>,
    terms: SessionTerms,
    kept: Vec<(usize, Going)>,
    mut answers: Answers<Vec<Beat>>,
) {
    let give = |going: &Going, server: usize| {
        let (inbox, at) = (Arc::clone(&quorum.inbox), Arc::clone(&quorum.servers[server]));
        let Going { claim, hold } = going;
        let number = hold.renewal.proposal(clock::wall_micros());
        let tombstone = quorum.tombstones.name(&claim.key);
        let tenure = Tenure::new(&terms, claim, hold.attempt, number, None, tombstone);
        let claim = claim.id;
        tokio::spawn(async move {
            if let Some(counter) = top_up(&inbox, &at, claim, &tenure).await {
                inbox.given(claim, server, counter);
            }
        });
    };
    for (_, going) in &kept {
        going.hold.renewal.without().for_each(|server| give(going, server));
    }
    while let Some((server, answer)) = answers.next().await {
        let beats = answer.unwrap_or_default();
        for (index, going) in &kept {
            match beats.get(*index) {
                Some(Beat::Extended(counter)) => {
                    quorum.inbox.given(going.claim.id, server, *counter);
                }
                Some(Beat::Gone) => give(going, server),
                None => {}
            }
        }
    }
}

/// Returns the server's counter.
async fn top_up(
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
    let ending = match (inbox.hold(claim), counter) {
        (Some(_), Some(_)) => return counter,
        (Some(_), None) => tenure.bury(),
        // The hold was released in the meantime, so release the new vote too.
        (None, _) => tenure.give_back(counter.is_none()),
    };
    let _ = end_at(server, Arc::new(ending)).await;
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
        let servers = Redis::options().start_quorum(3);
        let quorum = Quorum::new(Config::parse(&format!("{}?timeout=1m", servers.url())).unwrap());
        let (server, held) = (&quorum.servers[0], claim(1));
        let failed = first_try(&quorum, &held);
        let Ok(ClaimVote::Granted(counter)) = server.restore(&failed).await else { panic!() };
        let roll = [(held.clone(), Fence::new(counter + 1), 2)];
        assert_eq!(server.extend(&terms(), &roll).await.unwrap(), [Beat::Extended(counter + 1)]);
        server.release(&failed.give_back(true)).await.unwrap();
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
            top_up(&quorum.inbox, &quorum.servers[0], claim.id, &first_try(&quorum, claim)).await
        };
        // Load the script, so that the next call takes a single request.
        assert_eq!(gets_again(&warm).await, None);
        proxy.drop_reply_to(late.id.to_hex().as_bytes());
        assert_eq!(gets_again(&late).await, None);
        proxy.dropped(1).await;
        assert_eq!(servers[0].cli(&["GET", "k"]), "");
    }
}
