//! The stores, holds and streams that JavaScript knows by their numbers.

use std::collections::HashMap;
use std::sync::Arc;

use leasehold_binding::{Engine, EngineOptions, Events, Hold, Problem, Result};
use parking_lot::Mutex;
use serde_json::{Value, json};

#[derive(Debug, Default)]
pub(crate) struct Things {
    engines: Mutex<Numbered<Engine>>,
    holds: Mutex<Numbered<Hold>>,
    streams: Mutex<Numbered<Events>>,
}

/// No number is given twice, so a late call cannot reach a later thing.
#[derive(Debug)]
struct Numbered<T> {
    last: i64,
    all: HashMap<i64, Arc<T>>,
}

impl<T> Default for Numbered<T> {
    fn default() -> Self {
        Self { last: 0, all: HashMap::new() }
    }
}

impl<T> Numbered<T> {
    fn add(&mut self, thing: T) -> i64 {
        self.last += 1;
        self.all.insert(self.last, Arc::new(thing));
        self.last
    }

    fn get(&self, number: i64) -> Result<Arc<T>> {
        let ended = || Problem::invalid("this hold, stream or client has ended");
        self.all.get(&number).cloned().ok_or_else(ended)
    }
}

impl Things {
    pub(crate) fn open(&self, url: &str, options: &EngineOptions) -> Result<Value> {
        let engine = Engine::open(url, options)?;
        let url = engine.url_for_others(url);
        Ok(json!({ "engine": self.engines.lock().add(engine), "url": url }))
    }

    pub(crate) fn engine(&self, number: i64) -> Result<Arc<Engine>> {
        self.engines.lock().get(number)
    }

    pub(crate) fn engines(&self) -> Vec<Arc<Engine>> {
        self.engines.lock().all.values().cloned().collect()
    }

    /// Keeps holds until they are taken. Returns the number and the fence of each.
    pub(crate) fn keep(&self, holds: impl IntoIterator<Item = Hold>) -> Value {
        let mut kept = self.holds.lock();
        let keep = |hold: Hold| {
            let fence = hold.fence();
            json!([kept.add(hold), fence])
        };
        json!({ "holds": holds.into_iter().map(keep).collect::<Value>() })
    }

    pub(crate) fn hold(&self, number: i64) -> Result<Arc<Hold>> {
        self.holds.lock().get(number)
    }

    pub(crate) fn take_hold(&self, number: i64) -> Option<Arc<Hold>> {
        self.holds.lock().all.remove(&number)
    }

    pub(crate) fn take_holds(&self) -> HashMap<i64, Arc<Hold>> {
        std::mem::take(&mut self.holds.lock().all)
    }

    pub(crate) fn follow(&self, events: Events) -> i64 {
        self.streams.lock().add(events)
    }

    pub(crate) fn stream(&self, number: i64) -> Result<Arc<Events>> {
        self.streams.lock().get(number)
    }

    pub(crate) fn unfollow(&self, number: i64) {
        self.streams.lock().all.remove(&number);
    }
}
