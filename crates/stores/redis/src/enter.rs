//! Lock acquisition: requests one key, optionally queueing for it, or several keys atomically.

use std::time::Duration;

use leasehold_core::backoff::Random;
use leasehold_core::table::NoEntry;
use leasehold_core::{Ahead, Claim, Enter, Place, SessionId, Together, Waiting};
use leasehold_store::clock;
use leasehold_store::error::{Error, Result};
use leasehold_store::random;

use super::inbox::channel_name;
use super::late::OpenRequest;
use super::servers::{RENEW_BATCH, Subscription};
use super::session::SessionTerms;
use super::texts::Texts;
use super::wire::answers::{self, BatchEntry, Entered, EnteredAll};
use super::wire::{Failure, FailureExt as _, scripts};
use super::{Redis, keys};

const ENTER: &str = "request the lock on";

/// How often the first waiter polls a key held by another library, whose release is not announced.
const POLL: Duration = Duration::from_millis(50);

/// How often a waiter checks its position anyway, in case a notification was lost.
pub const RECHECK: Duration = Duration::from_secs(2);

/// Keeps 100,000 waiters from overloading the server. Turns are rarely shorter than this, so a
/// waiter that misses its notification still checks within [`RECHECK`] of its turn.
const TURN: Duration = Duration::from_millis(1);
const SELDOM: Duration = Duration::from_secs(10);

/// After a lease expires, each waiter checks this much later than the one ahead of it.
pub const STAGGER: Duration = Duration::from_millis(20);

/// A running script blocks all other clients.
const TOGETHER: usize = RENEW_BATCH;

impl Redis {
    pub(super) async fn enter_line(
        &self,
        session: &SessionId,
        claim: &Claim,
        enter: Enter,
    ) -> Result<Place> {
        let terms = self.entering(session, claim)?;
        self.expect(session, claim);
        let failed = |failure: Failure| failure.during(ENTER, self, Some(&claim.key));
        loop {
            let sent = clock::now();
            self.bury_requests(claim.id).await.map_err(failed)?;
            // A `Stay` request cannot take the key, so it is harmless if it arrives late.
            let joining = if enter == Enter::Stay { &[] } else { std::slice::from_ref(claim) };
            let request = self.tombstones.begin(&claim.key, joining);
            let entered = self.ask_to_enter(session, &terms, claim, enter, &request).await;
            let entered = request.end(entered).map_err(failed)?;
            self.inbox.renewed(claim.id, sent);
            if enter != Enter::Try && matches!(entered, Entered::Held(_) | Entered::Behind(_)) {
                // Another process may have opened the session. Register it only if the claim still
                // exists, because nothing would close it here otherwise.
                self.inbox.hear(session, &terms);
            }
            match entered {
                Entered::Again => {}
                Entered::Disagrees(limit) => {
                    self.forget(claim.id);
                    return Err(Error::disagrees(claim, limit).at(self));
                }
                Entered::Gone => {
                    self.forget(claim.id);
                    return Err(Error::no_entry(claim, NoEntry::NoClaim).at(self));
                }
                Entered::Recorded(record) => {
                    self.forget(claim.id);
                    return Ok(Place::Refused(Ahead::recorded(record)));
                }
                Entered::Closed => return Err(Error::no_entry(claim, NoEntry::NoSession).at(self)),
                Entered::Held(fence) => {
                    self.inbox.holds(claim.id, fence);
                    return Ok(Place::Held(fence));
                }
                Entered::Behind(behind) if enter != Enter::Try => {
                    let subscription = Box::pin(self.hear(&terms, claim)).await;
                    let subscription =
                        subscription.map_err(|failure| failed(failure.outcome_unknown()))?;
                    if subscription != Subscription::New {
                        let is_deaf = subscription == Subscription::Deaf;
                        let (rank, limit) = (behind.rank, claim.limit());
                        let is_told = !behind.foreign && !is_deaf;
                        let mut recheck = recheck(behind.lapse, rank, limit, is_told);
                        if is_deaf {
                            // Without notifications, each turn starts with a poll and takes longer
                            // than the stagger.
                            recheck = recheck.min(POLL + STAGGER * (rank / limit));
                        }
                        return Ok(Place::Waiting(Waiting { ahead: behind.ahead(), recheck }));
                    }
                }
                Entered::Behind(behind) => {
                    self.forget(claim.id);
                    return Ok(Place::Refused(behind.ahead()));
                }
            }
        }
    }

