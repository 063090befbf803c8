//! Prometheus metrics, served at `/metrics` by `serve` and written to `--metrics-file` by
//! subcommands that run a command under a lock.

use std::borrow::Cow;
use std::fmt::Write as _;
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use leasehold::Key;
use metrics::{
    Counter, Gauge, Histogram, KeyName, Label, Metadata, Recorder, SharedString, Unit,
    describe_gauge, gauge,
};
use metrics_exporter_prometheus::formatting::{
    sanitize_label_value, write_help_line, write_type_line,
};
use metrics_exporter_prometheus::{PrometheusBuilder, PrometheusHandle, PrometheusRecorder};
use tokio::task::JoinHandle;

use crate::exit::{self, Failure};
use crate::file;
use crate::output::Output;

const OPTION: &str = "--metrics-file";

const WRITE_INTERVAL: Duration = Duration::from_secs(15);

const FINAL_WRITE_TIMEOUT: Duration = Duration::from_secs(2);

const EXIT_CODE_GAUGE: (&str, &str) = ("leasehold_last_exit_code", "The exit code of the last run");
const END_GAUGE: (&str, &str) =
    ("leasehold_last_end_timestamp_seconds", "When the last run finished");
const START_GAUGE: &str = "leasehold_last_start_timestamp_seconds";

/// Installs the global metrics recorder. If `key` is set, it labels every metric.
pub(crate) fn record(key: Option<&Key>) -> Result<PrometheusHandle, Failure> {
    let failure = |error| Failure::new(exit::INTERNAL, format!("cannot record metrics: {error}"));
    let mut recorder = PrometheusBuilder::new();
    if let Some(key) = key {
        recorder = recorder.add_global_label("key", escape_backslashes(key.as_str()));
    }
    let recorder = recorder.set_buckets(&leasehold::metrics::BUCKETS);
    let recorder = recorder.map_err(|error| failure(error.to_string()))?.build_recorder();
    let handle = recorder.handle();
    metrics::set_global_recorder(EscapingRecorder(recorder))
        .map_err(|error| failure(error.to_string()))?;
    leasehold::metrics::describe();
    Ok(handle)
}

/// Doubles backslashes, because the exporter treats one before a backslash or a quote as an escape
/// and drops it.
fn escape_backslashes(value: &str) -> String {
    value.replace('\\', r"\\")
}

struct EscapingRecorder(PrometheusRecorder);

fn with_escaped_labels(key: &metrics::Key) -> Cow<'_, metrics::Key> {
    if !key.labels().any(|label| label.value().contains('\\')) {
        return Cow::Borrowed(key);
    }
    let labels =
        key.labels().map(|it| Label::new(it.key().to_owned(), escape_backslashes(it.value())));
    Cow::Owned(metrics::Key::from_parts(key.name().to_owned(), labels.collect::<Vec<_>>()))
}

impl Recorder for EscapingRecorder {
    fn describe_counter(&self, name: KeyName, unit: Option<Unit>, text: SharedString) {
        self.0.describe_counter(name, unit, text);
    }

    fn describe_gauge(&self, name: KeyName, unit: Option<Unit>, text: SharedString) {
        self.0.describe_gauge(name, unit, text);
    }

    fn describe_histogram(&self, name: KeyName, unit: Option<Unit>, text: SharedString) {
        self.0.describe_histogram(name, unit, text);
    }

    fn register_counter(&self, key: &metrics::Key, metadata: &Metadata<'_>) -> Counter {
        self.0.register_counter(&with_escaped_labels(key), metadata)
    }

    fn register_gauge(&self, key: &metrics::Key, metadata: &Metadata<'_>) -> Gauge {
        self.0.register_gauge(&with_escaped_labels(key), metadata)
    }

    fn register_histogram(&self, key: &metrics::Key, metadata: &Metadata<'_>) -> Histogram {
        self.0.register_histogram(&with_escaped_labels(key), metadata)
    }
}

/// A file for `node_exporter`'s textfile collector. It is only written once the command runs, so an
/// invocation that does not get the lock leaves the previous run's file unchanged.
#[derive(Debug)]
pub(crate) struct MetricsFile {
    path: PathBuf,
    key: Key,
    recorder: PrometheusHandle,
    output: Output,
}

impl MetricsFile {
    /// Starts recording metrics. Fails before the command runs if the file is not writable.
    pub(crate) fn open(path: &Path, key: &Key, output: Output) -> Result<Self, Failure> {
        file::check(OPTION, path)?;
        let recorder = record(Some(key))?;
        describe_gauge!(START_GAUGE, "When the latest run started");
        for (name, text) in [EXIT_CODE_GAUGE, END_GAUGE] {
            describe_gauge!(name, text);
        }
        Ok(Self { path: path.to_owned(), key: key.clone(), recorder, output })
    }

    /// Writes the file periodically while `work` runs, and once more when it finishes.
    pub(crate) async fn during(&self, work: impl Future<Output = exit::Result>) -> exit::Result {
        let mut work = std::pin::pin!(work);
        gauge!(START_GAUGE).set(unix_seconds());
        let mut writing = self.write();
        let ended = loop {
            if let Ok(ended) = tokio::time::timeout(WRITE_INTERVAL, &mut work).await {
                break ended;
            }
            // Skip this write if the previous one is stuck on a hung disk.
            if writing.is_finished() {
                writing = self.write();
            }
        };
        gauge!(EXIT_CODE_GAUGE.0).set(f64::from(exit::monitor_code(&ended)));
        gauge!(END_GAUGE.0).set(unix_seconds());
        let last = async {
            // Neither write panics.
            let _ = writing.await;
            let _ = self.write().await;
        };
        if tokio::time::timeout(FINAL_WRITE_TIMEOUT, last).await.is_err() {
            let path = self.path.display();
            self.output.warn(format_args!(
                "the disk is not responding, so the latest metrics were not written to {path}"
            ));
        }
        ended
    }

    /// Writes on a blocking thread and only warns on errors, so that a hung disk cannot delay
    /// renewals and a full disk cannot stop the command.
    fn write(&self) -> JoinHandle<()> {
        let (path, key, output) = (self.path.clone(), self.key.clone(), self.output);
        let mut text = self.recorder.render();
        tokio::task::spawn_blocking(move || {
            keep_last_end(&path, &key, &mut text);
            if let Err(failure) = file::write(OPTION, &path, &text) {
                output.warn(failure);
            }
        })
    }
}

fn unix_seconds() -> f64 {
    SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default().as_secs_f64()
}

/// Copies the previous run's exit code and end time from the file, unless `text` has its own.
/// Otherwise, a hung job would have no such series, and alerts on its last end could not fire.
fn keep_last_end(path: &Path, key: &Key, text: &mut String) {
    // A pipe or a device has no previous run, and reading it could block forever.
    let Some(Ok(before)) = path.is_file().then(|| leasehold::internal::input::read_file(path))
    else {
        return;
    };
    for (name, help) in [EXIT_CODE_GAUGE, END_GAUGE] {
        let series = format!(
            "{name}{{key=\"{}\"}} ",
            sanitize_label_value(&escape_backslashes(key.as_str()))
        );
        let value = |page: &str| {
            page.lines().find_map(|line| line.strip_prefix(&series)?.parse::<f64>().ok())
        };
        if let (None, Some(value)) = (value(text), value(&before)) {
            write_help_line(text, name, None, None, help);
            write_type_line(text, name, None, None, "gauge");
            let _ = writeln!(text, "{series}{value}\n");
        }
    }
}
