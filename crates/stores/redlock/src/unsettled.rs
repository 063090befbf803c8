//! The requests for a vote that were sent, and whose vote may still have to be given back.
//!
//! A try does not wait for the slowest servers. If the process then ended at once, these servers
//! would keep its vote for a TTL. So the end of a session waits a little for them.

use std::collections::HashMap;
use std::time::Duration;

use leasehold_redis::session::SessionTerms;
use parking_lot::Mutex;
use tokio::sync::watch::{Sender, channel};

/// The longest wait, so that a server that hangs delays the end of a program only a little.
const LONGEST: Duration = Duration::from_millis(250);

/// Has a counter for each session that this handle opened. Its receivers stand for the requests,
/// and its value says whether the session is closed.
#[derive(Debug, Default)]
pub(super) struct Unsettled(Mutex<HashMap<String, Sender<bool>>>);

impl Unsettled {
    pub(super) fn open(&self, terms: &SessionTerms) {
        self.0.lock().insert(terms.channel().to_owned(), channel(false).0);
    }

    /// A request subscribes to this counter before it is sent.
    pub(super) fn counter(&self, terms: &SessionTerms) -> Option<Sender<bool>> {
        self.0.lock().get(terms.channel()).cloned()
    }

    /// Forgets the session at once. The future waits for its requests.
    pub(super) fn close(&self, terms: &SessionTerms) -> impl Future<Output = ()> + Send + use<> {
        let counter = self.0.lock().remove(terms.channel());
        // The caller may have only a quarter of the TTL to close the session.
        let patience = LONGEST.min(terms.ttl() / 8);
        async move {
            if let Some(counter) = counter {
                counter.send_replace(true);
                let _ = tokio::time::timeout(patience, counter.closed()).await;
            }
        }
    }
}