    pub(super) async fn enter_together(
        &self,
        session: &SessionId,
        claims: &[Claim],
    ) -> Result<Together> {
        let Some(first) = claims.first() else { return Ok(Together::Held(Vec::new())) };
        if claims.len() > TOGETHER || !self.servers.are_together(claims) {
            return Ok(Together::Apart);
        }
        let terms = self.entering(session, first)?;
        for claim in claims {
            keys::admit(&claim.key, ENTER, self)?;
        }
        for claim in claims {
            self.expect(session, claim);
        }
        let failed = |failure: Failure| failure.during("request several locks", self, None);
        let refused = loop {
            let sent = clock::now();
            for claim in claims {
                self.bury_requests(claim.id).await.map_err(failed)?;
            }
            let request = self.tombstones.begin(&first.key, claims);
            let answer = self.ask_to_enter_all(&terms, first, claims, &request.tombstone()).await;
            let answer = request.end(answer);
            if answer.as_ref().is_err_and(Failure::is_across_slots) {
                // The server is a cluster proxy.
                break Ok(Together::Apart);
            }
            match answer.map_err(failed)? {
                EnteredAll::Again => {}
                EnteredAll::Held(fences) => {
                    for (claim, fence) in claims.iter().zip(&fences) {
                        self.inbox.renewed(claim.id, sent);
                        self.inbox.holds(claim.id, *fence);
                    }
                    return Ok(Together::Held(fences));
                }
                EnteredAll::Behind(at, behind) => {
                    break Ok(Together::Refused { at, ahead: behind.ahead() });
                }
                EnteredAll::Disagrees(at, limit) => {
                    break Err(Error::disagrees(&claims[at], limit).at(self));
                }
            }
        };
        for claim in claims {
            self.forget(claim.id);
        }
        refused
    }

    fn expect(&self, session: &SessionId, claim: &Claim) {
        for ended in self.inbox.expect(session, claim) {
            self.forget(ended);
        }
    }

    /// Fails if the key is reserved or the session is closed.
    fn entering(&self, session: &SessionId, claim: &Claim) -> Result<SessionTerms> {
        keys::admit(&claim.key, ENTER, self)?;
        let terms = self.inbox.terms(session);
        terms.ok_or_else(|| Error::no_entry(claim, NoEntry::NoSession).at(self))
    }

    async fn ask_to_enter(
        &self,
        session: &SessionId,
        terms: &SessionTerms,
        claim: &Claim,
        enter: Enter,
        request: &OpenRequest<'_>,
    ) -> Result<Entered, Failure> {
        let under_way = self.batches.entering.begin();
        let heeds_record = claim.is_unless_recorded() && enter == Enter::Try;
        if under_way.is_among_many && enter != Enter::Stay {
            match self.batches.enter(terms, claim, request.number, heeds_record).await? {
                Some(BatchEntry::Held(fence)) => return Ok(Entered::Held(fence)),
                Some(BatchEntry::Recorded(record)) => return Ok(Entered::Recorded(record)),
                None => {}
            }
            // Closing the session has already released its claims, and would not release one that
            // is requested now.
            if self.inbox.terms(session).is_none() {
                return Ok(Entered::Closed);
            }
        }
        // Boxed to keep the futures of batched requests small.
        Box::pin(self.enter_alone(terms, claim, enter, heeds_record, request.number)).await
    }

    async fn enter_alone(
        &self,
        terms: &SessionTerms,
        claim: &Claim,
        enter: Enter,
        heeds_record: bool,
        request: u64,
    ) -> Result<Entered, Failure> {
        let mut texts = Texts::with_room_for(14);
        texts.add_names(&claim.key);
        texts.add(|text| keys::write_tombstone(text, &claim.key, request));
        if heeds_record {
            texts.add_each(std::iter::once(&claim.key), Some("record"));
        }
        let key_count = texts.count();
        texts.add(|text| claim.id.write_hex(text));
        texts.add_number(terms.ttl().as_millis());
        texts.add_number(terms.memory().as_millis());
        let told_by = self.servers.told_by(terms, &claim.key);
        texts.add(|text| keys::write_tail(text, &told_by, terms.owner(), &claim.note));
        // A mutex omits the arguments that match the script's defaults.
        let is_mutex = claim.limit() == 1;
        match enter {
            Enter::Wait if is_mutex => {}
            Enter::Wait => texts.add(|text| text.push_str("wait")),
            Enter::Try => texts.add(|text| text.push_str("try")),
            Enter::Stay => texts.add(|text| text.push_str("stay")),
        }
        if !is_mutex {
            texts.add_number(claim.units().into());
            texts.add_number(claim.limit().into());
        }
        let texts = texts.each();
        let (names, arguments) = texts.split_at(key_count);
        let answer = self.servers.request(claim.key.as_str(), async |visit| {
            let enter = (&*scripts::ENTER, names, arguments);
            let held = |entered: &Entered| matches!(entered, Entered::Held(_));
            let read = |answer| answers::entered(answer, visit.quarantine());
            visit.run_for_certain(enter, read, held).await
        });
        answer.await
    }

