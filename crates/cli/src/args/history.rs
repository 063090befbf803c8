//! The verb `history`.

use clap::Args as Group;
use leasehold::Key;

use super::time::{PastTime, past_time};

/// Show recent incidents, or the last holds or runs of a key
///
/// Without a key, lists the incidents of all keys in the last 24 hours: dead holders, lost and
/// broken locks, failed and interrupted jobs, and deadlocks. If the store began to record them less
/// than 24 hours ago, the list begins then. An explicit `--since 24h` reports the time before as
/// unknown.
///
/// The store keeps the last 50 holds of a key for 30 days: who held it, when, after what wait, and
/// how the hold ended. The holds of an election are its leaders. A job keeps its last 50 runs, and
/// shows the periods that nobody ran as missed. `run`, `once`, `elect`, `acquire` and `serve` write
/// the history unless they have --no-history. A library writes it if it is switched on.
///
/// A hold is `held`, `released`, `lost` (its holder noticed that), `broken` (by whom and why),
/// `died` (its holder vanished) or `ended` (it is not known how). The time of a death is known only
/// within bounds. If a key is locked very often, its history is written once a second, and only
/// counts the holds that it leaves out. The exit code is 1 if the history does not cover the
/// requested time.
///
/// A TIME is 03:00 (the last such time), yesterday, "yesterday 03:00", 2026-03-01, "2026-03-01
/// 03:00" or 202603010300. It is local unless a zone follows: UTC, CET, +01:00 or Asia/Tokyo.
/// It means its whole day, minute or second. A TIME is also a duration before now as
/// in 2h, or Unix time in seconds or milliseconds.
///
/// With --json: {"key", "kind", "now_unix_ms", "holds": […], "runs": […], "left_out",
/// "left_out_is_exact", "complete_since_unix_ms", "is_complete"}, the oldest first. A hold is
/// {"owner", "note", "fence", "units", "limit", "state", "began_unix_ms", "seen_unix_ms",
/// "ended_unix_ms", "waited_ms", "broken_by", "reason"}: it lasted at least until `seen` and at
/// most until `ended`. A run is {"state", "period", "is_periodic", "owner", "fence",
/// "started_unix_ms", "ended_unix_ms", "duration_ms", "code", "tries", "missed",
/// "missed_is_exact"}. Missed periods in a row are one run, with their number in `missed`. `kind`
/// is `lock`, `job` or `office` (an election). `period` is a version, or Unix time in milliseconds.
///
/// With --json and no key: {"now_unix_ms", "since_unix_ms", "incidents": […],
/// "complete_since_unix_ms", "is_complete", "gaps", "history_bytes", "history_budget_bytes"}. An
/// incident is {"kind", "key", "owner", "at_unix_ms", "after_unix_ms", "code", "broken_by",
/// "reason", "circle", "earlier", "first_unix_ms"}. Runs and incidents have "signal" if a signal
/// killed the command.
#[derive(Debug, Group)]
pub(crate) struct HistoryArgs {
    /// The key of a lock, a job or an election
    pub(crate) key: Option<Key>,
    /// Only who held the key at this time
    #[arg(long, value_name = "TIME", value_parser = past_time)]
    #[arg(conflicts_with = "since", requires = "key")]
    pub(crate) at: Option<PastTime>,
    /// Only what went on at this time or later
    #[arg(long, value_name = "TIME", value_parser = past_time)]
    pub(crate) since: Option<PastTime>,
    /// Print JSON
    #[arg(long)]
    pub(crate) json: bool,
    /// Limit the size of all histories in the store, as in 500KiB or 1GiB. The initial limit is
    /// 32MiB
    #[arg(long, value_name = "SIZE", value_parser = size)]
    #[arg(conflicts_with_all = ["key", "at", "since", "json"])]
    pub(crate) set_budget: Option<u64>,
}

/// Reads a number of bytes.
fn size(text: &str) -> Result<u64, &'static str> {
    let text = text.trim();
    let (number, unit) =
        text.split_at(text.find(|c: char| !c.is_ascii_digit()).unwrap_or(text.len()));
    let unit = match &*unit.trim().to_ascii_lowercase() {
        "kib" => Some(1 << 10),
        "mib" => Some(1 << 20),
        "gib" => Some(1 << 30),
        "kb" => Some(1_000),
        "mb" => Some(1_000_000),
        "gb" => Some(1_000_000_000),
        _ => None,
    };
    let bytes =
        unit.zip(number.parse::<u64>().ok()).and_then(|(unit, count)| count.checked_mul(unit));
    bytes.ok_or("give a whole number with its unit, as in 500KiB, 32MiB or 1GiB")
}
