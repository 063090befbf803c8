//! One module per feature, which exercises it and checks its documented guarantees.

mod breaks;
mod deadlocks;
mod detached;
mod elections;
mod fifo;
mod freezes;
mod gateway;
mod idempotency;
mod jobs;
mod limiters;
mod locks;
mod many;
pub(super) mod moving;
mod newest;
mod partitions;
mod pools;
mod repeats;
mod slots;
mod transactions;

use std::rc::Rc;

use super::dice::Dice;
use super::plan::Feature;
use super::task::Workload;

pub(super) fn of(feature: Feature, dice: &Dice) -> Rc<dyn Workload> {
    match feature {
        Feature::Locks => Rc::new(locks::Locks),
        Feature::Fifo => Rc::new(fifo::Fifo::default()),
        Feature::Many => Rc::new(many::Many),
        Feature::Deadlocks => Rc::new(deadlocks::Deadlocks::new(dice)),
        Feature::Slots => Rc::new(slots::Slots),
        Feature::Detached => Rc::new(detached::Detached::default()),
        Feature::Elections => Rc::new(elections::Elections),
        Feature::Jobs => Rc::new(jobs::Jobs::new(dice)),
        Feature::Idempotency => Rc::new(idempotency::Idempotency::default()),
        Feature::Limiters => Rc::new(limiters::Limiters::default()),
        Feature::Pools => Rc::new(pools::Pools),
        Feature::Partitions => Rc::new(partitions::Partitions::new(dice)),
        Feature::Newest => Rc::new(newest::Newest::new(dice)),
        Feature::Freezes => Rc::new(freezes::Freezes::default()),
        Feature::Breaks => Rc::new(breaks::Breaks),
        Feature::Transactions => Rc::new(transactions::Transactions::new()),
    }
}
