//! Polls a lock or an election, and turns its changes into serializable events.
//!
//! In the names here, a *line* is a lock's holders and waiters, and an *office* is an election.

use std::sync::Arc;

use crate::json::shown_note;
use leasehold::internal::change::{Change, changes};
use leasehold::store::Store;
use leasehold::{Client, Fence, Key, Line, Note, Observed, OfficeObserver, Party, Result};
use serde::Serialize;
use serde_json::Value;
use utoipa::ToSchema;
use utoipa::openapi::schema::{OneOfBuilder, RefBuilder};
use utoipa::openapi::{Object, Type};

/// An event. Fields that do not apply are omitted.
#[derive(Debug, Clone, Serialize, ToSchema)]
pub struct Event {
    /// For a key: `held`, `ended`, `waiting`, `gave_up` or `free`. For an election: `leads`,
    /// `vacant` or `missed`. For both: `trouble` if the store is not responding or may have lost
    /// track of the holder. The stream continues after `trouble`.
    pub event: &'static str,
    /// The key.
    pub key: String,
    /// The holder's fencing token, or the leader's term.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub fence: Option<u64>,
    /// The name of the holder, waiter or leader.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub owner: Option<String>,
    /// The note of the holder, waiter or leader.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub note: Option<String>,
    /// How many changes were missed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub changes: Option<u64>,
    /// The reason for a `trouble` event.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(schema_with = problem_schema)]
    pub problem: Option<Value>,
}

/// The schema of the `problem` field. The gateway and the native packages each have their own error
/// body, so there is no Rust type to derive it from. It names the gateway's `Problem` schema.
fn problem_schema() -> OneOfBuilder {
    let problem = RefBuilder::new().ref_location_from_schema_name("Problem");
    let problem = problem.description(Some("The reason for a `trouble` event."));
    OneOfBuilder::new().item(problem.build()).item(Object::with_type(Type::Null))
}

impl Event {
    /// Creates an event without a holder, waiter or leader.
    #[must_use]
    pub fn new(event: &'static str, key: &Key) -> Self {
        let key = key.to_string();
        Self { event, key, fence: None, owner: None, note: None, changes: None, problem: None }
    }

    /// Creates the `trouble` event, which reports a store error.
    #[must_use]
    pub fn trouble(key: &Key, problem: Value) -> Self {
        Self { problem: Some(problem), ..Self::new("trouble", key) }
    }

    fn about(self, fence: Option<Fence>, owner: &Note, note: &Note) -> Self {
        let (owner, note) = (Some(owner.as_str().to_owned()), Some(shown_note(note)));
        Self { fence: fence.map(Fence::get), owner, note, ..self }
    }

    /// Returns the events between two snapshots of a queue. Without `before`, they describe the
    /// current state.
    fn of_line(key: &Key, before: Option<&Line>, now: &Line) -> Vec<Self> {
        let event = |change| match event_of(change) {
            (name, Some(who)) => Self::new(name, key).about(who.fence, &who.owner, &who.note),
            (name, None) => Self::new(name, key),
        };
        changes(before, now).into_iter().map(event).collect()
    }

    /// Creates the event for a change of leader.
    #[must_use]
    pub fn of_office(key: &Key, observed: &Observed) -> Self {
        match observed {
            Observed::Leads(who) => Self::new("leads", key).about(who.term, &who.owner, &who.note),
            Observed::Missed(count) => Self { changes: Some(*count), ..Self::new("missed", key) },
            _ => Self::new("vacant", key),
        }
    }
}

/// Returns the event name for a queue change, and the holder or waiter that it concerns.
#[must_use]
pub const fn event_of(change: Change<'_>) -> (&'static str, Option<&Party>) {
    match change {
        Change::Held(party) => ("held", Some(party)),
        Change::Ended(party) => ("ended", Some(party)),
        Change::Waiting(party) => ("waiting", Some(party)),
        Change::GaveUp(party) => ("gave_up", Some(party)),
        Change::Free => ("free", None),
    }
}

/// Polls a lock or an election, and reports its changes as events.
#[derive(Debug)]
pub struct Watch {
    /// The key.
    pub key: Key,
    subject: Subject,
}

#[derive(Debug)]
enum Subject {
    /// A lock, with its queue at the last poll.
    Line(Arc<dyn Store>, Option<Line>),
    /// An election, with its last event.
    Office(Box<OfficeObserver>, Option<Event>),
}

impl Watch {
    /// Watches a key's holders and waiters.
    #[must_use]
    pub fn line(client: &Client, key: Key) -> Self {
        Self { key, subject: Subject::Line(Arc::clone(client.store()), None) }
    }

    /// Watches an election's leader.
    pub fn office(client: &Client, key: Key) -> Result<Self> {
        let observer = Box::new(client.election(key.clone())?.observer());
        Ok(Self { key, subject: Subject::Office(observer, None) })
    }

    /// Whether this watches an election.
    #[must_use]
    pub const fn is_office(&self) -> bool {
        matches!(self.subject, Subject::Office(..))
    }

    /// Polls the store, and returns the events since the last poll. This method is cancel safe.
    pub async fn look(&mut self) -> Result<Vec<Event>> {
        let key = &self.key;
        match &mut self.subject {
            Subject::Line(store, seen) => {
                let line =
                    leasehold::internal::inspect_after(store.as_ref(), key, seen.as_ref()).await?;
                let news = Event::of_line(key, seen.as_ref(), &line);
                *seen = Some(line);
                Ok(news)
            }
            Subject::Office(observer, last) => {
                let news = observer.look().await?;
                let news: Vec<_> = news.iter().map(|it| Event::of_office(key, it)).collect();
                *last = news.last().or(last.as_ref()).cloned();
                Ok(news)
            }
        }
    }

    /// Returns events that describe the state at the last poll.
    #[must_use]
    pub fn state(&self) -> Vec<Event> {
        match &self.subject {
            Subject::Line(_, seen) => {
                seen.iter().flat_map(|line| Event::of_line(&self.key, None, line)).collect()
            }
            Subject::Office(_, last) => last.iter().cloned().collect(),
        }
    }
}
