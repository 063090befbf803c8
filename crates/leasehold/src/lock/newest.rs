//! The I/O for `Lock::newest_wins`, where a newer request makes older waiters fail.
//!
//! Each waiter announces itself in a record, and polls it to learn whether it has been superseded.
//! The rules are in `core::recipes::newest`.

use std::time::Duration;

use leasehold_core::recipes::newest::{Candidate, Contest, Verdict};
use leasehold_core::{ClaimId, Key, Provided, Record};
use leasehold_store::error::{Error, ErrorKind, Result};
use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};

use super::Lock;
use super::request::{Tag, propose};
use crate::guard::Guard;
use crate::records::{self, NEWEST_OF};
use crate::session::{self, Handle};

const KIND: &str = "newest/1";

const POLL_INTERVAL: Duration = Duration::from_millis(250);

/// How long a record without a sequence number is kept. If it expires, waiters announce themselves
/// again.
const UNNUMBERED_RETENTION: Duration = Duration::from_hours(24 * 7);

/// How long after its first copy a repeated request is recognized.
const ARRIVAL_RETENTION: Duration = Duration::from_hours(24);

const RENUMBERING_ADVICE: &str = ". If the numbering has restarted, for example after renaming a \
                          workflow, run `leasehold forget KEY`";

#[derive(Clone, Serialize, Deserialize)]
struct Named {
    id: u64,
    sequence: Option<u64>,
    owner: String,
    note: String,
}

#[derive(Default, Serialize, Deserialize)]
struct Stored {
    announced: Option<Named>,
    started: Option<Named>,
}

impl Stored {
    fn contest(&self) -> Contest {
        let [announced, started] =
            [&self.announced, &self.started].map(|it| it.as_ref().map(Named::candidate));
        Contest { announced, started }
    }
}

impl Named {
    const fn candidate(&self) -> Candidate {
        Candidate { id: self.id, sequence: self.sequence }
    }
}

pub(crate) fn name(key: &Key) -> Option<Key> {
    Key::new(&format!("{NEWEST_OF}{key}")).ok()
}

/// The highest sequence number that has held `key`.
pub(crate) async fn greatest(handle: &Handle, key: &Key) -> Result<Option<u64>> {
    let Some(record) = name(key) else { return Ok(None) };
    match records::read::<Stored>(handle, &record, KIND).await {
        Ok((stored, _)) => Ok(stored.and_then(|stored| stored.started?.sequence)),
        Err(error) if error.is_transient() => Err(error),
        // The store may not support records, or the user may lack permission.
        Err(_) => Ok(None),
    }
}

enum Arrival {
    Unknown,
    First,
    /// The request that was announced when the first copy arrived.
    Repeated(Option<u64>),
}

/// One request competing for a newest-wins lock.
pub(crate) struct Contender<'a> {
    lock: &'a Lock,
    record: Key,
    own: Named,
}

impl<'a> Contender<'a> {
    /// Returns `None` for an ordinary lock. The record stores a hash of the claim's secret tag, so
    /// the copies of a request count as one contender.
    pub(crate) fn of(lock: &'a Lock, claim: &ClaimId) -> Option<Self> {
        let (sequence, record) = (lock.contest?.sequence, name(lock.key())?);
        let hash = Sha256::digest(Tag::of(claim).0);
        let id = hash.iter().take(6).fold(0, |id, byte| id << 8 | u64::from(*byte));
        let owner = lock.handle().settings().terms.owner.as_str().to_owned();
        let note = lock.note.as_str().chars().take(200).collect();
        Some(Self { lock, record, own: Named { id, sequence, owner, note } })
    }

    /// Registers this request as the newest waiter, or fails if a higher number has started.
    pub(crate) async fn announce(&self) -> Result<()> {
        self.check_and_update(true, false).await
    }

    pub(crate) async fn superseded(&self) -> Error {
        let is_slow = self.lock.handle().store().guarantees().answers_slowly;
        loop {
            tokio::time::sleep(if is_slow { POLL_INTERVAL * 10 } else { POLL_INTERVAL }).await;
            // The lock wait already reports transient errors.
            if let Err(error) = self.check_and_update(false, false).await
                && !error.is_transient()
            {
                return error;
            }
        }
    }

    /// Records that the work is starting, or fails if a newer request exists. `is_new` means that
    /// this request has not been announced.
    pub(crate) async fn start(&self, is_new: bool) -> Result<()> {
        self.check_and_update(is_new, true).await
    }

