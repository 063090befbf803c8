//! Queues statements that need the same database lock, so that only one blocks on the server and
//! the rest wait in this process.

use std::collections::HashMap;
use std::sync::Arc;

use parking_lot::Mutex;
use tokio::sync::OwnedMutexGuard;

type StatementQueue = Arc<tokio::sync::Mutex<()>>;

#[derive(Debug, Default)]
pub(super) struct StatementQueues(Mutex<HashMap<String, StatementQueue>>);

impl StatementQueues {
    /// Whether a statement is already blocked on `subject` (a key or session), so that another
    /// would block too.
    pub(super) fn is_busy(&self, subject: &str) -> bool {
        self.0.lock().contains_key(subject)
    }

    /// Waits for the statements ahead. Later ones wait until the returned guard is dropped.
    pub(super) async fn turn<'a>(&'a self, subject: &'a str) -> StatementTurn<'a> {
        let queue = self.0.lock().entry(subject.to_owned()).or_default().clone();
        // Create the guard before waiting, so that cancellation also removes an empty queue.
        let mut turn = StatementTurn { queues: self, subject, guard: None };
        turn.guard = Some(queue.lock_owned().await);
        turn
    }
}

#[derive(Debug)]
pub(super) struct StatementTurn<'a> {
    queues: &'a StatementQueues,
    subject: &'a str,
    guard: Option<OwnedMutexGuard<()>>,
}

impl Drop for StatementTurn<'_> {
    fn drop(&mut self) {
        let mut queues = self.queues.0.lock();
        self.guard = None;
        // Remove an unused queue. Any other waiter would hold a reference to it.
        if queues.get(self.subject).is_some_and(|queue| Arc::strong_count(queue) == 1) {
            queues.remove(self.subject);
        }
    }
}

#[cfg(test)]
mod tests {
    use futures::future::FutureExt;

    use super::*;

    #[tokio::test]
    async fn one_asks_at_a_time_and_the_last_leaves_nothing() {
        let queues = StatementQueues::default();
        assert!(!queues.is_busy("k"));
        let first = queues.turn("k").await;
        assert!(queues.is_busy("k") && !queues.is_busy("other"));
        let mut second = Box::pin(queues.turn("k"));
        let mut given_up = Box::pin(queues.turn("k"));
        assert!(second.as_mut().now_or_never().is_none());
        assert!(given_up.as_mut().now_or_never().is_none());
        drop(first);
        let second = second.await;
        drop(given_up);
        assert!(queues.is_busy("k"));
        drop(second);
        assert!(!queues.is_busy("k"));
    }
}
