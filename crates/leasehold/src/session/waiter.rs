//! The short lease of a waiter with a long TTL, and the revocation of a grant whose waiter has died.
//! [`leasehold_core::waiter`] has the rules.

use std::convert::Infallible;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use futures::future::{join, join_all};
use leasehold_core::waiter::{self, HEARTBEAT, LONG_TTL, WaiterState, WaiterStep};
use leasehold_core::{Ahead, Claim, ClaimId, Key, Party, Provided, Record};
use leasehold_store::error::{Effect, Error, ErrorKind, Result};
use leasehold_store::property::Property;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use tokio::time::{sleep, timeout};

use super::Shared;
use crate::clock;

/// The id of a claim follows this prefix in the key of its record.
pub(crate) const WAITER_OF: &str = "leasehold:waiter:";
const FORMAT: &str = "waiter/1";

/// Waits and holds that are shorter than this cost no request, so a busy key gets no slower. Only
/// one wait in this time has its first heartbeat at once.
const BRIEF: Duration = Duration::from_secs(1);

/// How often the next waiter looks whether the holder is a dead waiter: if the holder has a long
/// lease, and otherwise. Later waiters look less often, because they only stand in for dead ones.
const LOOKS: (Duration, Duration) = (Duration::from_secs(2), Duration::from_secs(10));

/// How many holders of a key are looked at.
const MOST_HOLDERS: usize = 64;

/// How often a write is repeated when another client was faster.
const TRIES: usize = 8;

/// The record of a waiter, as the store has it.
#[derive(Serialize, Deserialize)]
struct Stored {
    leasehold: String,
    ttl_ms: u64,
    #[serde(flatten)]
    state: StoredState,
}

#[derive(Clone, Copy, Serialize, Deserialize)]
#[serde(tag = "state", rename_all = "snake_case")]
enum StoredState {
    Waiting { until_ms: u64 },
    Collected,
    Expired,
}

impl Stored {
    fn record(state: WaiterState, ttl: Duration) -> Record {
        let millis = |time: Duration| u64::try_from(time.as_millis()).unwrap_or(u64::MAX);
        let state = match state {
            WaiterState::Waiting(until) => StoredState::Waiting { until_ms: millis(until) },
            WaiterState::Collected => StoredState::Collected,
            WaiterState::Expired => StoredState::Expired,
        };
        let stored = Self { leasehold: FORMAT.to_owned(), ttl_ms: millis(ttl), state };
        let bytes = serde_json::to_vec(&stored).expect("numbers and texts are JSON");
        Record::new(&bytes, waiter::keep(ttl).min(Record::MAX_KEEP)).expect("it is small")
    }

    fn read(bytes: &[u8]) -> Option<(WaiterState, Duration)> {
        let Self { leasehold, ttl_ms, state } = serde_json::from_slice(bytes).ok()?;
        let state = match state {
            StoredState::Waiting { until_ms } => {
                WaiterState::Waiting(Duration::from_millis(until_ms))
            }
            StoredState::Collected => WaiterState::Collected,
            StoredState::Expired => WaiterState::Expired,
        };
        (leasehold == FORMAT).then_some((state, Duration::from_millis(ttl_ms)))
    }
}

/// The party that knows a claim.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum KnownBy {
    /// A session of this process renews the claim.
    Session,
    /// Only this call knows the detached claim.
    Caller,
    /// Other processes have the token of the claim.
    Token,
}

/// A claim that may have to wait.
#[derive(Clone, Copy)]
pub(crate) struct Waiter<'a> {
    pub(crate) shared: &'a Shared,
    pub(crate) claim: &'a Claim,
    pub(crate) known_by: KnownBy,
    /// Whether the store may have a record of the claim.
    pub(crate) has_record: &'a AtomicBool,
}

