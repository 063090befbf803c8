//! Forwards the library's log to the host language, such as Python or JavaScript.

use std::fmt::{self, Write as _};
use std::sync::atomic::{AtomicBool, Ordering};

pub use tracing::Level;
use tracing::field::{Field, Visit};
use tracing::level_filters::LevelFilter;
use tracing::span::{Attributes, Id, Record};
use tracing::{Event, Metadata, Subscriber};

static WITH_DEBUG: AtomicBool = AtomicBool::new(false);

/// Passes each log line at `INFO` or above to `receive`. Only the first call has an effect.
///
/// `receive` may run on any thread, including the one that renews holds, so it must not wait for
/// the host language.
pub fn forward(receive: impl Fn(Level, String) + Send + Sync + 'static) {
    let _ = tracing::subscriber::set_global_default(Forwarder(receive));
}

/// Sets whether `DEBUG` lines are also forwarded.
pub fn set_debug(is_wanted: bool) {
    if WITH_DEBUG.swap(is_wanted, Ordering::Relaxed) != is_wanted {
        tracing::callsite::rebuild_interest_cache();
    }
}

fn max_level() -> Level {
    if WITH_DEBUG.load(Ordering::Relaxed) { Level::DEBUG } else { Level::INFO }
}

struct Forwarder<F>(F);

impl<F: Fn(Level, String) + 'static> Subscriber for Forwarder<F> {
    fn enabled(&self, about: &Metadata<'_>) -> bool {
        // Forward only our own events, because a store driver may log the tokens in its requests.
        about.is_event() && *about.level() <= max_level() && about.target().starts_with("leasehold")
    }

    fn max_level_hint(&self) -> Option<LevelFilter> {
        Some(max_level().into())
    }

    fn event(&self, event: &Event<'_>) {
        let mut line = LogLine::default();
        event.record(&mut line);
        (self.0)(*event.metadata().level(), line.message + &line.fields);
    }

    // Spans are never enabled.
    fn new_span(&self, _: &Attributes<'_>) -> Id {
        Id::from_u64(1)
    }
    fn record(&self, _: &Id, _: &Record<'_>) {}
    fn record_follows_from(&self, _: &Id, _: &Id) {}
    fn enter(&self, _: &Id) {}
    fn exit(&self, _: &Id) {}
}

#[derive(Default)]
struct LogLine {
    message: String,
    fields: String,
}

impl Visit for LogLine {
    fn record_debug(&mut self, field: &Field, value: &dyn fmt::Debug) {
        let _ = match field.name() {
            "message" => write!(self.message, "{value:?}"),
            name => write!(self.fields, " {name}={value:?}"),
        };
    }
}
