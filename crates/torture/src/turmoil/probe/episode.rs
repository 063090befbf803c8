//! One episode of a probe: a random sequence of store requests on a few new keys, including late
//! and stale ones. They are sent one at a time, and the responses are checked against a model.

use std::collections::HashMap;
use std::num::NonZeroU32;
use std::time::Duration;

use leasehold::store::{Guarantees, LeaseScope, Store};
use leasehold::{ErrorKind, Fence, Key, Moment, Property, clock};
use leasehold_core::backoff::Random;
use leasehold_core::{
    Claim, Enter, Left, Note, Place, Provided, Record, Renewed, SessionId, Terms, Together,
};

use super::model::{Entry, Model};
use crate::fixtures::{key, share, sleep_until, terms};
use crate::turmoil::log::Span;
use crate::turmoil::recorder::Recorder;

/// Each burst opens a session, sends its requests, and pauses so that some leases expire.
const BURSTS: usize = 6;
const REQUESTS_PER_BURST: usize = 20;
/// The last key is a semaphore or a read-write lock if the store has them. The others are mutexes.
const KEY_COUNT: usize = 4;

pub(super) enum Stop {
    /// A request failed, so the state of the store is unknown, or a drill could not continue.
    Failed,
    Violation(String),
}

impl From<leasehold::Error> for Stop {
    fn from(_: leasehold::Error) -> Self {
        Self::Failed
    }
}

impl From<String> for Stop {
    fn from(why: String) -> Self {
        Self::Violation(why)
    }
}

pub(super) struct Episode<'a> {
    store: &'a dyn Store,
    guarantees: Guarantees,
    prefix: &'a str,
    ttl: Duration,
    random: Random,
    /// The limit of the last key.
    limit: u32,
    /// Each session, and when the request to open it was sent.
    pub(super) sessions: Vec<(SessionId, Moment)>,
    model: Model,
    /// The last confirmed write to each record.
    records: HashMap<Key, Record>,
}

impl<'a> Episode<'a> {
    pub(super) fn new(store: &'a dyn Store, prefix: &'a str, ttl: Duration, seed: u64) -> Self {
        let (guarantees, mut random) = (store.guarantees(), Random::new(seed));
        let limit = match random.bits() % 2 {
            _ if !guarantees.has(Property::Counting) => 1,
            0 => 3,
            _ => u32::MAX,
        };
        let (sessions, model, records) = Default::default();
        Self { store, guarantees, prefix, ttl, random, limit, sessions, model, records }
    }

    pub(super) async fn run(&mut self, recorder: &Recorder) -> Result<(), Stop> {
        let mut next_burst = clock::now();
        for _ in 0..BURSTS {
            sleep_until(next_burst).await;
            let terms = Terms { detached: self.random_below(3) == 0, ..terms(self.ttl, "probe") };
            let sent = clock::now();
            self.sessions.push((self.store.open(&terms).await?, sent));
            // This keeps some holds beyond their first lease.
            for session in 0..self.sessions.len() {
                if let Some(at) = self.valid_holder(|entry| entry.session == session) {
                    self.renew(at).await?;
                }
            }
            for _ in 0..REQUESTS_PER_BURST {
                self.request().await?;
                recorder.count("probe_requests");
            }
            next_burst = next_burst + self.ttl * [1, 4, 7, 7, 14][self.random_below(5)] / 10;
        }
        Ok(())
    }

    fn random_below(&mut self, bound: usize) -> usize {
        usize::try_from(self.random.bits() % bound as u64).expect("it is below the bound")
    }

    fn valid_holder(&self, is_wanted: impl Fn(&Entry) -> bool) -> Option<usize> {
        let now = Some(clock::now());
        self.model
            .entries
            .iter()
            .position(|it| it.is_holder && it.valid_until > now && is_wanted(it))
    }

    async fn request(&mut self) -> Result<(), Stop> {
        let (kind, count) = (self.random_below(24), self.model.entries.len());
        // Prefer recent claims, because most older ones are gone.
        let among = if self.random_below(3) == 0 { count } else { count.min(5) };
        let at = count.saturating_sub(1 + self.random_below(among.max(1)));
        let downgradable = self.valid_holder(|entry| entry.claim.units() > 1);
        let has_records = self.guarantees.has(Property::Records);
        match kind {
            _ if kind < 6 || count == 0 => self.enter().await,
            6 | 7 => self.enter_all().await,
            8 | 9 => self.stay(at).await,
            10..=12 => self.renew(at).await,
            13 => self.revoke(at).await,
            14 if self.guarantees.freezes => self.revoke_waiter(at).await,
            15 if self.limit > 1 => self.amend(at).await,
            20 | 21 if downgradable.is_some() => self.amend(downgradable.unwrap_or(at)).await,
            16 if self.guarantees.reserves => self.reserve(at).await,
            17 | 18 if has_records => self.write_under(at).await,
            19 if has_records => self.compare_and_set().await,
            _ => self.leave(at).await,
        }
    }

    /// Whether the store's own clock decides each request. Other stores expire a lease in the
    /// background, or when a client finds it expired, so only a later grant proves that it is gone.
    fn expires_on_time(&self) -> bool {
        self.guarantees.lapse_delay.is_zero() && self.guarantees.clock_uncertainty.is_zero()
    }

