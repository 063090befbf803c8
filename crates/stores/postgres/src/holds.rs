//! The sessions of a handle and their holds. The handle puts them back after a crash of the server,
//! by the rules in `crates/core/tests/model/server.rs`.

use std::collections::HashMap;
use std::num::NonZeroU32;

use leasehold_core::{Claim, ClaimId, Fence, Moment, SessionId, Terms, Timing};
use parking_lot::Mutex;

/// The id of a session in the database: 128 random bits, like the id of a claim.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(super) struct SessionUuid(pub(super) ClaimId);

impl SessionUuid {
    /// Reads what [`SessionUuid::session`] wrote. `None` if the session was not opened in this
    /// store.
    pub(super) fn of(session: &SessionId) -> Option<Self> {
        ClaimId::from_hex(session.as_str()).map(Self)
    }

    pub(super) fn session(self) -> SessionId {
        SessionId::new(&self.0.to_hex())
    }
}

/// The sessions of a handle that the server forgets in a crash.
#[derive(Debug, Default)]
pub(super) struct Holds(Mutex<HashMap<SessionUuid, KnownSession>>);

#[derive(Debug)]
struct KnownSession {
    terms: Terms,
    /// When the last acknowledged request to open or renew the session was sent.
    sent: Moment,
    held: HashMap<ClaimId, (Claim, Fence)>,
    state: SessionStatus,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum SessionStatus {
    /// The server knows the session.
    Known,
    /// The session is being put back.
    Returning,
    /// The deadline passed before the session was put back. The session may still exist in the
    /// server, but its answers do not count: another client may have held the lock before the
    /// crash.
    Over,
}

/// The data with which the server can put the session back.
#[derive(Debug)]
pub(super) struct ForgottenSession {
    pub(super) session: SessionUuid,
    pub(super) terms: Terms,
    pub(super) held: Vec<(Claim, Fence)>,
}

impl KnownSession {
    /// Until this moment no other client can hold the same locks.
    fn deadline(&self) -> Moment {
        self.sent + Timing::trusted(self.terms.ttl)
    }
}

impl Holds {
    /// Remembers a new session.
    pub(super) fn opened(&self, session: SessionUuid, terms: Terms, sent: Moment) {
        let opened =
            KnownSession { terms, sent, held: HashMap::new(), state: SessionStatus::Known };
        self.0.lock().insert(session, opened);
    }

    /// Notes an acknowledged renewal.
    pub(super) fn renewed(&self, session: SessionUuid, sent: Moment, lost: &[ClaimId]) {
        if let Some(known) = self.0.lock().get_mut(&session) {
            known.sent = known.sent.max(sent);
            for claim in lost {
                known.held.remove(claim);
            }
        }
    }

    /// Forgets a session that ended.
    pub(super) fn closed(&self, session: SessionUuid) {
        self.0.lock().remove(&session);
    }

    /// Remembers a hold after its grant.
    pub(super) fn held(&self, session: SessionUuid, claim: &Claim, fence: Fence) {
        if let Some(known) = self.0.lock().get_mut(&session)
            // Otherwise it is the same grant, which may have been amended since.
            && known.held.get(&claim.id).is_none_or(|(_, before)| *before != fence)
        {
            known.held.insert(claim.id, (claim.clone(), fence));
        }
    }

    /// Remembers the new note of a hold, and its new units if they are fewer.
    pub(super) fn amended(&self, session: SessionUuid, claim: &Claim) {
        if let Some(known) = self.0.lock().get_mut(&session)
            && let Some((held, _)) = known.held.get_mut(&claim.id)
        {
            let units = NonZeroU32::new(claim.units()).unwrap_or(NonZeroU32::MIN);
            *held = held.amended(claim.note.clone(), units);
        }
    }

    /// Forgets a claim that does not hold any more.
    pub(super) fn left(&self, session: SessionUuid, claim: ClaimId) {
        if let Some(known) = self.0.lock().get_mut(&session) {
            known.held.remove(&claim);
        }
    }

    /// Whether this handle opened the session, and its holds are not written to the disk.
    pub(super) fn has(&self, session: SessionUuid) -> bool {
        self.0.lock().contains_key(&session)
    }

    /// Whether the session has ended, even if the server still has it.
    pub(super) fn is_over(&self, session: SessionUuid) -> bool {
        self.0.lock().get(&session).is_some_and(|known| known.state == SessionStatus::Over)
    }

    /// The sessions to put back: those whose deadline is ahead. The caller must call
    /// [`Holds::returned`] afterwards.
    pub(super) fn forgotten(&self, now: Moment) -> Vec<ForgottenSession> {
        let mut forgotten = Vec::new();
        for (session, known) in self.0.lock().iter_mut() {
            if known.state == SessionStatus::Over || known.deadline() <= now {
                known.state = SessionStatus::Over;
                continue;
            }
            known.state = SessionStatus::Returning;
            let held = known.held.values().cloned().collect();
            forgotten.push(ForgottenSession {
                session: *session,
                terms: known.terms.clone(),
                held,
            });
        }
        forgotten
    }

    /// Notes that the server has put the sessions back. This was in time only for the sessions
    /// whose deadline is still ahead.
    pub(super) fn returned(&self, now: Moment) {
        let mut sessions = self.0.lock();
        for known in sessions.values_mut().filter(|known| known.state == SessionStatus::Returning) {
            let in_time = now < known.deadline();
            known.state = if in_time { SessionStatus::Known } else { SessionStatus::Over };
        }
        // By then the session has expired in the server, too.
        sessions.retain(|_, known| {
            known.state != SessionStatus::Over || now < known.deadline() + known.terms.ttl * 2
        });
    }
}