    async fn ask_to_enter_all(
        &self,
        terms: &SessionTerms,
        first: &Claim,
        claims: &[Claim],
        tombstone: &str,
    ) -> Result<EnteredAll, Failure> {
        let names = claims.iter().flat_map(|claim| keys::names(&claim.key));
        let names: Vec<_> = names.chain([tombstone.to_owned()]).collect();
        let mut arguments = vec![terms.millis(), terms.memory().as_millis().to_string()];
        for claim in claims {
            let told_by = self.servers.told_by(terms, &claim.key);
            let tail = keys::tail(&told_by, terms.owner(), &claim.note);
            let (units, limit) = (claim.units().to_string(), claim.limit().to_string());
            arguments.extend([claim.id.to_hex(), tail, units, limit]);
        }
        let answer = self.servers.request(first.key.as_str(), async |visit| {
            let enter = (&*scripts::ENTER_ALL, &names[..], &arguments[..]);
            let read = |answer| answers::entered_all(answer, claims.len(), visit.quarantine());
            let held = |entered: &EnteredAll| matches!(entered, EnteredAll::Held(_));
            visit.run_for_certain(enter, read, held).await
        });
        answer.await
    }

    async fn hear(&self, terms: &SessionTerms, claim: &Claim) -> Result<Subscription, Failure> {
        // Register the channel first, because an earlier claim may unsubscribe right after this one
        // finds the subscription. This claim is then woken and subscribes again.
        let channel = channel_name(&self.servers.told_by(terms, &claim.key));
        self.inbox.woken_by(claim.id, &channel);
        self.servers.hear(terms, &claim.key).await
    }
}

/// Returns how long a waiter waits for a notification before checking again.
///
/// Leases ahead of it may expire after `lapse`. `is_told` says whether their release is
/// announced. Up to `limit` claims are granted per turn.
pub fn recheck(lapse: Option<Duration>, rank: u32, limit: u32, is_told: bool) -> Duration {
    let most = if is_told || rank > 0 {
        (RECHECK + TURN * (rank / limit)).min(SELDOM)
    } else {
        let jitter = Random::new(random::seed()).fraction();
        POLL.mul_f64(0.75 + 0.5 * jitter)
    };
    // A key still exists in the millisecond in which it expires.
    let after = Duration::from_millis(1).saturating_add(STAGGER.saturating_mul(rank));
    lapse.map_or(most, |lapse| lapse.saturating_add(after).min(most))
}

#[cfg(test)]
mod tests {
    use futures::FutureExt as _;
    use leasehold_core::{ClaimId, Key, Note, Terms};
    use leasehold_store::error::ErrorKind;
    use leasehold_store::store::Store as _;

    use super::*;
    use crate::wire::Listener as _;

    /// Otherwise the claim misses its grant, and the lock sits idle until the next check two
    /// seconds later.
    #[tokio::test]
    async fn a_claim_is_told_when_the_channel_it_relies_on_ends() {
        let store = Redis::new("redis+cluster://127.0.0.1:1").unwrap();
        let ttl = Duration::from_secs(9);
        let terms = Terms { ttl, owner: Note::default(), detached: false };
        let session = SessionTerms::new("0123456789abcdef0123456789abcdef".into(), &terms);
        let (id, key) = (ClaimId::from_random([1; 16]), Key::new("k").unwrap());
        let claim = Claim::exclusive(id, key, Note::default());
        store.expect(&session.id(), &claim);
        let mut listening = Box::pin(store.hear(&session, &claim));
        assert!(futures::poll!(&mut listening).is_pending());
        let channel = channel_name(&store.servers.told_by(&session, &claim.key));
        store.inbox.unsubscribed(channel.as_bytes());
        assert_eq!(store.inbox.mailbox.told(claim.id).now_or_never(), Some(None));
    }

    /// The caller gets an error instead of a grant, so it never closes the session.
    #[tokio::test]
    async fn a_handle_does_not_hear_the_session_of_a_claim_that_ended() {
        let server = leasehold_testbed::Redis::start();
        let [opener, other] = [(); 2].map(|()| Redis::new(&server.url()).unwrap());
        let ttl = Duration::from_mins(10);
        let terms = Terms { ttl, owner: Note::default(), detached: true };
        let session = opener.open(&terms).await.unwrap();
        let (id, key) = (ClaimId::from_random([1; 16]), Key::new("k").unwrap());
        let claim = Claim::exclusive(id, key, Note::default());
        let ended = other.enter(&session, &claim, Enter::Stay).await.unwrap_err();
        assert_eq!(ended.kind(), ErrorKind::SessionEnded, "{ended}");
        assert!(other.inbox.channels().is_empty());
        let held = opener.enter(&session, &claim, Enter::Try).await.unwrap();
        assert_eq!(other.enter(&session, &claim, Enter::Stay).await.unwrap(), held);
        assert_eq!(other.inbox.channels().len(), 1);
    }
}
