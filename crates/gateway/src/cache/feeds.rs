//! Shared event streams. One task polls the store for each key or election, however many clients
//! subscribe to it.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use futures::stream::{self, Stream, StreamExt};
use leasehold::Key;
use leasehold_operations::{Event, Watch};
use parking_lot::Mutex;
use serde::Serialize;
use serde_json::json;
use tokio::sync::{Notify, broadcast};

use crate::problem::Problem;
use crate::trouble::StoreTrouble;
use crate::trouble::soon;

/// A subscriber that lags by more reports than this is disconnected.
const BEHIND: usize = 256;

/// A key or election that clients can subscribe to.
pub(crate) trait Followed: Send + 'static {
    fn pause(&self) -> Duration;

    fn key(&self) -> &Key;

    /// Polls the store for the events since the last poll. The future may be cancelled.
    fn look(&mut self) -> impl Future<Output = leasehold::Result<Vec<Event>>> + Send;

    fn state(&self) -> Vec<Event>;
}

impl Followed for Watch {
    fn pause(&self) -> Duration {
        Duration::from_millis(if self.is_office() { 500 } else { 1000 })
    }

    fn key(&self) -> &Key {
        &self.key
    }

    fn look(&mut self) -> impl Future<Output = leasehold::Result<Vec<Event>>> + Send {
        Self::look(self)
    }

    fn state(&self) -> Vec<Event> {
        Self::state(self)
    }
}

type Text = Arc<str>;

#[derive(Debug)]
pub(crate) struct Feeds {
    feeds: Mutex<HashMap<String, Feed>>,
    trouble: Arc<StoreTrouble>,
}

#[derive(Debug)]
struct Feed {
    reports: broadcast::Sender<Arc<FeedReport>>,
    came: Arc<Notify>,
    looks: u64,
    /// The poll that the newest subscriber is waiting for.
    awaited: u64,
}

#[derive(Debug)]
struct FeedReport {
    look: u64,
    /// An error is a serialized error event.
    told: Result<FeedEvents, Text>,
}

#[derive(Debug)]
struct FeedEvents {
    news: Vec<Text>,
    state: Vec<Text>,
}

/// Serializing strings and numbers cannot fail.
fn text(event: &impl Serialize) -> Text {
    serde_json::to_string(event).unwrap_or_default().into()
}

#[derive(Debug)]
struct Follower {
    reports: broadcast::Receiver<Arc<FeedReport>>,
    /// The first poll started after subscribing, or `None` once the initial state was sent. An
    /// earlier poll could be older than a response that the client has already seen.
    first: Option<u64>,
    in_trouble: bool,
}

impl Follower {
    /// Returns the next events, possibly none, or `None` if the client lagged too far.
    async fn next(&mut self) -> Option<Vec<Text>> {
        let report = self.reports.recv().await.ok()?;
        Some(match (&report.told, self.first) {
            (Err(_), _) if self.in_trouble => Vec::new(),
            (Err(trouble), _) => {
                self.in_trouble = true;
                vec![Arc::clone(trouble)]
            }
            (Ok(_), Some(first)) if report.look < first => Vec::new(),
            (Ok(events), first) => {
                (self.first, self.in_trouble) = (None, false);
                if first.is_some() { events.state.clone() } else { events.news.clone() }
            }
        })
    }
}

impl Feeds {
    pub(crate) fn new(trouble: Arc<StoreTrouble>) -> Self {
        Self { feeds: Mutex::default(), trouble }
    }

    /// Streams a subject's state, no older than this call, and then its changes. `followed` is only
    /// used if the subject has no feed yet. The stream closes if the client lags too far.
    pub(crate) fn follow<F: Followed>(
        self: &Arc<Self>,
        subject: String,
        followed: F,
    ) -> impl Stream<Item = Text> + Send + use<F> {
        let mut feeds = self.feeds.lock();
        let feed = feeds.entry(subject.clone()).or_insert_with(|| {
            let (reports, came) = (broadcast::Sender::new(BEHIND), Arc::new(Notify::new()));
            let (sender, coming) = (reports.clone(), Arc::clone(&came));
            tokio::spawn(Arc::clone(self).keep(subject, sender, coming, followed));
            Feed { reports, came, looks: 0, awaited: 0 }
        });
        feed.awaited = feed.looks + 1;
        feed.came.notify_one();
        let (reports, first) = (feed.reports.subscribe(), Some(feed.awaited));
        let reader = Follower { reports, first, in_trouble: false };
        let next = async |mut reader: Follower| Some((reader.next().await?, reader));
        stream::unfold(reader, next).flat_map(stream::iter)
    }

    async fn keep<F: Followed>(
        self: Arc<Self>,
        subject: String,
        reports: broadcast::Sender<Arc<FeedReport>>,
        came: Arc<Notify>,
        mut followed: F,
    ) {
        // The last poll that was broadcast. All earlier subscribers have the state.
        let mut told = 0;
        loop {
            tokio::select! {
                () = tokio::time::sleep(followed.pause()) => {}
                () = came.notified() => {}
                () = reports.closed() => {}
            }
            let (look, is_awaited) = {
                let mut feeds = self.feeds.lock();
                if reports.receiver_count() == 0 {
                    feeds.remove(&subject);
                    return;
                }
                let Some(feed) = feeds.get_mut(&subject) else { return };
                feed.looks += 1;
                (feed.looks, feed.awaited > told)
            };
            let looked = tokio::select! {
                looked = soon(followed.look()) => looked,
                () = reports.closed() => continue,
            };
            self.trouble.note(&looked);
            let report = match looked {
                Ok(news) if news.is_empty() && !is_awaited => continue,
                Ok(news) => {
                    told = look;
                    // Omit the state if possible. For a long queue it takes megabytes, and a slow
                    // client retains up to `BEHIND` reports.
                    let state = if is_awaited { followed.state() } else { Vec::new() };
                    let events = [news, state];
                    let [news, state] = events.map(|events| events.iter().map(text).collect());
                    Ok(FeedEvents { news, state })
                }
                Err(error) => {
                    // Recent subscribers still need the state.
                    told = 0;
                    Err(text(&Event::trouble(followed.key(), json!(Problem::from(error)))))
                }
            };
            // Without subscribers, the next iteration exits.
            let _ = reports.send(Arc::new(FeedReport { look, told: report }));
        }
    }
}

