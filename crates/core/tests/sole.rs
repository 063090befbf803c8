//! A model of a session that begins with the first request of its sole claim. Each request may be
//! lost, or arrive at any later time. Nobody else wants the key.

use std::time::Duration;

use leasehold_core::sole::SoleSessions;
use leasehold_core::{ClaimId, Note, SessionId, Terms};

const TTL: Duration = Duration::from_secs(10);
/// How many requests the caller sends at most.
const REQUESTS: u32 = 3;

#[derive(Clone, Default)]
struct World {
    store_has_session: bool,
    handle: SoleSessions,
    /// The requests that may still arrive, and whether each begins the session.
    late: Vec<bool>,
    sent: u32,
    has_token: bool,
    has_ended: bool,
}

fn session() -> SessionId {
    SessionId::new("session")
}

fn claim() -> ClaimId {
    ClaimId::from_random([1; 16])
}

fn terms() -> Terms {
    Terms { ttl: TTL, owner: Note::default(), detached: true }
}

impl World {
    /// Returns whether the claim holds.
    fn arrives(&mut self, begins: bool) -> bool {
        self.store_has_session |= begins;
        self.store_has_session
    }

    /// Whether any order of the next steps revives the hold of a token.
    fn revives(&self, each_request_begins: bool) -> bool {
        let mut next = Vec::new();
        if !self.has_token && self.sent < REQUESTS {
            let mut asked = Self { sent: self.sent + 1, ..self.clone() };
            let request = asked.handle.begin(&session(), claim()).is_some() || each_request_begins;
            let mut answered = asked.clone();
            answered.has_token = answered.arrives(request);
            asked.late.push(request);
            next.extend([asked, answered]);
        }
        if self.has_token && !self.has_ended {
            next.push(Self { has_ended: true, store_has_session: false, ..self.clone() });
        }
        for at in 0..self.late.len() {
            let mut later = self.clone();
            let request = later.late.remove(at);
            if later.arrives(request) && later.has_ended {
                return true;
            }
            next.push(later);
        }
        next.iter().any(|world| world.revives(each_request_begins))
    }
}

fn named() -> SoleSessions {
    let mut handle = SoleSessions::default();
    handle.name(session(), claim(), terms());
    handle
}

#[test]
fn rule_1_only_a_second_beginning_revives_a_hold() {
    let first = World { handle: named(), ..World::default() };
    assert!(!first.revives(false));
    assert!(first.revives(true));
}

#[test]
fn the_store_is_asked_to_close_only_what_it_may_have() {
    assert!(!named().close(&session()));
    let mut handle = named();
    let other = ClaimId::from_random([2; 16]);
    assert!(handle.begin(&session(), other).is_none() && !handle.ends_with(&session(), other));
    assert!(handle.begin(&session(), claim()).is_some());
    assert!(handle.clone().close(&session()));
    handle.ended(&session());
    assert!(!handle.close(&session()));
    assert!(handle.close(&session()), "it may be the session of another handle");
}
