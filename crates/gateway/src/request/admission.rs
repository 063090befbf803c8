//! Limits the number of waiting requests, in total and per caller.

use std::collections::HashMap;
use std::sync::Arc;

use parking_lot::Mutex;

use crate::problem::{Kind, Problem};

#[derive(Debug)]
pub(crate) struct AdmissionLimit {
    max_total: usize,
    max_per_caller: usize,
    waiting: Mutex<HashMap<String, usize>>,
}

/// A waiting request's slot, freed on drop.
#[derive(Debug)]
pub(crate) struct WaitSlot {
    limit: Arc<AdmissionLimit>,
    caller: String,
}

impl AdmissionLimit {
    pub(crate) fn new(max_total: usize, max_per_caller: usize) -> Arc<Self> {
        Arc::new(Self { max_total, max_per_caller, waiting: Mutex::default() })
    }

    pub(crate) fn reserve(self: &Arc<Self>, caller: &str) -> Result<WaitSlot, Problem> {
        let mut waiting = self.waiting.lock();
        if waiting.values().sum::<usize>() >= self.max_total {
            let detail = format!(
                "{} requests are already waiting at this gateway. Use another gateway, or retry \
                 later",
                self.max_total
            );
            return Err(Problem::new(Kind::Overloaded, detail));
        }
        let own = waiting.entry(caller.to_owned()).or_default();
        if *own >= self.max_per_caller {
            let detail = format!(
                "{} requests from {caller:?} are already waiting at this gateway. Retry when one \
                 of them has finished",
                self.max_per_caller
            );
            return Err(Problem::new(Kind::TooManyWaiting, detail));
        }
        *own += 1;
        Ok(WaitSlot { limit: Arc::clone(self), caller: caller.to_owned() })
    }
}

impl Drop for WaitSlot {
    fn drop(&mut self) {
        let mut waiting = self.limit.waiting.lock();
        if let Some(own) = waiting.get_mut(&self.caller) {
            *own -= 1;
            if *own == 0 {
                waiting.remove(&self.caller);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_caller_and_all_callers_have_limits() {
        let limit = AdmissionLimit::new(3, 2);
        let slots = ["a", "a", "b"].map(|caller| limit.reserve(caller).unwrap());
        assert!(limit.reserve("c").is_err(), "three wait");
        drop(slots);
        assert!(limit.waiting.lock().is_empty());
        let _slots = ["a", "a"].map(|caller| limit.reserve(caller).unwrap());
        assert!(limit.reserve("a").is_err() && limit.reserve("b").is_ok());
    }
}