impl Waiter<'_> {
    pub(super) fn has_record(self) -> bool {
        self.has_record.load(Ordering::SeqCst)
    }

    /// Whether the claim has a short lease while it waits, or should get one.
    pub(super) fn has_short_lease(self) -> bool {
        let Shared { store, settings, .. } = self.shared;
        let guarantees = store.guarantees();
        let has_process = self.known_by == KnownBy::Session && !settings.terms.detached;
        // If the store forgot that a grant was collected, a hold that was put back would be revoked.
        let is_exempt = guarantees.has(Property::FreesAtOnce) || !guarantees.put_back.is_empty();
        let is_long = settings.timing.ttl() > LONG_TTL && has_short_leases(self.shared);
        match self.known_by {
            // A release that knows nothing of the record may have the token.
            KnownBy::Token => self.has_record(),
            KnownBy::Session | KnownBy::Caller => is_long && !(has_process && is_exempt),
        }
    }

    /// Takes the first steps of a wait. They end soon, whatever the store does.
    pub(super) async fn begin(self, ahead: &Ahead) {
        let beating = async {
            if self.has_short_lease() && (self.has_record() || self.is_first_of_its_time()) {
                self.heartbeat().await;
            }
        };
        let _ = timeout(BRIEF, join(beating, pass_over(self.shared, &self.claim.key, ahead))).await;
    }

    /// Gives the claim its short lease before its token leaves this process.
    pub(super) async fn end_in_line(self) {
        if self.has_short_lease() && !self.has_record() {
            let _ = timeout(BRIEF, self.heartbeat()).await;
        }
    }

    /// Sends the heartbeats, and looks for dead waiters among the holders. `ahead` has the last
    /// answer of the store.
    pub(super) async fn attend(self, ahead: &Mutex<Ahead>) -> Infallible {
        let beating = async {
            let mut pause = if self.has_record() { HEARTBEAT } else { BRIEF };
            while self.has_short_lease() {
                sleep(pause).await;
                self.heartbeat().await;
                pause = HEARTBEAT;
            }
        };
        let looking = async {
            while has_short_leases(self.shared) {
                let Ahead { rank, holder, .. } = ahead.lock().clone();
                let is_long = holder.and_then(|it| it.left).is_some_and(|left| left > LONG_TTL);
                let pause = if is_long { LOOKS.0 } else { LOOKS.1 };
                sleep(LONG_TTL.min(pause * rank.unwrap_or(0).saturating_add(1))).await;
                Box::pin(revoke_dead_holders(self.shared, &self.claim.key)).await;
            }
        };
        join(beating, looking).await;
        std::future::pending().await
    }

    /// Ends the short lease. Returns `false` if it had expired, so the grant must not be used.
    pub(super) async fn collect(self) -> Result<bool> {
        let collected = change(self.shared, self.claim.id, |found, _, _| waiter::collect(found));
        Ok(collected.await? == Some(WaiterState::Collected))
    }

    fn is_first_of_its_time(self) -> bool {
        let (now, next) = (clock::now(), &self.shared.next_heartbeat);
        let take = |next| (now.as_nanos() >= next).then(|| (now + BRIEF).as_nanos());
        next.fetch_update(Ordering::Relaxed, Ordering::Relaxed, take).is_ok()
    }

    /// A heartbeat that fails costs the place at worst, and the wait reports trouble itself.
    async fn heartbeat(self) {
        let mut had_record = None;
        let beaten = Box::pin(change(self.shared, self.claim.id, |found, ttl, now| {
            let had = self.has_record.swap(true, Ordering::SeqCst);
            had_record = Some(had_record.is_some() || had);
            waiter::heartbeat(found, self.known_by != KnownBy::Token, ttl, now)
        }));
        if let Err(error) = beaten.await {
            tracing::debug!(%error, "a waiter could not renew its short lease");
            // This user may lack the right to write the record, and must still get the lock.
            if had_record == Some(false) && error.effect() != Effect::Unknown {
                self.has_record.store(false, Ordering::SeqCst);
            }
        }
    }
}

fn has_short_leases(shared: &Shared) -> bool {
    let guarantees = shared.store.guarantees();
    guarantees.has(Property::Line) && guarantees.has(Property::Records)
}

