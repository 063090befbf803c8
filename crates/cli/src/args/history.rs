//! The arguments of `history`.

use clap::Args as Group;
use leasehold::Key;

use super::time::{PastTime, past_time};

/// Show recent incidents, or the history of one key
///
/// Without a key, lists the incidents of the last 24 hours across all keys: crashed holders, lost
/// and broken locks, failed and interrupted jobs, and deadlocks. If the store started recording
/// less than 24 hours ago, the list starts at that point. With an explicit `--since 24h`, the
/// earlier time is reported as unknown. With or without a key, it also lists operator actions, such
/// as pauses and freezes ("actions" in JSON, if there are any).
///
/// The store keeps a key's last 50 holds for 30 days: who held the lock, when, how long it waited,
/// and how the hold ended. For an election, the holds are its leaders. For a job, the store keeps
/// the last 50 runs, and periods without a run are shown as missed. `run`, `once`, `elect`,
/// `acquire` and `serve` record history unless you pass --no-history. Libraries record job runs
/// by default, and holds only if you enable history.
///
/// A hold is `held`, `released`, `lost` (the holder noticed the loss), `broken` (with who broke it
/// and why), `died` (the holder disappeared) or `ended` (cause unknown). The time of a crash is
/// only known as a range. For a very busy key, history is written once per second, and omitted
/// holds are only counted. Exits with 1 if the history does not cover the requested time. Job runs
/// that may not have been recorded are reported, but only count as a gap with --since.
///
/// A TIME can be 03:00 (its most recent occurrence), yesterday, "yesterday 03:00", 2026-03-01,
/// "2026-03-01 03:00" or 202603010300, and covers that whole day, minute or second. It is local
/// time unless followed by a zone such as UTC, CET, +01:00 or Asia/Tokyo. A TIME can also be a
/// duration before now, such as 2h, or Unix time in seconds or milliseconds.
///
/// With --json: {"key", "kind", "now_unix_ms", "holds": […], "runs": […], "left_out",
/// "left_out_is_exact", "complete_since_unix_ms", "is_complete"}, oldest first. A hold is {"owner",
/// "note", "fence", "units", "limit", "state", "began_unix_ms", "seen_unix_ms", "ended_unix_ms",
/// "waited_ms", "broken_by", "reason"}; it lasted at least until `seen` and at most until `ended`.
/// A run is {"state", "period", "is_periodic", "owner", "fence", "started_unix_ms",
/// "ended_unix_ms", "duration_ms", "code", "tries", "missed", "missed_is_exact"}. Consecutive
/// missed periods appear as one run, with their count in `missed`. `kind` is `lock`, `job` or
/// `office` (an election). `period` is a version, or Unix time in milliseconds.
///
/// With --json and no key: {"now_unix_ms", "since_unix_ms", "incidents": […],
/// "complete_since_unix_ms", "is_complete", "gaps", "history_bytes", "history_budget_bytes"}. An
/// incident is {"kind", "key", "owner", "at_unix_ms", "after_unix_ms", "code", "broken_by",
/// "reason", "circle", "earlier", "first_unix_ms"}. Runs and incidents include "signal" if a signal
/// killed the command, and "failure_reason" if the run failed for a known reason.
#[derive(Debug, Group)]
pub(crate) struct HistoryArgs {
    /// The key of a lock, a job or an election
    pub(crate) key: Option<Key>,
    /// Only show who held the key at this time
    #[arg(long, value_name = "TIME", value_parser = past_time)]
    #[arg(conflicts_with = "since", requires = "key")]
    pub(crate) at: Option<PastTime>,
    /// Only show activity at or after this time
    #[arg(long, value_name = "TIME", value_parser = past_time)]
    pub(crate) since: Option<PastTime>,
    /// Print JSON
    #[arg(long)]
    pub(crate) json: bool,
    /// Limit the total size of all histories in the store, for example to 500KiB or 1GiB. The
    /// initial limit is 32MiB
    #[arg(long, value_name = "SIZE", value_parser = size)]
    #[arg(conflicts_with_all = ["key", "at", "since", "json"])]
    pub(crate) set_budget: Option<u64>,
}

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
    bytes.ok_or("expected a whole number with a unit, such as 500KiB, 32MiB or 1GiB")
}