    /// Fails if a newer request exists. Call this before reporting a detached claim as expired, or
    /// its caller would retry with a new claim and supersede the newer request.
    pub(crate) async fn check_expired(&self) -> Result<()> {
        let (stored, _) = records::read::<Stored>(self.lock.handle(), &self.record, KIND).await?;
        let mut stored = stored.unwrap_or_default();
        // The caller never received a grant, so a recorded start gives it no precedence.
        stored.started.take_if(|started| started.id == self.own.id);
        self.verdict(&stored, false).map(drop)
    }

    pub(super) async fn with_retries<F: Future<Output = Result<()>>>(
        &self,
        step: impl Fn() -> F,
    ) -> Result<()> {
        let Lock { handle, key, observer, .. } = self.lock;
        session::retry_transient(handle, key, observer.as_ref(), step).await
    }

    async fn check_and_update(&self, is_new: bool, starts: bool) -> Result<()> {
        let (handle, own) = (self.lock.handle(), self.own.candidate());
        let mut arrival = Arrival::Unknown;
        loop {
            let (stored, reading) = records::read::<Stored>(handle, &self.record, KIND).await?;
            let mut stored = stored.unwrap_or_default();
            let contest = stored.contest();
            let is_new = is_new && Box::pin(self.is_latest_arrival(&mut arrival, contest)).await?;
            match self.verdict(&stored, is_new)? {
                Verdict::Stays if !starts => return Ok(()),
                // Starting only supersedes lower numbers, so it needs no announcement.
                _ if starts => {}
                _ => stored.announced = Some(self.own.clone()),
            }
            if starts {
                let sequence = contest.after_start(own).started.and_then(|it| it.sequence);
                stored.started = Some(Named { sequence, ..self.own.clone() });
            }
            let is_numbered = stored.started.as_ref().is_some_and(|it| it.sequence.is_some());
            let keep = if is_numbered { Record::MAX_KEEP } else { UNNUMBERED_RETENTION };
            let record = records::record(KIND, &stored, keep).ok_or_else(|| {
                self.lock.error(
                    ErrorKind::Invalid,
                    "lock",
                    "the owner name is too long. Use a shorter one",
                )
            })?;
            let version = reading.written.map(|written| written.version);
            if records::write(handle, &self.record, Provided::Unchanged(version), &record).await? {
                return Ok(());
            }
        }
    }

    /// Whether no other request has announced itself since this request's first copy arrived. A
    /// retry must not supersede such a request.
    async fn is_latest_arrival(&self, arrival: &mut Arrival, contest: Contest) -> Result<bool> {
        let announced = contest.announced.map(|it| it.id);
        if let (Arrival::Unknown, Some(tag)) = (&arrival, self.lock.tag()) {
            let (shared, topic) = (&self.lock.handle().shared, [&b"arrival"[..], &tag.0]);
            let earlier =
                propose(shared, &topic, announced, ARRIVAL_RETENTION, shared.short_timeout())
                    .await?;
            *arrival = earlier.map_or(Arrival::First, Arrival::Repeated);
        }
        Ok(!matches!(arrival, Arrival::Repeated(seen) if *seen != announced))
    }

    fn verdict(&self, stored: &Stored, is_new: bool) -> Result<Verdict> {
        let verdict = stored.contest().judge(self.own.candidate(), is_new);
        match (verdict, &stored.announced, &stored.started) {
            (Verdict::YieldsToStarted, _, Some(newer)) => {
                Err(self.ended_by(newer, RENUMBERING_ADVICE))
            }
            (Verdict::YieldsToWaiter, Some(newer), _) => Err(self.ended_by(newer, "")),
            _ => Ok(verdict),
        }
    }

    fn ended_by(&self, Named { sequence, owner, note, .. }: &Named, advice: &str) -> Error {
        let number =
            sequence.map(|number| format!(" with sequence number {number}")).unwrap_or_default();
        let note = if note.is_empty() { String::new() } else { format!(" ({note})") };
        let detail =
            format!("it was superseded by a newer request{number} from {owner}{note}{advice}");
        self.lock.error(ErrorKind::Superseded, "lock", detail)
    }
}

/// Returns `guard` if `started` succeeded. A superseded request releases first, so that it does not
/// block the newer one.
pub(super) async fn unless_superseded(guard: Guard, started: Result<()>) -> Result<Guard> {
    match started {
        Err(error) if error.kind() == ErrorKind::Superseded => {
            // If the release fails, the lock expires.
            guard.release().await.ok();
            Err(error)
        }
        started => started.map(|()| guard),
    }
}