/// Revokes the dead waiters that hold `key`, if the answer of the store hints at one. Returns
/// whether it revoked any.
pub(crate) async fn pass_over(shared: &Shared, key: &Key, ahead: &Ahead) -> bool {
    let Some(holder) = ahead.holder.as_ref().filter(|_| has_short_leases(shared)) else {
        return false;
    };
    // If the store does not say how long the lease is, the holder may have the TTL of this client.
    let is_long = holder.left.unwrap_or(shared.settings.timing.ttl()) > LONG_TTL;
    if !is_long || holder.claim.is_none() || holder.age.is_some_and(|age| age < BRIEF) {
        return false;
    }
    let passing = async {
        let is_alone = holder.units == holder.limit;
        let has_revoked = is_alone && revoke_if_dead(shared, key, holder).await;
        if is_alone && !has_revoked {
            return false;
        }
        revoke_dead_holders(shared, key).await || has_revoked
    };
    Box::pin(passing).await
}

/// Each revocation may hand the key to the next dead waiter.
async fn revoke_dead_holders(shared: &Shared, key: &Key) -> bool {
    let mut has_revoked = false;
    while let Ok(head) = shared.answered("inspect", shared.store.head(key, MOST_HOLDERS)).await {
        let long = head.line.holders.iter().filter(|it| it.left.is_none_or(|left| left > LONG_TTL));
        let revoked = join_all(long.map(|holder| revoke_if_dead(shared, key, holder))).await;
        if !revoked.contains(&true) {
            break;
        }
        has_revoked = true;
    }
    has_revoked
}

/// After an error, the TTL still ends the claim.
async fn revoke_if_dead(shared: &Shared, key: &Key, holder: &Party) -> bool {
    let Some(id) = holder.claim else { return false };
    let revoking = async {
        let is_dead = change(shared, id, waiter::expire).await? == Some(WaiterState::Expired);
        Ok::<_, Error>(is_dead && shared.answered("revoke", shared.store.revoke(key, &id)).await?)
    };
    match revoking.await {
        Ok(true) => {
            tracing::info!(?key, "revoked the grant of a waiter that has gone away");
            true
        }
        Ok(false) => false,
        Err(error) => {
            tracing::debug!(%error, "could not look whether a holder is a dead waiter");
            false
        }
    }
}

/// Applies a rule to the record of a claim, its TTL and the store's time. Returns the state after.
async fn change(
    shared: &Shared,
    id: ClaimId,
    mut rule: impl FnMut(Option<WaiterState>, Duration, Duration) -> WaiterStep,
) -> Result<Option<WaiterState>> {
    const ATTEMPT: &str = "keep the record of a waiter in";
    let key = Key::new(&format!("{WAITER_OF}{}", id.to_hex())).expect("it is short");
    let error = |kind, detail: &str| {
        Error::new(kind, ATTEMPT, detail.to_owned()).at(&shared.store).about(&key)
    };
    for _ in 0..TRIES {
        let reading = shared.answered(ATTEMPT, shared.store.read(&key)).await?;
        let found = reading.written.as_ref().map(|written| {
            let detail = "it has another format; use the same release in all clients";
            Stored::read(&written.value).ok_or_else(|| error(ErrorKind::Corrupt, detail))
        });
        let (found, ttl) = found.transpose()?.unzip();
        let ttl = ttl.unwrap_or(shared.settings.timing.ttl());
        let WaiterStep::Write(state) = rule(found, ttl, reading.at.unwrap_or_else(clock::wall))
        else {
            return Ok(found);
        };
        let provided = Provided::Unchanged(reading.written.map(|written| written.version));
        let record = Stored::record(state, ttl);
        if shared.answered(ATTEMPT, shared.store.write(&key, provided, &record)).await? {
            return Ok(Some(state));
        }
    }
    Err(error(ErrorKind::Unavailable, "other clients wrote it each time; ask again"))
}
