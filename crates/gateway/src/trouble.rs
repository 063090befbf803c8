//! Timeouts for store requests, and logging of when a store outage starts and ends.

use std::collections::HashMap;
use std::time::Duration;

use leasehold::{Error, ErrorKind, Moment, clock};
use leasehold_operations::{ANSWER, ErrorCodes};
use parking_lot::Mutex;

use crate::problem::Kind;

/// The failure-free time required before a recovery is logged. Otherwise one corrupt record would
/// flood the log.
const QUIET: Duration = Duration::from_secs(10);

/// The kinds of failure already logged, and when each last occurred.
#[derive(Debug, Default)]
pub(crate) struct StoreTrouble(Mutex<HashMap<Kind, Moment>>);

impl StoreTrouble {
    /// Records the result of a caller's request, ignoring errors that are the caller's fault.
    pub(crate) fn note<T>(&self, answer: &leasehold::Result<T>) {
        let is_of_the_store = |error: &Error| {
            [Kind::StoreAway, Kind::StoreFailed].contains(&ErrorCodes::of(error).gateway)
        };
        if answer.as_ref().err().is_none_or(is_of_the_store) {
            self.note_own(answer);
        }
    }

    /// Records the result of the gateway's own request, where every error is the store's.
    pub(crate) fn note_own<T>(&self, answer: &leasehold::Result<T>) {
        let now = clock::now();
        match answer {
            Ok(_) if self.ends(now) => tracing::warn!("the store is responding again"),
            Err(error) if self.begins(ErrorCodes::of(error).gateway, now) => {
                tracing::warn!(?error, "store request failed");
            }
            _ => {}
        }
    }

    fn begins(&self, kind: Kind, now: Moment) -> bool {
        self.0.lock().insert(kind, now).is_none()
    }

    fn ends(&self, now: Moment) -> bool {
        let mut failures = self.0.lock();
        let failed = !failures.is_empty();
        failures.retain(|_, last| now.since(*last) < QUIET);
        failed && failures.is_empty()
    }
}

pub(crate) async fn soon<T>(
    answer: impl Future<Output = leasehold::Result<T>>,
) -> leasehold::Result<T> {
    tokio::time::timeout(ANSWER, answer).await.unwrap_or_else(|_| Err(late()))
}

pub(crate) fn late() -> Error {
    let detail = "the store did not respond in time. Send the request again";
    Error::new(ErrorKind::Unavailable, "query the store", detail).outcome_unknown()
}

#[cfg(test)]
mod tests {
    use leasehold::ErrorKind;

    use super::*;

    #[test]
    fn trouble_has_one_beginning_and_one_end() {
        let (trouble, at) = (StoreTrouble::default(), Moment::from_nanos);
        let [soon, late] = [1, 20].map(|seconds| at(seconds * 1_000_000_000));
        assert!(!trouble.ends(soon), "nothing failed");
        assert!(
            trouble.begins(Kind::StoreFailed, soon) && !trouble.begins(Kind::StoreFailed, soon)
        );
        assert!(!trouble.ends(soon), "another key works");
        assert!(trouble.begins(Kind::StoreAway, soon), "this is worse");
        assert!(trouble.ends(late) && !trouble.ends(late));
        assert!(trouble.begins(Kind::StoreFailed, late));
    }

    #[test]
    fn an_error_without_a_caller_is_trouble_of_any_kind() {
        let trouble = StoreTrouble::default();
        let refused = Err::<(), _>(Error::new(ErrorKind::Invalid, "ask the store", "no database"));
        trouble.note(&refused);
        assert!(trouble.0.lock().is_empty(), "the caller was wrong");
        trouble.note_own(&refused);
        assert!(!trouble.0.lock().is_empty());
    }
}