#[cfg(test)]
mod tests {
    use futures::stream::BoxStream;
    use leasehold::{Error, ErrorKind};
    use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};

    use super::*;

    /// A poll's result: an event name, or `None` for no change.
    type Answer = leasehold::Result<Option<&'static str>>;

    /// A subject whose poll results the test supplies.
    struct Script {
        key: Key,
        began: UnboundedSender<()>,
        answers: UnboundedReceiver<Answer>,
        state: Vec<Event>,
    }

    impl Followed for Script {
        fn pause(&self) -> Duration {
            Duration::from_millis(1)
        }

        fn key(&self) -> &Key {
            &self.key
        }

        async fn look(&mut self) -> leasehold::Result<Vec<Event>> {
            let _ = self.began.send(());
            let Some(answer) = self.answers.recv().await else {
                return std::future::pending().await;
            };
            let news = answer?.into_iter().map(|name| Event::new(name, &self.key));
            let news: Vec<_> = news.collect();
            if !news.is_empty() {
                self.state.clone_from(&news);
            }
            Ok(news)
        }

        fn state(&self) -> Vec<Event> {
            self.state.clone()
        }
    }

    fn script() -> (UnboundedReceiver<()>, UnboundedSender<Answer>, Script) {
        let ((began, beginnings), (answer, answers)) = (unbounded_channel(), unbounded_channel());
        let key = Key::new("k").unwrap();
        (beginnings, answer, Script { key, began, answers, state: Vec::new() })
    }

    async fn name(stream: &mut BoxStream<'_, Text>) -> Option<String> {
        let text = stream.next().await?;
        let event: serde_json::Value = serde_json::from_str(&text).unwrap();
        assert_eq!(event["key"], "k", "each event has it: {event}");
        Some(event["event"].as_str().unwrap().to_owned())
    }

    fn follow(feeds: &Arc<Feeds>, script: Script) -> BoxStream<'static, Text> {
        feeds.follow("k".to_owned(), script).boxed()
    }

    /// A client that has seen a leader resign must not then be told that it still leads.
    #[tokio::test]
    async fn a_new_client_is_told_no_state_from_before_it_came() {
        let feeds = Arc::new(Feeds::new(Arc::default()));
        let (mut began, answer, looks) = script();
        let mut first = follow(&feeds, looks);
        answer.send(Ok(Some("leads"))).unwrap();
        assert_eq!(name(&mut first).await.as_deref(), Some("leads"));
        for _ in 0..2 {
            began.recv().await.unwrap();
        }
        // The second poll has already started, so its result may be stale.
        let mut second = follow(&feeds, script().2);
        for event in ["leads", "vacant"] {
            answer.send(Ok(Some(event))).unwrap();
            assert_eq!(name(&mut first).await.as_deref(), Some(event));
        }
        assert_eq!(name(&mut second).await.as_deref(), Some("vacant"));
    }

    /// A change in a queue of 10,000 waiters must not generate 10,000 unused events.
    #[tokio::test]
    async fn only_a_report_for_a_new_client_has_the_state() {
        let feeds = Arc::new(Feeds::new(Arc::default()));
        let (_began, answer, looks) = script();
        let mut client = follow(&feeds, looks);
        let mut reports = feeds.feeds.lock()["k"].reports.subscribe();
        for (event, has_state) in [("held", true), ("free", false)] {
            answer.send(Ok(Some(event))).unwrap();
            assert_eq!(name(&mut client).await.as_deref(), Some(event));
            let report = reports.recv().await.unwrap();
            let events = report.told.as_ref().unwrap();
            assert_eq!((events.news.len(), !events.state.is_empty()), (1, has_state), "{event}");
        }
    }

    #[tokio::test]
    async fn clients_share_a_feed_through_trouble() {
        let feeds = Arc::new(Feeds::new(Arc::default()));
        let (mut began, answer, looks) = script();
        let mut first = follow(&feeds, looks);
        answer.send(Ok(Some("held"))).unwrap();
        assert_eq!(name(&mut first).await.as_deref(), Some("held"));
        let mut second = follow(&feeds, script().2);
        // One of these polls may have started before the second client subscribed.
        for _ in 0..2 {
            answer.send(Ok(None)).unwrap();
        }
        assert_eq!(name(&mut second).await.as_deref(), Some("held"), "the present state");

        for _ in 0..2 {
            answer.send(Err(Error::new(ErrorKind::Unavailable, "look", "away"))).unwrap();
        }
        answer.send(Ok(Some("free"))).unwrap();
        for client in [&mut first, &mut second] {
            assert_eq!(name(client).await.as_deref(), Some("trouble"), "once");
            assert_eq!(name(client).await.as_deref(), Some("free"));
        }

        drop((first, second));
        while began.recv().await.is_some() {}
        assert!(feeds.feeds.lock().is_empty());
    }
}
