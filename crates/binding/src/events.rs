//! Event streams for keys and elections, in the gateway's format.

use std::collections::VecDeque;
use std::time::Duration;

use leasehold::{Moment, clock};
use leasehold_operations::{Event, Watch};
use serde_json::{Value, json};
use tokio::sync::Mutex;

use crate::engine::Engine;
use crate::locks::valid;
use crate::problem::{ANSWER, Problem, Result, within};

const PAUSE: Duration = Duration::from_millis(500);

/// An endless event stream. It only polls the store while a caller is waiting for an event.
#[derive(Debug)]
pub struct Events(Mutex<Feed>);

#[derive(Debug)]
struct Feed {
    watch: Watch,
    news: VecDeque<Event>,
    next_look: Moment,
    is_in_trouble: bool,
}

impl Engine {
    /// Streams a key's current holders and waiters, followed by each change.
    pub fn events(&self, key: &str) -> Result<Events> {
        Ok(Events::of(Watch::line(&self.reader, valid(key)?)))
    }

    /// Streams an election's current leader, followed by each change.
    pub fn observe(&self, key: &str) -> Result<Events> {
        Ok(Events::of(Watch::office(&self.reader, valid(key)?)?))
    }
}

impl Events {
    fn of(watch: Watch) -> Self {
        let (news, next_look) = (VecDeque::new(), Moment::ORIGIN);
        Self(Mutex::new(Feed { watch, news, next_look, is_in_trouble: false }))
    }

    /// Waits for the next event. A transient error is reported as a `trouble` event. Cancel safe.
    pub async fn next(&self) -> Result<Value> {
        let feed = &mut *self.0.lock().await;
        loop {
            if let Some(event) = feed.news.pop_front() {
                let mut answer = json!(event);
                if event.event == "leads" {
                    // Unlike the gateway, the engine reports an unknown term as `null`.
                    answer["fence"] = event.fence.into();
                }
                return Ok(answer);
            }
            tokio::time::sleep(feed.next_look.since(clock::now())).await;
            let looked = within(ANSWER, feed.watch.look()).await;
            feed.next_look = clock::now() + PAUSE;
            let was_in_trouble = std::mem::replace(&mut feed.is_in_trouble, looked.is_err());
            match looked {
                Ok(news) => feed.news.extend(news),
                Err(error) if !error.is_transient() => return Err(error.into()),
                Err(_) if was_in_trouble => {}
                Err(error) => {
                    let problem = Problem::from(error).answer();
                    feed.news.push_back(Event::trouble(&feed.watch.key, problem));
                }
            }
        }
    }
}
