//! Tracks the lock requests that servers have not responded to yet. Each may still win that
//! server's vote, which then has to be released.
//!
//! An attempt does not wait for the slowest servers. If the process exited right away, they would
//! keep its vote for a TTL, so closing a session waits briefly for them.

use std::collections::HashMap;
use std::time::Duration;

use leasehold_redis::session::SessionTerms;
use parking_lot::Mutex;
use tokio::sync::watch::{Sender, channel};

/// Limits how long a hung server can delay a program's exit.
const MAX_CLOSE_WAIT: Duration = Duration::from_millis(250);

/// One watch channel per session that this handle opened. Each request in flight holds a receiver,
/// and the value says whether the session is closed.
#[derive(Debug, Default)]
pub(super) struct InFlightVotes(Mutex<HashMap<String, Sender<bool>>>);

impl InFlightVotes {
    pub(super) fn open(&self, terms: &SessionTerms) {
        self.0.lock().insert(terms.channel().to_owned(), channel(false).0);
    }

    /// Returns the session's watch channel. A request subscribes to it before it is sent.
    pub(super) fn counter(&self, terms: &SessionTerms) -> Option<Sender<bool>> {
        self.0.lock().get(terms.channel()).cloned()
    }

    /// Forgets the session immediately. The returned future waits for its requests.
    pub(super) fn close(&self, terms: &SessionTerms) -> impl Future<Output = ()> + Send + use<> {
        let counter = self.0.lock().remove(terms.channel());
        // The caller may have only a quarter of the TTL to close the session.
        let timeout = MAX_CLOSE_WAIT.min(terms.ttl() / 8);
        async move {
            if let Some(counter) = counter {
                counter.send_replace(true);
                let _ = tokio::time::timeout(timeout, counter.closed()).await;
            }
        }
    }
}
