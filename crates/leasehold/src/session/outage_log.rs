//! The outage log, which warns once when store requests start failing and once when they recover,
//! however many fail in between.

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use leasehold_core::Moment;
use leasehold_store::error::Error;
use parking_lot::Mutex;

use super::reporter::report;
use crate::clock;

const SLOW_WARNING_INTERVAL: Duration = Duration::from_mins(10);

#[derive(Debug)]
pub(super) struct OutageLog {
    failure_message: &'static str,
    recovery_message: &'static str,
    is_failing: AtomicBool,
    has_warned: AtomicBool,
    quiet_until: Mutex<Moment>,
    last: Mutex<Option<Error>>,
}

impl OutageLog {
    pub(super) const fn new(failure_message: &'static str, recovery_message: &'static str) -> Self {
        let (is_failing, has_warned) = (AtomicBool::new(false), AtomicBool::new(false));
        let quiet_until = Mutex::new(Moment::ORIGIN);
        Self {
            failure_message,
            recovery_message,
            is_failing,
            has_warned,
            quiet_until,
            last: Mutex::new(None),
        }
    }

    pub(super) fn record_failure(&self, error: &Error) {
        self.record(error, true);
    }

    /// Records a timeout whose response may still arrive. On a slow store every request may time
    /// out like this, so it warns at most once per `SLOW_WARNING_INTERVAL`.
    pub(super) fn record_slow_response(&self, error: &Error) {
        let (now, mut quiet_until) = (clock::now(), self.quiet_until.lock());
        let may_warn = *quiet_until <= now;
        if may_warn {
            *quiet_until = now + SLOW_WARNING_INTERVAL;
        }
        drop(quiet_until);
        self.record(error, may_warn);
    }

    fn record(&self, error: &Error, may_warn: bool) {
        let (failure_message, error) = (self.failure_message, error.clone());
        *self.last.lock() = Some(error.clone());
        self.is_failing.store(true, Ordering::Relaxed);
        if !may_warn || self.has_warned.swap(true, Ordering::Relaxed) {
            report(move || tracing::debug!(?error, "{failure_message}"));
        } else {
            report(move || tracing::warn!(?error, "{failure_message}"));
        }
    }

    pub(super) fn record_success(&self) {
        // The flag is nearly always false, so load it first to avoid cache line contention.
        if self.is_failing.load(Ordering::Relaxed) && self.is_failing.swap(false, Ordering::Relaxed)
        {
            *self.last.lock() = None;
            let recovery_message = self.recovery_message;
            if self.has_warned.swap(false, Ordering::Relaxed) {
                report(move || tracing::warn!("{recovery_message}"));
            }
        }
    }

    /// The last error, unless a request has succeeded since.
    pub(super) fn last(&self) -> Option<Error> {
        self.last.lock().clone()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use leasehold_store::error::ErrorKind;

    #[tokio::test(start_paused = true)]
    async fn slow_response_warnings_are_rate_limited() {
        clock::simulate();
        let log = OutageLog::new("begins", "ends");
        let error = Error::new(ErrorKind::Unavailable, "renew", "no response");
        let warns = |record: fn(&OutageLog, &Error)| {
            record(&log, &error);
            let did_warn = log.has_warned.load(Ordering::Relaxed);
            assert!(log.last().is_some());
            log.record_success();
            assert!(log.last().is_none());
            did_warn
        };
        assert!(warns(OutageLog::record_slow_response));
        assert!(!warns(OutageLog::record_slow_response));
        assert!(warns(OutageLog::record_failure), "a failure is always logged");
        tokio::time::advance(SLOW_WARNING_INTERVAL).await;
        assert!(warns(OutageLog::record_slow_response));
    }
}
