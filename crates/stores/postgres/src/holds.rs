//! Remembers the sessions and holds of one store handle (a `Postgres` value), so that it can
//! restore them after a server crash or a failover.
//!
//! Detached sessions are not tracked, because another process may have released their holds.
//! `crates/core/tests/model/server.rs` models the rules.

use std::collections::HashMap;
use std::num::NonZeroU32;
use std::time::Duration;

use leasehold_core::{Claim, ClaimId, Fence, Moment, SessionId, Terms, Timing};
use parking_lot::Mutex;

/// A session's id in the database: 128 random bits, like a claim id.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(super) struct SessionUuid(pub(super) ClaimId);

impl SessionUuid {
    /// The inverse of [`SessionUuid::session`]. Returns `None` for another store's session.
    pub(super) fn of(session: &SessionId) -> Option<Self> {
        ClaimId::from_hex(session.as_str()).map(Self)
    }

    pub(super) fn session(self) -> SessionId {
        SessionId::new(&self.0.to_hex())
    }
}

/// The handle's sessions, except detached ones.
#[derive(Debug, Default)]
pub(super) struct Holds(Mutex<HashMap<SessionUuid, KnownSession>>);

#[derive(Debug)]
struct KnownSession {
    terms: Terms,
    /// Whether the server writes the session to disk, so that only a failover can lose it.
    is_durable: bool,
    /// When the last acknowledged request to open or renew the session was sent.
    sent: Moment,
    held: HashMap<ClaimId, (Claim, Fence)>,
    state: SessionStatus,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum SessionStatus {
    Known,
    Restoring,
    /// The deadline passed before the session was restored. Even if the server still has it,
    /// responses about it are ignored: another client may have held the lock before the crash.
    Over,
}

#[derive(Debug)]
pub(super) struct ForgottenSession {
    pub(super) session: SessionUuid,
    pub(super) terms: Terms,
    pub(super) is_durable: bool,
    pub(super) held: Vec<(Claim, Fence)>,
}

impl KnownSession {
    /// Until this deadline, no other client can hold the same locks.
    fn deadline(&self) -> Moment {
        self.sent + Timing::trusted(self.terms.ttl)
    }
}

impl Holds {
    pub(super) fn opened(
        &self,
        session: SessionUuid,
        terms: Terms,
        is_durable: bool,
        sent: Moment,
    ) {
        let (held, state) = (HashMap::new(), SessionStatus::Known);
        let opened = KnownSession { terms, is_durable, sent, held, state };
        self.0.lock().insert(session, opened);
    }

    pub(super) fn renewed(&self, session: SessionUuid, sent: Moment, lost: &[ClaimId]) {
        if let Some(known) = self.0.lock().get_mut(&session) {
            known.sent = known.sent.max(sent);
            for claim in lost {
                known.held.remove(claim);
            }
        }
    }

    pub(super) fn closed(&self, session: SessionUuid) {
        self.0.lock().remove(&session);
    }

    pub(super) fn held(&self, session: SessionUuid, claim: &Claim, fence: Fence) {
        if let Some(known) = self.0.lock().get_mut(&session)
            // A repeated grant must not overwrite later amendments.
            && known.held.get(&claim.id).is_none_or(|(_, before)| *before != fence)
        {
            known.held.insert(claim.id, (claim.clone(), fence));
        }
    }

    pub(super) fn amended(&self, session: SessionUuid, claim: &Claim) {
        if let Some(known) = self.0.lock().get_mut(&session)
            && let Some((held, _)) = known.held.get_mut(&claim.id)
        {
            let units = NonZeroU32::new(claim.units()).unwrap_or(NonZeroU32::MIN);
            *held = held.amended(claim.note.clone(), units);
        }
    }

    pub(super) fn left(&self, session: SessionUuid, claim: ClaimId) {
        if let Some(known) = self.0.lock().get_mut(&session) {
            known.held.remove(&claim);
        }
    }

    /// Whether this handle opened the session and it is non-durable.
    pub(super) fn has(&self, session: SessionUuid) -> bool {
        self.0.lock().get(&session).is_some_and(|known| !known.is_durable)
    }

    /// The session's TTL, if it has holds that this handle would restore.
    pub(super) fn ttl_if_holding(&self, session: SessionUuid) -> Option<Duration> {
        let sessions = self.0.lock();
        sessions.get(&session).filter(|known| !known.held.is_empty()).map(|known| known.terms.ttl)
    }

    /// Whether the session has ended, even if the server still has it.
    pub(super) fn is_over(&self, session: SessionUuid) -> bool {
        self.0.lock().get(&session).is_some_and(|known| known.state == SessionStatus::Over)
    }

    /// Returns the sessions to restore, which are those whose deadline has not passed. The caller
    /// must then call [`Holds::finish_restore`].
    pub(super) fn begin_restore(&self, now: Moment) -> Vec<ForgottenSession> {
        let mut forgotten = Vec::new();
        for (session, known) in self.0.lock().iter_mut() {
            if known.state == SessionStatus::Over || known.deadline() <= now {
                known.state = SessionStatus::Over;
                continue;
            }
            known.state = SessionStatus::Restoring;
            let held = known.held.values().cloned().collect();
            forgotten.push(ForgottenSession {
                session: *session,
                terms: known.terms.clone(),
                is_durable: known.is_durable,
                held,
            });
        }
        forgotten
    }

    /// Marks the restored sessions as usable again, or as lost if their deadline has since passed.
    pub(super) fn finish_restore(&self, now: Moment) {
        let mut sessions = self.0.lock();
        for known in sessions.values_mut().filter(|known| known.state == SessionStatus::Restoring) {
            let in_time = now < known.deadline();
            known.state = if in_time { SessionStatus::Known } else { SessionStatus::Over };
        }
        // Two TTLs after its deadline, a session has also expired on the server.
        sessions.retain(|_, known| {
            known.state != SessionStatus::Over || now < known.deadline() + known.terms.ttl * 2
        });
    }
}
