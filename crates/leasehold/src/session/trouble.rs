//! The outage log, which warns once when store requests start failing and once when they recover,
//! however many fail in between.

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use leasehold_core::Moment;
use leasehold_store::error::Error;
use parking_lot::Mutex;

use super::reporter::report;
use crate::clock;

const QUIET: Duration = Duration::from_mins(10);

/// Each kind of request has its own log.
#[derive(Debug)]
pub(super) struct Trouble {
    begins: &'static str,
    ends: &'static str,
    lasts: AtomicBool,
    told: AtomicBool,
    quiet_until: Mutex<Moment>,
    last: Mutex<Option<Error>>,
}

impl Trouble {
    pub(super) const fn new(begins: &'static str, ends: &'static str) -> Self {
        let (lasts, told) = (AtomicBool::new(false), AtomicBool::new(false));
        let quiet_until = Mutex::new(Moment::ORIGIN);
        Self { begins, ends, lasts, told, quiet_until, last: Mutex::new(None) }
    }

    pub(super) fn is(&self, error: &Error) {
        self.note(error, true);
    }

    /// Records a timeout whose response may still arrive. On a slow store, every request does this.
    pub(super) fn is_slow(&self, error: &Error) {
        let (now, mut quiet_until) = (clock::now(), self.quiet_until.lock());
        let may_warn = *quiet_until <= now;
        if may_warn {
            *quiet_until = now + QUIET;
        }
        drop(quiet_until);
        self.note(error, may_warn);
    }

    fn note(&self, error: &Error, may_warn: bool) {
        let (begins, error) = (self.begins, error.clone());
        *self.last.lock() = Some(error.clone());
        self.lasts.store(true, Ordering::Relaxed);
        if !may_warn || self.told.swap(true, Ordering::Relaxed) {
            report(move || tracing::debug!(?error, "{begins}"));
        } else {
            report(move || tracing::warn!(?error, "{begins}"));
        }
    }

    pub(super) fn is_over(&self) {
        // The flag is nearly always false, so load it first to avoid cache line contention.
        if self.lasts.load(Ordering::Relaxed) && self.lasts.swap(false, Ordering::Relaxed) {
            *self.last.lock() = None;
            let ends = self.ends;
            if self.told.swap(false, Ordering::Relaxed) {
                report(move || tracing::warn!("{ends}"));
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
    async fn a_slow_store_is_worth_a_warning_once_in_a_while() {
        clock::simulate();
        let trouble = Trouble::new("begins", "ends");
        let error = Error::new(ErrorKind::Unavailable, "renew", "no answer");
        let warns = |fails: fn(&Trouble, &Error)| {
            fails(&trouble, &error);
            let is_told = trouble.told.load(Ordering::Relaxed);
            assert!(trouble.last().is_some());
            trouble.is_over();
            assert!(trouble.last().is_none());
            is_told
        };
        assert!(warns(Trouble::is_slow));
        assert!(!warns(Trouble::is_slow));
        assert!(warns(Trouble::is), "a failure is always told");
        tokio::time::advance(QUIET).await;
        assert!(warns(Trouble::is_slow));
    }
}
