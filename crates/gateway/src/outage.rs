//! Timeouts for store requests, and logging of when a store outage starts and ends.

use std::collections::HashMap;
use std::time::Duration;

use leasehold::{Error, ErrorKind, Moment, clock};
use leasehold_operations::{ANSWER, ErrorCodes};
use parking_lot::Mutex;

use crate::problem::Kind;

/// The failure-free time required before a recovery is logged. Otherwise one corrupt record would
/// flood the log.
const RECOVERY_DELAY: Duration = Duration::from_secs(10);

/// The kinds of failure already logged, and when each last occurred.
#[derive(Debug, Default)]
pub(crate) struct OutageLog(Mutex<HashMap<Kind, Moment>>);

impl OutageLog {
    /// Records the result of a caller's request, ignoring errors that are the caller's fault.
    pub(crate) fn record<T>(&self, response: &leasehold::Result<T>) {
        let is_store_error = |error: &Error| {
            [Kind::StoreAway, Kind::StoreFailed].contains(&ErrorCodes::of(error).gateway)
        };
        if response.as_ref().err().is_none_or(is_store_error) {
            self.record_internal(response);
        }
    }

    /// Records the result of the gateway's own request, where every error is the store's.
    pub(crate) fn record_internal<T>(&self, response: &leasehold::Result<T>) {
        let now = clock::now();
        match response {
            Ok(_) if self.ends_outage(now) => {
                tracing::warn!("the store is responding again");
            }
            Err(error) if self.starts_outage(ErrorCodes::of(error).gateway, now) => {
                tracing::warn!(?error, "store request failed");
            }
            _ => {}
        }
    }

    fn starts_outage(&self, kind: Kind, now: Moment) -> bool {
        self.0.lock().insert(kind, now).is_none()
    }

    fn ends_outage(&self, now: Moment) -> bool {
        let mut failures = self.0.lock();
        let failed = !failures.is_empty();
        failures.retain(|_, last| now.since(*last) < RECOVERY_DELAY);
        failed && failures.is_empty()
    }
}

pub(crate) async fn with_timeout<T>(
    response: impl Future<Output = leasehold::Result<T>>,
) -> leasehold::Result<T> {
    tokio::time::timeout(ANSWER, response).await.unwrap_or_else(|_| Err(timeout_error()))
}

pub(crate) fn timeout_error() -> Error {
    let detail = "the store did not respond in time. Send the request again";
    Error::new(ErrorKind::Unavailable, "query the store", detail).outcome_unknown()
}

#[cfg(test)]
mod tests {
    use leasehold::ErrorKind;

    use super::*;

    #[test]
    fn trouble_has_one_beginning_and_one_end() {
        let (outage_log, at) = (OutageLog::default(), Moment::from_nanos);
        let [soon, late] = [1, 20].map(|seconds| at(seconds * 1_000_000_000));
        assert!(!outage_log.ends_outage(soon), "nothing failed");
        assert!(
            outage_log.starts_outage(Kind::StoreFailed, soon)
                && !outage_log.starts_outage(Kind::StoreFailed, soon)
        );
        assert!(!outage_log.ends_outage(soon), "another key works");
        assert!(outage_log.starts_outage(Kind::StoreAway, soon), "this is worse");
        assert!(outage_log.ends_outage(late) && !outage_log.ends_outage(late));
        assert!(outage_log.starts_outage(Kind::StoreFailed, late));
    }

    #[test]
    fn an_error_without_a_caller_is_trouble_of_any_kind() {
        let outage_log = OutageLog::default();
        let refused = Err::<(), _>(Error::new(ErrorKind::Invalid, "ask the store", "no database"));
        outage_log.record(&refused);
        assert!(outage_log.0.lock().is_empty(), "the caller was wrong");
        outage_log.record_internal(&refused);
        assert!(!outage_log.0.lock().is_empty());
    }
}
