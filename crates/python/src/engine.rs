//! A store, for Python. Each request returns a [`Call`].

use std::sync::Arc;

use leasehold_binding::{
    self as binding, Begun, BreakRequest, EngineOptions, HistoryRequest, HoldOptions, JobRequest,
    LockRequest, OnDeadlock, OuterHold, RateRequest, millis,
};
use pyo3::IntoPyObjectExt as _;
use pyo3::prelude::*;
use serde_json::Value;

use crate::call::{Call, Outcome, json};
use crate::hold::Hold;
use crate::process::discard;
use crate::values::{raised, seconds};

/// The options come as the named tuples of `leasehold_client/wishes.py`, with times in seconds.
type HoldTuple = (f64, Option<String>, Option<f64>, bool);
type RateTuple = (String, Option<u32>, u32, bool);

#[derive(FromPyObject)]
struct LockFields<'py> {
    note: String,
    shared: bool,
    slots: Option<u32>,
    units: Option<u32>,
    fail_on_deadlock: bool,
    within: Vec<Bound<'py, Hold>>,
}

#[derive(FromPyObject)]
struct JobFields {
    every: Option<f64>,
    cron: Option<String>,
    zone: Option<String>,
    version: Option<String>,
    at_least: f64,
    retries: u32,
    no_later_than: Option<f64>,
    too_long_after: Option<f64>,
}

/// The library rounds the times of jobs and histories down in the same way.
fn in_ms(time: f64) -> u64 {
    millis(seconds(time))
}

fn options_of((ttl, owner, max_hold, detached): HoldTuple) -> HoldOptions {
    HoldOptions { ttl: seconds(ttl), owner, max_hold: max_hold.map(seconds), detached }
}

fn lock_of(fields: LockFields<'_>) -> (LockRequest, Vec<OuterHold>) {
    let LockFields { note, shared, slots, units, fail_on_deadlock, within } = fields;
    let within = within.iter().filter_map(|hold| hold.get().hold().as_outer()).collect();
    let (note, shared) = (Some(note), Some(shared));
    let on_deadlock = fail_on_deadlock.then_some(OnDeadlock::Fail);
    (LockRequest { note, shared, slots, units, on_deadlock, ..LockRequest::default() }, within)
}

/// `None` only while it is dropped.
#[pyclass(frozen, module = "leasehold_native._native")]
pub(crate) struct Engine(Option<Arc<binding::Engine>>);

impl Engine {
    fn shared(&self) -> Arc<binding::Engine> {
        self.0.clone().expect("only the drop takes it")
    }
}

#[pymethods]
impl Engine {
    #[new]
    fn new(
        py: Python<'_>,
        url: &str,
        demand: Option<String>,
        history: bool,
        linger: f64,
    ) -> PyResult<Self> {
        let options = EngineOptions { demand, history, linger: seconds(linger), for_parent: false };
        let command = "MATURIN_PEP517_ARGS='--features all-stores' pip install --force-reinstall \
                       CHECKOUT/crates/python";
        let engine = binding::check_built(url, command)
            .and_then(|()| binding::Engine::open(url, &options))
            .map_err(|problem| raised(py, &problem))?;
        Ok(Self(Some(Arc::new(engine))))
    }

    fn url_for_others(&self, url: &str) -> String {
        self.shared().url_for_others(url)
    }

    fn acquire(
        &self,
        key: String,
        request: LockFields<'_>,
        options: HoldTuple,
        wait: Option<f64>,
    ) -> Call {
        let (engine, options, wait) = (self.shared(), options_of(options), wait.map(seconds));
        let (request, outer) = lock_of(request);
        Call::of(async move {
            engine.acquire(&key, &request, outer, &options, wait).await.map(Hold::outcome)
        })
    }

    fn acquire_all(
        &self,
        keys: Vec<String>,
        request: LockFields<'_>,
        options: HoldTuple,
        wait: Option<f64>,
    ) -> Call {
        let (engine, options, wait) = (self.shared(), options_of(options), wait.map(seconds));
        let (request, outer) = lock_of(request);
        Call::of(async move {
            let holds = engine.acquire_all(&keys, &request, outer, &options, wait).await?;
            let holds: Vec<_> = holds.into_iter().map(Hold::of).collect();
            let outcome: Outcome = Box::new(move |py| holds.into_py_any(py));
            Ok(outcome)
        })
    }

