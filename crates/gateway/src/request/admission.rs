//! Limits the number of waiting requests, in total and per caller.

use std::collections::HashMap;
use std::sync::Arc;

use parking_lot::Mutex;

use crate::problem::{Kind, Problem};

#[derive(Debug)]
pub(crate) struct AdmissionLimit {
    most: usize,
    most_each: usize,
    waiting: Mutex<HashMap<String, usize>>,
}

/// A waiting request's slot, freed on drop.
#[derive(Debug)]
pub(crate) struct Seat {
    limit: Arc<AdmissionLimit>,
    caller: String,
}

impl AdmissionLimit {
    pub(crate) fn new(most: usize, most_each: usize) -> Arc<Self> {
        Arc::new(Self { most, most_each, waiting: Mutex::default() })
    }

    pub(crate) fn join(self: &Arc<Self>, caller: &str) -> Result<Seat, Problem> {
        let mut waiting = self.waiting.lock();
        if waiting.values().sum::<usize>() >= self.most {
            let detail = format!(
                "{} requests are already waiting at this gateway. Use another gateway, or retry \
                 later",
                self.most
            );
            return Err(Problem::new(Kind::Overloaded, detail));
        }
        let own = waiting.entry(caller.to_owned()).or_default();
        if *own >= self.most_each {
            let detail = format!(
                "{} requests from {caller:?} are already waiting at this gateway. Retry when one \
                 of them has finished",
                self.most_each
            );
            return Err(Problem::new(Kind::TooManyWaiting, detail));
        }
        *own += 1;
        Ok(Seat { limit: Arc::clone(self), caller: caller.to_owned() })
    }
}

impl Drop for Seat {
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
        let seats = ["a", "a", "b"].map(|caller| limit.join(caller).unwrap());
        assert!(limit.join("c").is_err(), "three wait");
        drop(seats);
        assert!(limit.waiting.lock().is_empty());
        let _seats = ["a", "a"].map(|caller| limit.join(caller).unwrap());
        assert!(limit.join("a").is_err() && limit.join("b").is_ok());
    }
}
