//! Manages idle holds. With `linger`, a client keeps a released lock briefly, so that its next task
//! can reuse it without a store request.
//!
//! [`leasehold_core::queue`] has the logic.

use std::sync::{Arc, Weak};

use leasehold_core::queue::{IdleStep, LINGER_PATIENCE};
use leasehold_core::{Key, Moment};
use tokio_util::task::AbortOnDropHandle;

use super::{KeyStatus, KeyTasks, NumberedClaim, QueuePosition, Queues, check_for_waiters};
use crate::clock;
use crate::session::ReleaseMode;
use crate::session::request::KeyRequest;

#[derive(Debug, Default)]
pub(super) struct Lingering {
    hold: Option<NumberedClaim>,
    /// The next check of the idle hold. Kept across reuse, so that a release needs no new timer.
    timer: Option<(Moment, AbortOnDropHandle<()>)>,
    waiter_check: Option<AbortOnDropHandle<()>>,
}

impl Queues {
    pub(in crate::session) const fn lingers(&self) -> bool {
        !self.linger.is_zero()
    }

    /// Takes a key's idle hold for a new task, or releases the hold if the task cannot use it.
    pub(in crate::session) fn take_idle(
        self: &Arc<Self>,
        wanted: &KeyRequest<'_>,
        may_take: bool,
    ) -> Option<(QueuePosition, NumberedClaim)> {
        let (ticket, hold) = self.change(wanted.key, |tasks, now| {
            let idle = &mut tasks.lingering.as_mut()?.hold;
            let entry = &idle.as_ref()?.entry;
            let suits = may_take && entry.claim.note == *wanted.note && entry.can_hand_off(now);
            let Some(ticket) = suits.then(|| tasks.queue.take_idle(wanted.share, now)).flatten()
            else {
                tasks.queue.recall_idle();
                return None;
            };
            let hold = idle.take()?;
            tasks.status = KeyStatus::HeldLocally(ticket, Arc::clone(&hold.entry));
            Some((ticket, hold))
        })?;
        Some((QueuePosition { queues: Arc::clone(self), key: wanted.key.clone(), ticket }, hold))
    }

    pub(in crate::session) fn recall_idle(self: &Arc<Self>, key: &Key) {
        self.change(key, |tasks, _| tasks.queue.recall_idle());
    }

    /// All keys that are wanted, held or idle.
    pub(in crate::session) fn keys(&self) -> Vec<Key> {
        let mut keys: Vec<_> = self.by_key.lock().keys().cloned().collect();
        // Keeps the release order deterministic in simulations.
        keys.sort_unstable();
        keys
    }

    pub(in crate::session) fn is_in_use(&self) -> bool {
        !self.by_key.lock().is_empty()
    }

    /// Performs the idle hold's next step, and schedules the one after it.
    ///
    /// The caller has locked the queues, so a try-lock that no longer finds the idle hold finds it
    /// among the abandoned claims and waits for its release.
    pub(super) fn advance_idle(self: &Arc<Self>, key: &Key, tasks: &mut KeyTasks, now: Moment) {
        let Some(lingering) = &mut tasks.lingering else { return };
        match tasks.queue.idle_step(now) {
            Some(IdleStep::GiveBack) => {
                // If the channel is closed, the session is shutting down and releases the hold.
                if let (Some(hold), Some(commands)) =
                    (lingering.hold.take(), self.commands.upgrade())
                {
                    self.shared.abandon(&commands, &hold.entry, ReleaseMode::Now);
                }
            }
            Some(IdleStep::Ask) => lingering.waiter_check = self.check_for_waiters(key, now),
            None => {}
        }
        if let (Some(at), Some(runtime)) = (tasks.queue.idle_step_at(), self.runtime.get())
            && lingering.timer.as_ref().is_none_or(|(planned, _)| at < *planned)
        {
            let timer = runtime.spawn(recheck_at(Arc::downgrade(self), key.clone(), at));
            lingering.timer = Some((at, AbortOnDropHandle::new(timer)));
        }
    }
}

async fn recheck_at(queues: Weak<Queues>, key: Key, at: Moment) {
    clock::sleep_until(at).await;
    let Some(queues) = queues.upgrade() else { return };
    queues.change(&key, |tasks, _| {
        if let Some(lingering) = &mut tasks.lingering {
            lingering.timer = None;
        }
    });
}

impl QueuePosition {
    /// Returns whether the task may use the idle hold that it took. Checks the store for other
    /// waiters if the last check is too old.
    pub(in crate::session) async fn confirm(&self) -> bool {
        let Self { queues, key, ticket } = self;
        let is_confirmed = || {
            let by_key = queues.by_key.lock();
            by_key.get(key).is_some_and(|tasks| tasks.queue.is_confirmed(*ticket, clock::now()))
        };
        if is_confirmed() {
            return true;
        }
        let (store, now) = (Arc::clone(&queues.shared.store), clock::now());
        check_for_waiters(Arc::downgrade(queues), store, key.clone(), now, LINGER_PATIENCE).await;
        is_confirmed()
    }

    /// Whether [`QueuePosition::linger`] would keep the hold now.
    pub(in crate::session) fn may_linger(&self) -> bool {
        let by_key = self.queues.by_key.lock();
        by_key.get(&self.key).is_some_and(|tasks| tasks.queue.may_linger(self.ticket, clock::now()))
    }

    /// Caches the hold for the next task. If this returns `true`, `self` has left the queue.
    pub(in crate::session) fn linger(&self, hold: NumberedClaim) -> bool {
        self.queues.change(&self.key, |tasks, now| {
            let lingers = tasks.queue.linger(self.ticket, now, now + self.queues.linger);
            if lingers {
                hold.entry.set_idle();
                tasks.lingering.get_or_insert_default().hold = Some(hold);
                tasks.forget_holder(self.ticket);
            }
            lingers
        })
    }
}
