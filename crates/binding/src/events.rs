//! The events of a key or an office, as the streams of the gateway have them.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use leasehold::change::{Change, changes};
use leasehold::store::Store;
use leasehold::{Fence, Key, Line, Moment, Observed, OfficeObserver, clock};
use leasehold_json::{Leader, shown_note};
use serde_json::{Value, json};
use tokio::sync::Mutex;

use crate::engine::Engine;
use crate::locks::valid;
use crate::problem::{ANSWER, Problem, Result, within};

/// The time between two looks.
const PAUSE: Duration = Duration::from_millis(500);

/// A stream without an end. It looks at the store only while somebody waits for an event.
#[derive(Debug)]
pub struct Events(Mutex<Watch>);

#[derive(Debug)]
struct Watch {
    key: Key,
    subject: Subject,
    news: VecDeque<Value>,
    next_look: Moment,
    is_in_trouble: bool,
}

#[derive(Debug)]
enum Subject {
    Line(Arc<dyn Store>, Option<Line>),
    Office(Box<OfficeObserver>),
}

impl Engine {
    /// The present holders and waiters of a key, and then each change.
    pub fn events(&self, key: &str) -> Result<Events> {
        Ok(Events::of(valid(key)?, Subject::Line(Arc::clone(self.reader.store()), None)))
    }

    /// The present leader, and then each change.
    pub fn observe(&self, key: &str) -> Result<Events> {
        let observer = self.reader.election(key)?.observer();
        Ok(Events::of(valid(key)?, Subject::Office(Box::new(observer))))
    }
}

impl Events {
    fn of(key: Key, subject: Subject) -> Self {
        let (news, next_look) = (VecDeque::new(), Moment::ORIGIN);
        Self(Mutex::new(Watch { key, subject, news, next_look, is_in_trouble: false }))
    }

    /// Waits for the next event. Trouble that may pass is the event `trouble`. Cancel safe.
    pub async fn next(&self) -> Result<Value> {
        let watch = &mut *self.0.lock().await;
        loop {
            if let Some(mut event) = watch.news.pop_front() {
                event["key"] = watch.key.as_str().into();
                return Ok(event);
            }
            tokio::time::sleep(watch.next_look.since(clock::now())).await;
            let looked = within(ANSWER, watch.subject.look(&watch.key)).await;
            watch.next_look = clock::now() + PAUSE;
            let was_in_trouble = std::mem::replace(&mut watch.is_in_trouble, looked.is_err());
            match looked {
                Ok(news) => watch.news.extend(news),
                Err(error) if !error.is_transient() => return Err(error.into()),
                Err(_) if was_in_trouble => {}
                Err(error) => {
                    let problem = Problem::from(error).answer();
                    watch.news.push_back(json!({ "event": "trouble", "problem": problem }));
                }
            }
        }
    }
}

impl Subject {
    async fn look(&mut self, key: &Key) -> leasehold::Result<Vec<Value>> {
        match self {
            Self::Office(observer) => Ok(observer.look().await?.iter().map(of_office).collect()),
            Self::Line(store, seen) => {
                let line = store.inspect(key).await?;
                let news = changes(seen.as_ref(), &line).into_iter().map(of_line).collect();
                *seen = Some(line);
                Ok(news)
            }
        }
    }
}

fn of_office(observed: &Observed) -> Value {
    match observed {
        Observed::Leads(leader) => {
            let mut event = json!(Leader::from(leader));
            event["event"] = "leads".into();
            event
        }
        Observed::Missed(changes) => json!({ "event": "missed", "changes": changes }),
        _ => json!({ "event": "vacant" }),
    }
}

fn of_line(change: Change<'_>) -> Value {
    let (name, party) = match change {
        Change::Held(party) => ("held", party),
        Change::Ended(party) => ("ended", party),
        Change::Waiting(party) => ("waiting", party),
        Change::GaveUp(party) => ("gave_up", party),
        Change::Free => return json!({ "event": "free" }),
    };
    let (owner, note) = (party.owner.as_str(), shown_note(&party.note));
    let mut event = json!({ "event": name, "owner": owner, "note": note });
    if let Some(fence) = party.fence.map(Fence::get) {
        event["fence"] = fence.into();
    }
    event
}
