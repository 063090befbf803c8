//! The idle hold of a key, and its timer. The rules are those of [`leasehold_core::queue`].

use std::sync::{Arc, Weak};

use leasehold_core::queue::{IdleStep, LINGER_PATIENCE};
use leasehold_core::{Key, Moment};
use tokio_util::task::AbortOnDropHandle;

use super::{KeyNews, KeyTasks, NumberedClaim, Queues, Seat, look_for_others};
use crate::clock;
use crate::session::ClaimEnd;
use crate::session::request::Wanted;

/// The part of a key's queue that only a linger needs.
#[derive(Debug, Default)]
pub(super) struct Lingering {
    hold: Option<NumberedClaim>,
    /// Looks at the idle hold at this moment. It stays while tasks take the hold and release it, so
    /// that a release needs no new timer.
    timer: Option<(Moment, AbortOnDropHandle<()>)>,
    /// Asks the store whether other clients wait.
    question: Option<AbortOnDropHandle<()>>,
}

impl Queues {
    /// Whether a released hold may stay for the next task.
    pub(in crate::session) const fn lingers(&self) -> bool {
        !self.linger.is_zero()
    }

    /// Takes the idle hold of a key for a new task. A hold that the task cannot use, or must not
    /// take, goes back to the store.
    pub(in crate::session) fn take_idle(
        self: &Arc<Self>,
        wanted: &Wanted<'_>,
        may_take: bool,
    ) -> Option<(Seat, NumberedClaim)> {
        let (ticket, hold) = self.change(wanted.key, |tasks, now| {
            let idle = &mut tasks.lingering.as_mut()?.hold;
            let entry = &idle.as_ref()?.entry;
            let suits = may_take && entry.claim.note == *wanted.note && entry.may_pass(now);
            let Some(ticket) = suits.then(|| tasks.queue.take_idle(wanted.share, now)).flatten()
            else {
                tasks.queue.recall_idle();
                return None;
            };
            let hold = idle.take()?;
            tasks.news = KeyNews::Ours(ticket, Arc::clone(&hold.entry));
            Some((ticket, hold))
        })?;
        Some((Seat { queues: Arc::clone(self), key: wanted.key.clone(), ticket }, hold))
    }

    /// Lets the idle hold of a key go back to the store.
    pub(in crate::session) fn recall_idle(self: &Arc<Self>, key: &Key) {
        self.change(key, |tasks, _| tasks.queue.recall_idle());
    }

    /// The keys that a task wants or holds, and the keys of idle holds.
    pub(in crate::session) fn keys(&self) -> Vec<Key> {
        let mut keys: Vec<_> = self.by_key.lock().keys().cloned().collect();
        // A simulation has to repeat the order of the releases.
        keys.sort_unstable();
        keys
    }

    /// Whether a task wants or holds any key, or a hold is idle.
    pub(in crate::session) fn is_in_use(&self) -> bool {
        !self.by_key.lock().is_empty()
    }

    /// Takes the next step for the idle hold, and plans the step after it.
    ///
    /// The caller has the lock of the queues. So a try that finds no idle hold any more finds its
    /// claim among those that were given up, and waits for the release.
    pub(super) fn tend_idle(self: &Arc<Self>, key: &Key, tasks: &mut KeyTasks, now: Moment) {
        let Some(lingering) = &mut tasks.lingering else { return };
        match tasks.queue.idle_step(now) {
            Some(IdleStep::GiveBack) => {
                // Without the orders, the session ends, and the hold with it.
                if let (Some(hold), Some(orders)) = (lingering.hold.take(), self.orders.upgrade()) {
                    self.shared.give_up(&orders, &hold.entry, ClaimEnd::Now);
                }
            }
            Some(IdleStep::Ask) => lingering.question = self.look_for_others(key, now),
            None => {}
        }
        if let (Some(at), Some(runtime)) = (tasks.queue.idle_step_at(), self.runtime.get())
            && lingering.timer.as_ref().is_none_or(|(planned, _)| at < *planned)
        {
            let timer = runtime.spawn(look(Arc::downgrade(self), key.clone(), at));
            lingering.timer = Some((at, AbortOnDropHandle::new(timer)));
        }
    }
}

async fn look(queues: Weak<Queues>, key: Key, at: Moment) {
    clock::sleep_until(at).await;
    let Some(queues) = queues.upgrade() else { return };
    queues.change(&key, |tasks, _| {
        if let Some(lingering) = &mut tasks.lingering {
            lingering.timer = None;
        }
    });
}

impl Seat {
    /// Whether the task may use the idle hold that it has taken. Asks the store if the last answer
    /// is too old.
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
        look_for_others(Arc::downgrade(queues), store, key.clone(), now, LINGER_PATIENCE).await;
        is_confirmed()
    }

    /// Whether [`Seat::linger`] would keep the hold now.
    pub(in crate::session) fn may_linger(&self) -> bool {
        let by_key = self.queues.by_key.lock();
        by_key.get(&self.key).is_some_and(|tasks| tasks.queue.may_linger(self.ticket, clock::now()))
    }

    /// Keeps the hold of this seat for the next task, and returns whether it did. The seat stands
    /// for nothing then.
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