    /// When a lease that started by now has certainly expired, even if the store's clock is slow.
    fn expiry(&self) -> Option<Moment> {
        self.expires_on_time().then(|| clock::now() + self.ttl * 5 / 4)
    }

    /// Records that a request may have restarted the lease of a claim, or of its whole session.
    fn may_have_extended(&mut self, at: usize, sent: Moment) {
        let (expiry, session) = (self.expiry(), self.model.entries[at].session);
        let is_shared = self.guarantees.lease != LeaseScope::Claim;
        for (index, entry) in self.model.entries.iter_mut().enumerate() {
            if (index == at || (is_shared && entry.session == session)) && !entry.is_gone(sent) {
                entry.gone_at = expiry;
            }
        }
    }

    fn new_claim(&mut self, number: usize) -> Claim {
        let limit = if number % KEY_COUNT == KEY_COUNT - 1 { self.limit } else { 1 };
        let units = [1, 1, limit.min(2), limit][self.random_below(4)];
        share(&format!("{}/{}", self.prefix, number % KEY_COUNT), units, limit)
    }

    /// Adds a claim that the newest session has entered, and returns its index.
    fn add(&mut self, claim: Claim, is_queued: bool, sent: Moment) -> usize {
        let (session, at) = (self.sessions.len() - 1, self.model.entries.len());
        let valid_until = Some(self.sessions[session].1 + self.ttl * 3 / 4);
        let (is_holder, fence, gone_at) = (false, None, None);
        let entry = Entry { claim, session, is_holder, is_queued, fence, valid_until, gone_at };
        self.model.entries.push(entry);
        self.may_have_extended(at, sent);
        at
    }

    fn newest_session(&self) -> &SessionId {
        &self.sessions.last().expect("each burst opens a session").0
    }

    fn claim_at(&self, at: usize) -> (SessionId, Claim, Moment) {
        let Entry { claim, session, .. } = &self.model.entries[at];
        (self.sessions[*session].0.clone(), claim.clone(), clock::now())
    }

    fn granted(&mut self, at: usize, fence: Fence, sent: Moment) -> Result<(), Stop> {
        self.model.check_holds(at, since(sent), "granted")?;
        if self.model.entries[at].fence.is_none() {
            self.model.check_issued(at, fence, fence)?;
        }
        Ok(())
    }

    async fn enter(&mut self) -> Result<(), Stop> {
        // The shared key is drawn twice as often, because it has more states.
        let (number, kind) =
            (self.random_below(KEY_COUNT + 1).min(KEY_COUNT - 1), self.random_below(4));
        let waits = kind < 2 && self.guarantees.has(Property::Line);
        let claim = self.new_claim(number);
        let is_id = kind == 2 && self.guarantees.seals && claim.limit() == 1;
        let (claim, sent) = (claim.unless_recorded(is_id), clock::now());
        let how = if waits { Enter::Wait } else { Enter::Try };
        match self.store.enter(self.newest_session(), &claim, how).await? {
            Place::Held(_) if is_id && self.records.contains_key(&claim.key) => {
                let why = "completed work ran again: the store granted a finished idempotency key";
                Err(why.to_owned().into())
            }
            Place::Held(fence) => {
                let at = self.add(claim.unless_recorded(false), false, sent);
                self.granted(at, fence, sent)
            }
            Place::Waiting(waiting) => {
                self.add(claim, waiting.ahead.rank.is_some() && self.expires_on_time(), sent);
                Ok(())
            }
            Place::Refused(_) => Ok(()),
        }
    }

    async fn enter_all(&mut self) -> Result<(), Stop> {
        let (first, count) = (self.random_below(KEY_COUNT), 2 + self.random_below(4) / 3);
        let claims: Vec<Claim> = (first..first + count).map(|it| self.new_claim(it)).collect();
        let sent = clock::now();
        if let Together::Held(fences) = self.store.enter_all(self.newest_session(), &claims).await?
        {
            for (claim, fence) in claims.into_iter().zip(fences) {
                let at = self.add(claim, false, sent);
                self.granted(at, fence, sent)?;
            }
        }
        Ok(())
    }

    async fn stay(&mut self, at: usize) -> Result<(), Stop> {
        let (session, claim, sent) = self.claim_at(at);
        match self.store.enter(&session, &claim, Enter::Stay).await {
            Ok(Place::Held(fence)) => self.granted(at, fence, sent)?,
            Err(error) if error.kind() != ErrorKind::SessionEnded => return Err(Stop::Failed),
            _ => {}
        }
        self.may_have_extended(at, sent);
        Ok(())
    }

