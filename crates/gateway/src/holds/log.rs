//! The hold log, which records every grant and release.
//!
//! Events are queued for a reader on another thread. A stalled reader loses events, but never
//! blocks a request.

use std::collections::{HashMap, VecDeque};
use std::sync::{Arc, OnceLock};

use leasehold::store::ClaimId;
use leasehold::{Claimed, Fence, Key, Moment, Party};
use leasehold_operations::json::millis;
use leasehold_store::clock;
use parking_lot::{Condvar, Mutex};
use serde::Serialize;
use sha2::{Digest, Sha256};

const MAX_QUEUED_EVENTS: usize = 16_384;

#[derive(Debug, Clone, Copy, Serialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum HoldKind {
    Lock,
    Leader,
    Job,
    Dapr,
}

/// A hold log entry, to be serialized as JSON. It never contains a token. `docs/http.md` lists its
/// fields.
#[derive(Debug, Clone, Default, Serialize)]
pub struct HoldEvent {
    time: String,
    event: &'static str,
    #[serde(skip_serializing_if = "Option::is_none")]
    kind: Option<HoldKind>,
    #[serde(skip_serializing_if = "Option::is_none")]
    key: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    hold: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    fence: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    owner: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    note: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    caller: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    ttl_ms: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    held_ms: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    reason: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    events: Option<u64>,
}

impl HoldEvent {
    /// Creates an event for a hold. The claim id is hashed, because anyone who knows it could
    /// release the hold.
    fn about(key: &Key, claim: &ClaimId) -> Self {
        let hash = Sha256::digest(claim.as_bytes());
        let short = hash.iter().take(8).fold(0_u64, |short, byte| (short << 8) | u64::from(*byte));
        Self { key: Some(key.to_string()), hold: Some(format!("{short:016x}")), ..Self::default() }
    }
}

/// An ordered queue of a gateway's hold events.
///
/// Pass a clone in [`Settings::hold_log`](crate::Settings::hold_log), and read the events on your
/// own thread.
#[derive(Debug, Clone, Default)]
pub struct HoldEvents(Arc<(Mutex<EventQueue>, Condvar)>);

#[derive(Debug, Default)]
struct EventQueue {
    events: VecDeque<HoldEvent>,
    has_ended: bool,
}

impl HoldEvents {
    /// Blocks until the next event. Returns `None` once the gateway has stopped and the queue is
    /// empty.
    #[must_use]
    pub fn wait(&self) -> Option<HoldEvent> {
        let (queue, changed) = &*self.0;
        let mut queue = queue.lock();
        changed.wait_while(&mut queue, |queue| queue.events.is_empty() && !queue.has_ended);
        queue.events.pop_front()
    }

    fn push(&self, name: &'static str, event: HoldEvent) {
        let micros = i64::try_from(clock::wall_micros()).unwrap_or_default();
        let time = format!("{:.3}", jiff::Timestamp::from_microsecond(micros).unwrap_or_default());
        let (queue, changed) = &*self.0;
        let events = &mut queue.lock().events;
        if events.len() < MAX_QUEUED_EVENTS {
            events.push_back(HoldEvent { time, event: name, ..event });
        } else if let Some(dropped) = events.back_mut().and_then(|last| last.events.as_mut()) {
            *dropped += 1;
        } else {
            let count = HoldEvent { events: Some(1), ..HoldEvent::default() };
            events.push_back(HoldEvent { time, event: "dropped", ..count });
        }
        changed.notify_one();
    }
}

/// The writing side of the hold log. It does nothing until it has a reader.
#[derive(Debug, Default)]
pub(crate) struct HoldLog {
    events: OnceLock<HoldEvents>,
    /// The event and time of each grant made here. A release is logged with these details, because
    /// its request contains neither the fencing token nor the owner.
    grants: Mutex<HashMap<ClaimId, (HoldEvent, Moment)>>,
}

impl HoldLog {
    pub(crate) fn begin(&self, events: HoldEvents) {
        let _ = self.events.set(events);
    }

    pub(crate) fn end(&self) {
        if let Some(HoldEvents(shared)) = self.events.get() {
            shared.0.lock().has_ended = true;
            shared.1.notify_all();
        }
    }

    /// Logs a claim if it was granted. A repeated request for the same claim is logged only once.
    pub(crate) fn claimed(
        &self,
        kind: HoldKind,
        caller: &str,
        owner: Option<&str>,
        claimed: &Claimed,
        note: Option<&str>,
    ) {
        let (Some(events), Claimed::Held(grant, _)) = (self.events.get(), claimed) else { return };
        let event = HoldEvent {
            kind: Some(kind),
            fence: grant.fence().map(Fence::get),
            owner: Some(owner.unwrap_or(caller).to_owned()),
            note: note.map(ToOwned::to_owned),
            caller: Some(caller.to_owned()),
            ttl_ms: Some(millis(grant.ttl())),
            ..HoldEvent::about(grant.key(), grant.claim_id())
        };
        if self.grants.lock().insert(*grant.claim_id(), (event.clone(), clock::now())).is_none() {
            events.push("grant", event);
        }
    }

    /// Logs a release. Another gateway may have granted the hold.
    pub(crate) fn released(&self, kind: HoldKind, caller: &str, key: &Key, claim: &ClaimId) {
        let Some(events) = self.events.get() else { return };
        let unknown = || HoldEvent { kind: Some(kind), ..HoldEvent::about(key, claim) };
        let event = self.take_grant(claim).unwrap_or_else(unknown);
        events.push("release", HoldEvent { caller: Some(caller.to_owned()), ..event });
    }

    pub(crate) fn broke(&self, caller: &str, key: &Key, holder: &Party, reason: &str) {
        let (Some(events), Some(claim)) = (self.events.get(), &holder.claim) else { return };
        let event = HoldEvent {
            fence: holder.fence.map(Fence::get),
            owner: Some(holder.owner.as_str().to_owned()),
            caller: Some(caller.to_owned()),
            held_ms: holder.age.map(millis),
            reason: Some(reason.to_owned()),
            ..self.take_grant(claim).unwrap_or_else(|| HoldEvent::about(key, claim))
        };
        events.push("break", event);
    }

    /// Logs the event `name` when one of this gateway's grants ends without a caller's request.
    pub(crate) fn ended_without_request(&self, name: &'static str, claim: &ClaimId) {
        if let (Some(events), Some(event)) = (self.events.get(), self.take_grant(claim)) {
            events.push(name, HoldEvent { caller: None, ..event });
        }
    }

    /// Forgets one of this gateway's grants, and returns its event with the hold's duration.
    pub(crate) fn take_grant(&self, claim: &ClaimId) -> Option<HoldEvent> {
        let (grant, began) = self.grants.lock().remove(claim)?;
        Some(HoldEvent { held_ms: Some(millis(clock::now().since(began))), ..grant })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_reader_that_stands_still_is_told_what_it_lost() {
        let (log, events) = (HoldLog::default(), HoldEvents::default());
        log.begin(events.clone());
        let (key, claim) = (Key::new("k").unwrap(), ClaimId::from_random([7; 16]));
        for _ in 0..MAX_QUEUED_EVENTS + 5 {
            log.released(HoldKind::Lock, "a", &key, &claim);
        }
        log.end();
        let read: Vec<_> = std::iter::from_fn(|| events.wait()).collect();
        assert_eq!(read.len(), MAX_QUEUED_EVENTS + 1);
        assert_eq!(
            (read[MAX_QUEUED_EVENTS].event, read[MAX_QUEUED_EVENTS].events),
            ("dropped", Some(5))
        );
    }
}
