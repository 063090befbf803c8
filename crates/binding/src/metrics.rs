//! Collects the library's metrics for this process. Clients convert a [`snapshot`] on each scrape,
//! so the host language does no work per lock.

use std::collections::BTreeMap;
use std::sync::{Arc, LazyLock, Once};
use std::time::UNIX_EPOCH;

use foldhash::HashMap;
use leasehold::metrics::{BUCKETS, DetachedMetrics, IdOutcome, set_enabled};
use leasehold_operations::json::millis;
use metrics::{Counter, CounterFn, Gauge, GaugeFn, Histogram, HistogramFn, Key, KeyName};
use metrics::{Metadata, Recorder, SharedString, Unit};
use parking_lot::Mutex;
use serde::Deserialize;
use serde_json::{Value, json};

static REGISTRY: LazyLock<Registry> = LazyLock::new(Registry::default);

/// Disables metrics, unless a client has already requested them.
pub(crate) fn prepare() {
    static PREPARED: Once = Once::new();
    PREPARED.call_once(|| set_enabled(false));
}

/// Returns all metrics in the format of `docs/pipe.md`. The first call starts recording them.
#[must_use]
pub fn snapshot() -> Value {
    static START_MS: LazyLock<u64> = LazyLock::new(|| {
        prepare();
        // Nothing else in the process installs a recorder.
        let _ = metrics::set_global_recorder(&*REGISTRY);
        leasehold::metrics::describe();
        set_enabled(true);
        millis(UNIX_EPOCH.elapsed().unwrap_or_default())
    });
    let start_ms = *START_MS;
    let mut series: Vec<_> = REGISTRY.series.lock().clone().into_iter().collect();
    series.sort_by(|(a, _), (b, _)| a.cmp(b));
    let family = |(name, kind, help): &(KeyName, &str, SharedString)| {
        let own = series.iter().filter(|(key, _)| key.name() == name.as_str());
        let own: Vec<_> = own.map(|(key, series)| series.to_json(key, kind)).collect();
        json!({ "name": name.as_str(), "type": kind, "help": &**help, "series": own })
    };
    let families: Vec<_> = REGISTRY.families.lock().iter().map(family).collect();
    json!({ "start_ms": start_ms, "bounds": BUCKETS, "metrics": families })
}

/// The body of a `count` request, which reports an event that only the language client sees.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct CountRequest {
    event: ClientEvent,
}

#[derive(Deserialize)]
#[serde(rename_all = "snake_case")]
enum ClientEvent {
    First,
    Replayed,
    InProgress,
    Mismatch,
    Lost,
}

impl CountRequest {
    pub(crate) fn count(&self, metrics: &DetachedMetrics, key: &leasehold::Key) {
        match self.event {
            ClientEvent::First => metrics.delivered(key, IdOutcome::First),
            ClientEvent::Replayed => metrics.delivered(key, IdOutcome::Replayed),
            ClientEvent::InProgress => metrics.delivered(key, IdOutcome::InProgress),
            ClientEvent::Mismatch => metrics.delivered(key, IdOutcome::Mismatch),
            ClientEvent::Lost => metrics.lost(key, "the child process ended or stood still"),
        }
    }
}

#[derive(Default)]
struct Registry {
    /// Each metric's name, type and help string.
    families: Mutex<Vec<(KeyName, &'static str, SharedString)>>,
    series: Mutex<HashMap<Key, Arc<Series>>>,
}

impl Registry {
    fn series(&self, key: &Key) -> Arc<Series> {
        let mut all = self.series.lock();
        all.get(key).cloned().unwrap_or_else(|| Arc::clone(all.entry(key.clone()).or_default()))
    }
}

impl Recorder for Registry {
    fn describe_counter(&self, name: KeyName, _: Option<Unit>, help: SharedString) {
        self.families.lock().push((name, "counter", help));
    }

    fn describe_gauge(&self, name: KeyName, _: Option<Unit>, help: SharedString) {
        self.families.lock().push((name, "gauge", help));
    }

    fn describe_histogram(&self, name: KeyName, _: Option<Unit>, help: SharedString) {
        self.families.lock().push((name, "histogram", help));
    }

    fn register_counter(&self, key: &Key, _: &Metadata<'_>) -> Counter {
        self.series(key).into()
    }

    fn register_gauge(&self, key: &Key, _: &Metadata<'_>) -> Gauge {
        self.series(key).into()
    }

    fn register_histogram(&self, key: &Key, _: &Metadata<'_>) -> Histogram {
        self.series(key).into()
    }
}

#[derive(Default)]
struct Series(Mutex<SeriesData>);

#[derive(Clone, Copy, Default)]
struct SeriesData {
    /// A gauge's value, or a histogram's sum.
    value: f64,
    /// A histogram's buckets. A counter uses only the first.
    counts: [u64; BUCKETS.len() + 1],
}

impl Series {
    fn to_json(&self, key: &Key, kind: &str) -> Value {
        let SeriesData { value, counts } = *self.0.lock();
        let labels: BTreeMap<_, _> = key.labels().map(|it| (it.key(), it.value())).collect();
        match kind {
            "histogram" => json!({ "labels": labels, "counts": counts, "sum": value }),
            "counter" => json!({ "labels": labels, "value": counts[0] }),
            _ => json!({ "labels": labels, "value": value }),
        }
    }
}

impl CounterFn for Series {
    fn increment(&self, value: u64) {
        self.0.lock().counts[0] += value;
    }

    fn absolute(&self, value: u64) {
        self.0.lock().counts[0] = value;
    }
}

impl GaugeFn for Series {
    fn increment(&self, value: f64) {
        self.0.lock().value += value;
    }

    fn decrement(&self, value: f64) {
        self.0.lock().value -= value;
    }

    fn set(&self, value: f64) {
        self.0.lock().value = value;
    }
}

impl HistogramFn for Series {
    fn record(&self, value: f64) {
        let mut data = self.0.lock();
        data.counts[BUCKETS.partition_point(|bound| *bound < value)] += 1;
        data.value += value;
    }
}