    fn campaign(
        &self,
        key: String,
        request: LockFields<'_>,
        options: HoldTuple,
        wait: Option<f64>,
    ) -> Call {
        let (engine, options, wait) = (self.shared(), options_of(options), wait.map(seconds));
        let (request, outer) = lock_of(request);
        Call::of(async move {
            engine.campaign(&key, &request, outer, &options, wait).await.map(Hold::outcome)
        })
    }

    fn begin(
        &self,
        key: String,
        request: JobFields,
        options: HoldTuple,
        wait: Option<f64>,
    ) -> Call {
        let (engine, options) = (self.shared(), options_of(options));
        let request = JobRequest {
            every_ms: request.every.map(in_ms),
            cron: request.cron,
            zone: request.zone,
            version: request.version,
            at_least_ms: in_ms(request.at_least),
            retries: request.retries,
            no_later_than_ms: request.no_later_than.map(in_ms),
            too_long_after_ms: request.too_long_after.map(in_ms),
            ..JobRequest::default()
        };
        Call::of(async move {
            Ok(match engine.begin(&key, &request, &options, wait.map(seconds)).await? {
                Begun::Turn(hold) => Hold::outcome(hold),
                Begun::Not(answer) => json(answer),
            })
        })
    }

    fn adopt(&self, key: String, token: String) -> Call {
        let engine = self.shared();
        Call::of(async move { engine.adopt(&key, &token).await.map(Hold::outcome) })
    }

    fn take(&self, key: String, request: RateTuple, wait: Option<f64>) -> Call {
        let (engine, (rate, burst, permits, is_open)) = (self.shared(), request);
        let request = RateRequest { rate, burst, permits: Some(permits) };
        Call::of(
            async move { engine.take(&key, &request, is_open, wait.map(seconds)).await.map(json) },
        )
    }

    fn leader(&self, key: String) -> Call {
        let engine = self.shared();
        Call::of(async move { engine.leader(&key).await.map(json) })
    }

    fn jobs(&self, prefix: String) -> Call {
        let engine = self.shared();
        Call::of(async move { engine.jobs(&prefix).await.map(json) })
    }

    fn inspect(&self, key: String) -> Call {
        let engine = self.shared();
        Call::of(async move { engine.inspect(&key).await.map(json) })
    }

    fn history(&self, key: String, at: Option<f64>, since: Option<f64>) -> Call {
        let (engine, [at_unix_ms, since_unix_ms]) =
            (self.shared(), [at, since].map(|it| it.map(in_ms)));
        let request = HistoryRequest { at_unix_ms, since_unix_ms, until_unix_ms: None };
        Call::of(async move { engine.history(&key, &request).await.map(json) })
    }

    fn break_holds(&self, key: String, fence: Option<u64>, reason: String) -> Call {
        let (engine, request) = (self.shared(), BreakRequest { fence, reason });
        Call::of(async move { engine.break_holds(&key, &request).await.map(json) })
    }

    fn follow(&self, py: Python<'_>, key: &str, is_office: bool) -> PyResult<Events> {
        let events = if is_office { self.shared().observe(key) } else { self.shared().events(key) };
        Ok(Events(Some(Arc::new(events.map_err(|problem| raised(py, &problem))?))))
    }

    fn refuse_claims(&self) {
        self.shared().refuse_claims();
    }

    fn close(&self) -> Call {
        let engine = self.shared();
        Call::of(async move {
            engine.close().await;
            Ok(json(Value::Null))
        })
    }
}

impl Drop for Engine {
    fn drop(&mut self) {
        discard(self.0.take());
    }
}

/// `None` only while it is dropped.
#[pyclass(frozen, module = "leasehold_native._native")]
pub(crate) struct Events(Option<Arc<binding::Events>>);

#[pymethods]
impl Events {
    fn next(&self) -> Call {
        let events = self.0.clone().expect("only the drop takes it");
        Call::of(async move { events.next().await.map(json) })
    }
}

impl Drop for Events {
    fn drop(&mut self) {
        discard(self.0.take());
    }
}
