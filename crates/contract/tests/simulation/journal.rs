//! The true time of a run, its trace, and the names it has covered.

use std::collections::BTreeSet;
use std::fmt;
use std::hash::{DefaultHasher, Hash as _, Hasher as _};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

/// A point in a run. All processes share one thread, so their steps are totally ordered.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) struct Stamp {
    pub(super) step: u64,
    /// The end of the tick.
    pub(super) time: Duration,
}

impl fmt::Debug for Stamp {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:.3}s #{}", self.time.as_secs_f64(), self.step)
    }
}

pub(super) struct Journal {
    pub(super) is_traced: bool,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    now: Stamp,
    reached: BTreeSet<&'static str>,
    digest: DefaultHasher,
}

impl Journal {
    pub(super) fn new(is_traced: bool) -> Self {
        Self { is_traced, state: Mutex::default() }
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn advance(&self, tick: Duration) {
        self.state().now.time += tick;
    }

    pub(super) fn time(&self) -> Duration {
        self.state().now.time
    }

    /// Returns a stamp that is later than all previous ones.
    pub(super) fn stamp(&self) -> Stamp {
        let mut state = self.state();
        state.now.step += 1;
        state.now
    }

    pub(super) fn trace(&self, what: fmt::Arguments<'_>) {
        if self.is_traced {
            println!("{:?} {what}", self.state().now);
        }
    }

    /// Records that a store method or a library feature was exercised.
    pub(super) fn reach(&self, name: &'static str) {
        let state = &mut *self.state();
        (state.now.step, name).hash(&mut state.digest);
        state.reached.insert(name);
    }

    pub(super) fn reached(&self) -> BTreeSet<&'static str> {
        self.state().reached.clone()
    }

    /// Returns a hash of everything that was exercised, in order.
    pub(super) fn digest(&self) -> u64 {
        self.state().digest.finish()
    }
}
