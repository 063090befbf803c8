//! The arguments of the subcommands that inspect or repair keys and stores.

use std::time::Duration;

use clap::Args as Group;
use leasehold::{Key, Note, Properties};

use crate::duration;
use crate::exit;

/// List the keys that have a holder or a waiter
///
/// A completed idempotency key has no holder, so it is not listed. Use `inspect` to see it.
///
/// With --json, each line is an object: {"key"}, or with --long the output of `inspect --json`.
#[derive(Debug, Group)]
pub(crate) struct LsArgs {
    /// Only list keys with this prefix
    #[arg(default_value = "", hide_default_value = true)]
    pub(crate) prefix: String,
    /// Also show holders and waiters
    #[arg(short, long)]
    pub(crate) long: bool,
    /// Print JSON
    #[arg(long)]
    pub(crate) json: bool,
}

/// Show who holds a key and who is waiting for it
///
/// On a terminal, only the first 20 holders and the first 20 waiters are shown. Piped output and
/// --json include all of them.
///
/// With --json: {"key", "store", "holders": […], "waiters": […]}, with the waiters in queue order.
/// Each holder and waiter is {"owner", "note", "fence", "age_ms", "left_ms", "units", "limit",
/// "foreign"}. `fence` is the fencing token, `age_ms` is how long it has been holding or waiting,
/// and `left_ms` is the time until it expires unless renewed. A foreign holder is not a leasehold
/// client. Unknown values are null. If the store may have lost track of holders, "quarantine_ms" is
/// the time until that is ruled out. A completed idempotency key has "done": true.
#[derive(Debug, Group)]
pub(crate) struct InspectArgs {
    /// The key
    pub(crate) key: Key,
    /// Print JSON
    #[arg(long)]
    pub(crate) json: bool,
}

/// Explain what is blocking a key
///
/// Shows who holds KEY, which key that holder is waiting for, who holds that key, and so on. It
/// follows waits inside `leasehold run` and inside any client library's lock block or scope, across
/// all machines. If the holders are waiting for each other in a cycle, they are deadlocked and the
/// exit code is 1. One of the `run` commands waiting in the cycle exits with 95.
///
/// For a job, it also shows whether it has failed, is paused or is overdue.
///
/// Some deadlocks are not detected: a cycle across several stores, a `run --shared` nested in
/// another one while a writer is waiting between them, and a cycle of keys that the user is not
/// allowed to list. Pass --wait to the inner `run` so that these time out.
///
/// With --json: {"key", "links": [{"key", "holder", "waiter"}], "deadlock": [KEYS], "closed_by"}.
/// `closed_by` is the waiter that closed the cycle. Holders, waiters and "quarantine_ms" are as in
/// `inspect`. A key may also have "freeze", "greatest_sequence", "done" and "job".
#[derive(Debug, Group)]
pub(crate) struct WhyArgs {
    /// The key
    pub(crate) key: Key,
    /// Only examine keys that start with PREFIX, for users who cannot read other keys
    #[arg(long, value_name = "PREFIX", default_value = "", hide_default_value = true)]
    pub(crate) among: String,
    /// Print JSON
    #[arg(long)]
    pub(crate) json: bool,
}

/// Recommend a TTL for a lock
///
/// With a short TTL, a brief slowdown can cost you the lock. With a long TTL, other clients wait
/// longer after a crash. `run`, `once` and `elect` record renewal delays for locks held for 10s or
/// more. From that data, `advise` shows for several TTLs how often a healthy holder would lose the
/// lock, how long others would wait after a crash, and the longest --grace that leaves time for a
/// late renewal.
///
/// The recommended --max-hold is twice the 99th percentile of the hold time, and requires at least
/// 20 holds.
///
/// Without KEY, lists up to a few hundred locks with their TTLs, most frequently lost first.
///
/// With --json, one line per lock: {"key", "holds", "held_ms", "lengths": [{"up_to_ms", "holds"}],
/// "renewals", "slowest_ms", "losses", "recoveries", "ttl_ms", "advised_ttl_ms",
/// "advised_max_hold_ms", "choices": [{"ttl_ms", "renew_every_ms", "lost_of_1000",
/// "lost_of_1000_at_most", "others_wait_ms", "longest_grace_ms"}]}. The advised TTL is null if
/// there are too few renewals, or if no TTL up to an hour is long enough. For holds longer than an
/// hour, losses are per 1000 hours instead of per 1000 holds.
#[derive(Debug, Group)]
pub(crate) struct AdviseArgs {
    /// The key [default: all keys with recorded data]
    pub(crate) key: Option<Key>,
    /// Without KEY, only list keys that start with PREFIX
    #[arg(
        long,
        value_name = "PREFIX",
        default_value = "",
        hide_default_value = true,
        conflicts_with = "key"
    )]
    pub(crate) among: String,
    /// The TTL that your commands currently use [default: the TTL of the last hold]
    #[arg(long, value_name = "DURATION", value_parser = duration::parse)]
    pub(crate) ttl: Option<Duration>,
    /// Print JSON
    #[arg(long)]
    pub(crate) json: bool,
}

