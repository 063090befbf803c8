//! How long a key's worker task waits after a write conflict or a throttled request.

use std::time::Duration;

use leasehold_core::register::Operation;
use leasehold_store::clock;
use leasehold_store::failure::Failure;

use super::{Attempt, MAX_BACKOFF, Worker};
use crate::hedge::SLOW_REQUEST;
use crate::key_context::Request;
use crate::pending::priority;
use crate::register::Register;
use crate::throttle::{self, HOLDER_RETRIES, Priority, jittered};

/// After this many consecutive conflicts, holders also back off, as they compete with each other.
const HOLDER_BACKOFF_AFTER: u32 = 4;

impl<R: Register> Worker<R> {
    pub(super) fn priority(&self) -> Priority {
        let has_interval = !self.service.register.profile().write_interval.is_zero();
        match priority(&self.batch, &self.context.last().view) {
            // A service with a minimum write interval would reject a holder's quick retries anyway.
            Priority::Holder if has_interval => Priority::Normal,
            priority => priority,
        }
    }

    pub(super) fn enters(&self) -> bool {
        self.operations().any(|it| matches!(it, Operation::Enter(..)))
    }

    /// The remaining delay, if the requests are from waiters whose reads were throttled.
    pub(super) fn backoff_left(&self) -> Option<Duration> {
        let left = self.context.state.lock().backoff.resumes(self.enters()).since(clock::now());
        (!left.is_zero() && self.priority() == Priority::Waiter).then_some(left)
    }

    /// Counts a throttled request. Returns `None` if it is time to report the failure.
    pub(super) fn retry_throttled(
        &mut self,
        failure: &Failure,
        retry_after: Duration,
    ) -> Option<Attempt> {
        self.throttles += 1;
        let is_quick = self.priority() == Priority::Holder && retry_after.is_zero();
        let max_retries = if is_quick { HOLDER_RETRIES.0 } else { throttle::MAX_THROTTLE_RETRIES };
        let retries = self.throttles <= max_retries && retry_after <= throttle::MAX_RETRY_AFTER;
        if retries {
            self.report_to_holders(failure, retry_after);
        }
        retries.then_some(Attempt::Throttled(retry_after))
    }

    /// Tells a holder that its renewal is being throttled if the next attempt would come too late.
    /// A holder waits at least a sixth of its TTL, and would then blame an unresponsive server.
    fn report_to_holders(&mut self, failure: &Failure, retry_after: Duration) {
        let pause = if self.priority() == Priority::Holder {
            HOLDER_RETRIES.1.max(retry_after)
        } else {
            throttle::pause(false, self.writer().write_interval, retry_after)
        };
        let (last, next) = (self.context.last(), clock::now() + pause);
        for pending in self.batch.iter_mut().filter(|it| !it.is_in_background()) {
            let request = &pending.request;
            let hold = request.entry(&last.view).filter(|entry| entry.fence.is_some());
            if request.is_renewal() && hold.is_some_and(|it| request.created + it.ttl / 8 <= next) {
                pending.fail_and_continue(failure.clone());
            }
        }
    }

    pub(super) async fn pause_after_throttling(&self, retry_after: Duration) {
        let pause = if self.priority() == Priority::Holder {
            jittered(HOLDER_RETRIES.1).max(retry_after)
        } else {
            throttle::pause(self.has_only_waiters(), self.writer().write_interval, retry_after)
        };
        self.pause(pause).await;
    }

    /// Backs off after a conflict, in multiples of the time that the attempt `took`. Waiters back
    /// off first, so that they do not starve a holder.
    pub(super) async fn back_off(&self, conflicts: u32, took: Duration) {
        let doubled = |times: u32| took.max(Duration::from_millis(1)) * (1 << times.min(6));
        let last = self.context.last();
        let line = last.view.state().map_or(&[][..], |state| &state.line);
        let holders = line.iter().filter(|entry| entry.fence.is_some()).count();
        let renews = self.requests().any(|request| request.leased().is_some());
        let repeated = self.context.state.lock().streak.as_ref().map_or(0, |it| it.conflicts);
        let longest = if self.has_only_waiters() {
            doubled(conflicts).min(MAX_BACKOFF)
        } else if repeated > 1 {
            // Repeated conflicts on the same version mean that the reads are stale.
            doubled(repeated).min(SLOW_REQUEST)
        } else if conflicts < HOLDER_BACKOFF_AFTER || (renews && holders == 1) {
            return;
        } else {
            // A holder must not sleep through the window in which others yield.
            doubled(conflicts / HOLDER_BACKOFF_AFTER - 1).min(if renews {
                SLOW_REQUEST
            } else {
                MAX_BACKOFF
            })
        };
        self.pause(jittered(longest)).await;
    }

    /// Sleeps for `pause`. If only waiters are pending, any other request interrupts the sleep.
    async fn pause(&self, pause: Duration) {
        let (last, has_only_waiters) = (self.context.last(), self.has_only_waiters());
        self.pause_until(pause, |request| has_only_waiters && !request.is_from_waiter(&last.view))
            .await;
    }

    pub(super) async fn pause_until(&self, pause: Duration, ends_pause: impl Fn(&Request) -> bool) {
        let needed = async {
            while !self.context.state.lock().queue.iter().any(&ends_pause) {
                self.context.requested.notified().await;
            }
        };
        let _ = tokio::time::timeout(pause, needed).await;
    }
}
