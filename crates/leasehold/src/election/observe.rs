//! Polls an election's leader and its record of recent changes, and turns them into events.

use std::time::Duration;

use futures::stream::{self, Stream, StreamExt as _};
use leasehold_core::{Fence, Note};
use leasehold_store::error::{Error, Result};

use super::history::{HistoryCursor, OfficeChange};
use super::{Election, Leadership, Observed};

const POLL_INTERVAL: Duration = Duration::from_millis(500);

/// An election observer that polls on demand, for example right after the leader fails to respond.
/// [`Election::observe`] polls automatically.
///
/// ```
/// # leasehold::doc_test(async {
/// # let client = leasehold::Client::open("memory:")?;
/// use leasehold::Observed;
///
/// let office = client.election("scheduler")?;
/// let mut observer = office.observer();
/// assert_eq!(observer.look().await?, [Observed::Vacant]);
/// assert!(observer.look().await?.is_empty(), "nothing has changed");
/// # client.close().await
/// # });
/// ```
#[derive(Debug)]
pub struct OfficeObserver {
    election: Election,
    /// `None` before the first poll.
    seen: Option<HistoryCursor>,
    /// The last event, unless changes were missed since.
    latest: Option<Observed>,
    /// Events not yet returned to the caller.
    news: Vec<Observed>,
}

impl OfficeObserver {
    pub(super) fn new(election: &Election) -> Self {
        Self { election: election.clone(), seen: None, latest: None, news: Vec::new() }
    }

    /// Returns the events since the previous call, in order. The first call's last event is the
    /// current state. Later calls return nothing if nothing changed.
    ///
    /// The resulting state is at least as recent as the start of this call.
    ///
    /// Cancel safe: the next call returns the events.
    ///
    /// # Errors
    ///
    /// Fails if a store request fails. The next call returns the events.
    pub async fn look(&mut self) -> Result<Vec<Observed>> {
        // The record may name a leader that has since left, so read the holder again.
        if self.read().await? {
            self.read().await?;
        }
        Ok(std::mem::take(&mut self.news))
    }

    /// Reads the leader and then the history, which must not be older than that leader. Returns
    /// whether there were changes.
    async fn read(&mut self) -> Result<bool> {
        if self.seen.is_none() {
            // Read the history first, so that every later leader appears as a change.
            self.seen = self.election.history().await?.map(|history| history.cursor());
        }
        let leader = self.election.leader().await?;
        let history = self.election.history().await?;
        let mut is_changed = false;
        if let (Some(history), Some(seen)) = (&history, self.seen) {
            let (missed, changes) = history.since(seen);
            if missed > 0 {
                self.news.push(Observed::Missed(missed));
                self.latest = None;
            }
            for change in changes {
                self.push_event(change.into());
                is_changed = true;
            }
            self.seen = Some(history.cursor());
        }
        // If the history changed, it may be newer than `leader`, so leave that to the next read.
        if !is_changed {
            let has_resigned = |leader: &Leadership| {
                history.as_ref().is_some_and(|history| history.has_resigned(leader))
            };
            let leader = leader.filter(|leader| !has_resigned(leader));
            self.push_event(leader.map_or(Observed::Vacant, Observed::Leads));
        }
        Ok(is_changed)
    }

    fn push_event(&mut self, event: Observed) {
        if self.latest.as_ref() != Some(&event) {
            self.latest = Some(event.clone());
            self.news.push(event);
        }
    }
}

pub(super) fn events(
    observer: OfficeObserver,
) -> impl Stream<Item = Result<Observed>> + Send + Unpin {
    let next = |(observer, pause): (Option<OfficeObserver>, Duration)| async move {
        let mut observer = observer?;
        tokio::time::sleep(pause).await;
        let looked = observer.look().await;
        let continues = looked.as_ref().err().is_none_or(Error::is_transient);
        Some((looked, (continues.then_some(observer), POLL_INTERVAL)))
    };
    let looks = stream::unfold((Some(observer), Duration::ZERO), next);
    Box::pin(looks.flat_map(|looked| {
        let events: Vec<Result<Observed>> = match looked {
            Ok(news) => news.into_iter().map(Ok).collect(),
            Err(error) => vec![Err(error)],
        };
        stream::iter(events)
    }))
}

impl From<&OfficeChange> for Observed {
    fn from(change: &OfficeChange) -> Self {
        if change.resigned {
            return Self::Vacant;
        }
        // These were valid notes when they were written.
        let note = |text: &str| Note::new(text).unwrap_or_default();
        Self::Leads(Leadership {
            term: Some(Fence::new(change.term)),
            owner: note(&change.owner),
            note: note(&change.note),
        })
    }
}