/// Show changes to a key as they happen
///
/// Polls the holders and waiters every 100 ms and prints the changes until you press Ctrl-C. A
/// shorter hold or wait only shows up as a gap in the fencing tokens.
///
/// With --json, each line is an object: {"at", "event", "key", "owner", "note", "fence"}. The
/// events are `held`, `ended`, `waiting`, `gave_up`, `free`, `deadlock` (with the waiter that
/// closed the cycle), `trouble` and `recovered`. For a completed idempotency key, `free` also has
/// "done": true.
#[derive(Debug, Group)]
pub(crate) struct WatchArgs {
    /// The key
    pub(crate) key: Key,
    /// How often to poll
    #[arg(long, value_name = "DURATION", value_parser = duration::parse, default_value = "100ms")]
    pub(crate) every: Duration,
    /// Print JSON
    #[arg(long)]
    pub(crate) json: bool,
}

/// Force the release of another client's lock
///
/// Shows the holder and prompts for confirmation. The next waiter can get the lock before the old
/// holder finds out. Once it does, a `leasehold run` stops its command within its --grace. Until
/// the old holder has stopped, both are running, and only the fencing token distinguishes them.
/// Locks taken by other lock libraries are not released.
///
/// With --json: {"key", "broken", "holders": […], "reason_is_recorded"}, with holders as in
/// `inspect`. The last field only appears after a break with --reason.
#[derive(Debug, Group)]
pub(crate) struct BreakArgs {
    /// The key
    pub(crate) key: Key,
    /// Only break the hold with this fencing token, so that a later holder is not affected
    #[arg(long, value_name = "N")]
    pub(crate) fence: Option<u64>,
    /// The reason, shown in `leasehold history` with your user and host name. At most 1024 bytes
    #[arg(long, value_name = "TEXT", value_parser = Note::new)]
    pub(crate) reason: Option<Note>,
    /// Do not prompt for confirmation
    #[arg(short, long)]
    pub(crate) yes: bool,
    /// Print JSON
    #[arg(long)]
    pub(crate) json: bool,
}

/// Delete the stored state of a key
///
/// Deletes a job's runs (`once`), leader changes, a rate limit's count, the number of slots, the
/// result of `idempotent`, the highest --sequence, the reasons that operators gave, and the data
/// behind `history` and `advise`. A forgotten job runs again the next time it is requested, but
/// `retry` does that without deleting its history. If the key is currently held, nothing is deleted
/// and the exit code is 75.
#[derive(Debug, Group)]
#[command(after_long_help = exit::ELSEWHERE)]
pub(crate) struct ForgetArgs {
    /// The key to forget: 1 to 512 bytes of UTF-8
    pub(crate) key: Key,
    /// The reason, recorded in the history
    #[arg(long, value_name = "TEXT", value_parser = Note::new)]
    pub(crate) reason: Option<Note>,
}

/// Check which guarantees the store provides
///
/// Reads each server's configuration and status, measures latency and clock offset, and takes a
/// test lock. It then lists what this means for your locks, most severe first, with the setting to
/// change. It never changes a setting itself.
///
/// Like a monitoring plugin, it exits with 0 if there is no problem, 1 if there is a warning or
/// something could not be read, and 2 if there is a danger.
///
/// With --json: {"store", "ttl_ms", "worst", "guarantees": {"properties": […], "detached_lack":
/// […], "records_lack": […], "min_ttl_ms", "lapse_delay_ms"}, "servers": […], "probe", "findings":
/// […]}. The properties are what this type of store guarantees, and can be required with --demand.
/// Those in `detached_lack` do not apply to locks from `acquire` and `serve`, and those in
/// `records_lack` do not apply to the records of `once` and `limit`. The findings tell you whether
/// this particular store is configured to provide them. An expired lock becomes free at most
/// `lapse_delay_ms` after its TTL.
///
/// A server is {"name", "version", "role", "round_trip": {"exchanges", "min_us", "median_us",
/// "max_us"}, "clock": {"ahead_us", "uncertainty_us"}}. The probe is {"open_us", "enter_us",
/// "renew_us", "leave_us"}. A finding is {"severity", "topic", "server", "says", "change"}, with a
/// severity of `fine`, `note`, `unknown`, `warning` or `danger`. The most severe finding comes
/// first. Unknown values are null.
#[derive(Debug, Group)]
#[command(after_long_help = exit::ELSEWHERE)]
pub(crate) struct DoctorArgs {
    /// The prefix for the test lock, if the server restricts this user to keys with a prefix
    #[arg(default_value = "", hide_default_value = true)]
    pub(crate) prefix: String,
    /// The TTL that your locks use [env: LEASEHOLD_TTL] [default: 30s]
    #[arg(long, value_name = "DURATION", value_parser = duration::parse)]
    pub(crate) ttl: Option<Duration>,
    /// Properties that the store must have, such as line,survives-failover [env: LEASEHOLD_DEMAND]
    /// [default: nothing]
    #[arg(long, value_name = "PROPERTIES")]
    pub(crate) demand: Option<Properties>,
    /// Print JSON
    #[arg(long)]
    pub(crate) json: bool,
}