    /// Renews a claim, even if it is gone, together with the other claims of its session.
    async fn renew(&mut self, at: usize) -> Result<(), Stop> {
        let ((session, _, sent), entries) = (self.claim_at(at), &self.model.entries);
        let others = (0..entries.len()).filter(|index| {
            let other = &entries[*index];
            *index != at && other.session == entries[at].session && !other.is_gone(sent)
        });
        let listed: Vec<usize> =
            std::iter::once(at).chain(others).take(self.guarantees.renew_batch).collect();
        let roll: Vec<Claim> = listed.iter().map(|index| entries[*index].claim.clone()).collect();
        let Renewed::Extended { lost } = self.store.renew(&session, &roll).await? else {
            return Ok(());
        };
        let span = since(sent);
        for (index, claim) in listed.into_iter().zip(roll) {
            self.may_have_extended(index, sent);
            if lost.contains(&claim.id) {
                continue;
            }
            if self.model.entries[index].is_holder {
                self.model.check_holds(index, span, "renewed")?;
            } else {
                self.model.check_exists(index, span, "renewed")?;
            }
            self.model.entries[index].valid_until = Some(sent + self.ttl * 3 / 4);
        }
        Ok(())
    }

    async fn leave(&mut self, at: usize) -> Result<(), Stop> {
        let (session, claim, sent) = self.claim_at(at);
        if self.store.leave(&session, &claim).await? == Left::Released {
            self.model.check_exists(at, since(sent), "still held")?;
        }
        self.model.entries[at].end(clock::now());
        Ok(())
    }

    async fn revoke(&mut self, at: usize) -> Result<(), Stop> {
        let entry = &mut self.model.entries[at];
        entry.valid_until = None;
        if self.store.revoke(&entry.claim.key, &entry.claim.id).await? {
            entry.end(clock::now());
        }
        Ok(())
    }

    async fn revoke_waiter(&mut self, at: usize) -> Result<(), Stop> {
        let entry = &mut self.model.entries[at];
        if self.store.revoke_waiter(&entry.claim.key, &entry.claim.id).await? {
            if entry.is_holder {
                return Err("a freeze removed a holder instead of a waiter".to_owned().into());
            }
            entry.end(clock::now());
        }
        Ok(())
    }

    async fn amend(&mut self, at: usize) -> Result<(), Stop> {
        let (session, claim, sent) = self.claim_at(at);
        let amended = claim.amended(Note::default(), NonZeroU32::MIN);
        if self.store.amend(&session, &amended).await? {
            self.model.check_holds(at, since(sent), "amended")?;
            self.model.entries[at].claim = amended;
        }
        Ok(())
    }

    async fn reserve(&mut self, at: usize) -> Result<(), Stop> {
        let count = NonZeroU32::MIN.saturating_add([0, 15, 1023, 8191][self.random_below(4)]);
        let (session, claim, sent) = self.claim_at(at);
        if claim.limit() == 1
            && self.model.entries[at].is_holder
            && let Some(fences) = self.store.reserve(&session, &claim, count).await?
        {
            self.model.check_holds(at, since(sent), "reserved fencing tokens for")?;
            self.model.check_issued(at, fences.first, fences.last())?;
        }
        Ok(())
    }

    /// A record with a unique value, which outlasts the episode.
    fn new_record(&mut self) -> Record {
        let keep = long_keep(self.ttl);
        Record::new(self.random.bits().to_string().as_bytes(), keep).expect("it is within bounds")
    }

    /// Writes a record under a claim, as when a job or an idempotency key completes.
    async fn write_under(&mut self, at: usize) -> Result<(), Stop> {
        let (record, may_seal) = (self.new_record(), self.random_below(2) == 0);
        let (session, claim, sent) = self.claim_at(at);
        let seals = may_seal && self.guarantees.seals && claim.limit() == 1;
        let is_written = if seals {
            self.store.seal(&session, &claim, &record).await?
        } else {
            self.store.write(&claim.key, Provided::Held(&session, &claim), &record).await?
        };
        if is_written {
            self.model.check_holds(at, since(sent), "wrote a record for")?;
            self.records.insert(claim.key, record);
            if seals {
                self.model.entries[at].end(clock::now());
            }
        }
        Ok(())
    }

    /// Reads a record, and sends two writes that both expect the version that was read.
    async fn compare_and_set(&mut self) -> Result<(), Stop> {
        let number = self.random_below(KEY_COUNT);
        let key = key(&format!("{}/{number}", self.prefix));
        let found = self.store.read(&key).await?.written;
        if found.as_ref().map(|it| &*it.value) != self.records.get(&key).map(Record::value) {
            return Err("a record does not contain its last confirmed write".to_owned().into());
        }
        let unchanged = Provided::Unchanged(found.map(|it| it.version));
        let [one, other] = [self.new_record(), self.new_record()];
        let write = |record| self.store.write(&key, unchanged, record);
        let winner = match futures::try_join!(write(&one), write(&other))? {
            (true, true) => {
                let why = "a record's compare-and-set accepted two writes for the same version";
                return Err(why.to_owned().into());
            }
            (true, false) => one,
            (false, true) => other,
            (false, false) => return Ok(()),
        };
        self.records.insert(key, winner);
        Ok(())
    }
}

/// A retention time that outlasts any episode.
pub(super) fn long_keep(ttl: Duration) -> Duration {
    (ttl * 100).clamp(Duration::from_mins(10), Record::MAX_KEEP)
}

fn since(sent: Moment) -> Span {
    Span { from: sent, to: clock::now() }
}
