//! Event streams for keys and elections, in the gateway's format.

use std::collections::VecDeque;
use std::time::Duration;

use leasehold::{Moment, clock};
use leasehold_operations::{Event, Watch};
use serde_json::{Value, json};
use tokio::sync::Mutex;

use crate::engine::Engine;
use crate::locks::parse_key;
use crate::problem::{ANSWER, Problem, Result, with_timeout};

const POLL_INTERVAL: Duration = Duration::from_millis(500);

/// An endless event stream. It only polls the store while a caller is waiting for an event.
#[derive(Debug)]
pub struct Events(Mutex<Feed>);

#[derive(Debug)]
struct Feed {
    watch: Watch,
    pending: VecDeque<Event>,
    next_poll: Moment,
    is_failing: bool,
}

impl Engine {
    /// Streams a key's current holders and waiters, followed by each change.
    pub fn events(&self, key: &str) -> Result<Events> {
        Ok(Events::of(Watch::line(&self.reader, parse_key(key)?)))
    }

    /// Streams an election's current leader, followed by each change.
    pub fn observe(&self, key: &str) -> Result<Events> {
        Ok(Events::of(Watch::office(&self.reader, parse_key(key)?)?))
    }
}

impl Events {
    fn of(watch: Watch) -> Self {
        let (pending, next_poll) = (VecDeque::new(), Moment::ORIGIN);
        Self(Mutex::new(Feed { watch, pending, next_poll, is_failing: false }))
    }

    /// Waits for the next event. A transient error is reported as a `trouble` event. Cancel safe.
    pub async fn next(&self) -> Result<Value> {
        let feed = &mut *self.0.lock().await;
        loop {
            if let Some(event) = feed.pending.pop_front() {
                let mut answer = json!(event);
                if event.event == "leads" {
                    // Unlike the gateway, the engine reports an unknown term as `null`.
                    answer["fence"] = event.fence.into();
                }
                return Ok(answer);
            }
            tokio::time::sleep(feed.next_poll.since(clock::now())).await;
            let polled = with_timeout(ANSWER, feed.watch.look()).await;
            feed.next_poll = clock::now() + POLL_INTERVAL;
            let was_failing = std::mem::replace(&mut feed.is_failing, polled.is_err());
            match polled {
                Ok(pending) => feed.pending.extend(pending),
                Err(error) if !error.is_transient() => return Err(error.into()),
                Err(_) if was_failing => {}
                Err(error) => {
                    let problem = Problem::from(error).answer();
                    feed.pending.push_back(Event::trouble(&feed.watch.key, problem));
                }
            }
        }
    }
}
