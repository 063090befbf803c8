//! In-process queues, so that only one of a client's waiters for a key polls a gateway at a time.
//! Each poll occupies a connection, and a gateway limits how many a caller may have.

use std::collections::HashMap;
use std::sync::{Arc, Weak};
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

/// A queue exists while a caller is in it.
#[derive(Debug, Default)]
pub(crate) struct Queues(Mutex<HashMap<String, Weak<Semaphore>>>);

impl Queues {
    pub(crate) fn is_busy(&self, name: &str) -> bool {
        self.0.lock().get(name).is_some_and(|queue| queue.strong_count() > 0)
    }

    /// Waits until the earlier callers have dropped their permits, or returns `None` after `wait`.
    pub(crate) async fn enter(&self, name: &str, wait: Duration) -> Option<OwnedSemaphorePermit> {
        tokio::time::timeout(wait, self.queue(name).acquire_owned()).await.ok()?.ok()
    }

    fn queue(&self, name: &str) -> Arc<Semaphore> {
        let mut all = self.0.lock();
        if let Some(queue) = all.get(name).and_then(Weak::upgrade) {
            return queue;
        }
        if all.len() == all.capacity() {
            all.retain(|_, queue| queue.strong_count() > 0);
        }
        let queue = Arc::new(Semaphore::new(1));
        all.insert(name.to_owned(), Arc::downgrade(&queue));
        queue
    }
}
