//! The verbs for people who look at keys, or put them right, and at the store.

use std::time::Duration;

use clap::Args as Group;
use leasehold::{Key, Note, Properties};

use crate::duration;
use crate::exit;

/// List the keys that somebody holds or waits for
///
/// An idempotency key whose work is done has no holder, and is not listed: use `inspect`.
///
/// With --json, each line is an object: {"key"}, or with --long the output of `inspect --json`.
#[derive(Debug, Group)]
pub(crate) struct LsArgs {
    /// Only keys that begin with this
    #[arg(default_value = "", hide_default_value = true)]
    pub(crate) prefix: String,
    /// Show holders and waiters as well
    #[arg(short, long)]
    pub(crate) long: bool,
    /// Print JSON
    #[arg(long)]
    pub(crate) json: bool,
}

/// Show who holds a key, and who waits for it
///
/// A terminal shows the first 20 holders and the first 20 waiters. A pipe and --json get all.
///
/// With --json: {"key", "store", "holders": […], "waiters": […]}, with the waiters in their order.
/// Each holder and each waiter is {"owner", "note", "fence", "age_ms", "left_ms", "units", "limit",
/// "foreign"}. `fence` is the fencing token. `age_ms` is how long it has held or waited. `left_ms`
/// is how long until it lapses unless it is renewed. A foreign holder is another program. An
/// unknown value is null. While the store may have forgotten holders, "quarantine_ms" says for how
/// long. An idempotency key whose work is done has "done": true.
#[derive(Debug, Group)]
pub(crate) struct InspectArgs {
    /// The key
    pub(crate) key: Key,
    /// Print JSON
    #[arg(long)]
    pub(crate) json: bool,
}

/// Say why a key is not free
///
/// Shows who holds KEY, what the work of the holder waits for, who holds that, and so on. This
/// follows each wait inside a `leasehold run`, and inside a block or scope of each client library,
/// on all machines. If the holders wait for each other in a cycle, this is a deadlock, and the exit
/// code is 1. One `run` that waits in the cycle exits with 95.
///
/// Some deadlocks are not noticed: a cycle across several stores, a `run --shared` inside another
/// one while a writer waits in between, and a cycle of keys that the user may not list. A --wait of
/// the inner `run` ends them, too.
///
/// With --json: {"key", "links": [{"key", "holder", "waiter"}], "deadlock": [KEYS], "closed_by"}.
/// `closed_by` is the waiter that closed the cycle. Holders, waiters and "quarantine_ms" are as in
/// `inspect`. A key may also have a "freeze", a "greatest_sequence" and "done".
#[derive(Debug, Group)]
pub(crate) struct WhyArgs {
    /// The key
    pub(crate) key: Key,
    /// Look only at keys that begin with PREFIX, for a user that may read no others
    #[arg(long, value_name = "PREFIX", default_value = "", hide_default_value = true)]
    pub(crate) among: String,
    /// Print JSON
    #[arg(long)]
    pub(crate) json: bool,
}

/// Advise on the TTL of a lock
///
/// A short TTL loses locks in a slow moment, and a long TTL delays others after a crash. `run`,
/// `once` and `elect` note how late the renewals of a lock were, if it was held for 10s or longer.
/// From this, `advise` shows for several TTLs how often the lock would be lost by mistake, how long
/// the others would wait after a crash, and the longest --grace that leaves time for a late
/// renewal.
///
/// The advised --max-hold is twice the time in which 99 of 100 holds ended. It needs 20 holds.
///
/// Without KEY, it lists a few hundred locks with their TTLs. The lock that is lost most often
/// comes first.
///
/// With --json: {"key", "holds", "held_ms", "lengths": [{"up_to_ms", "holds"}], "renewals",
/// "slowest_ms", "losses", "recoveries", "ttl_ms", "advised_ttl_ms", "advised_max_hold_ms",
/// "choices": [{"ttl_ms", "renew_every_ms", "lost_of_1000", "lost_of_1000_at_most",
/// "others_wait_ms", "longest_grace_ms"}]}, in one line for each lock. The advised TTL is null if
/// nothing can be advised: there are too few renewals, or no TTL up to an hour is enough. If a hold
/// lasts for more than an hour, the losses are those of 1000 hours.
#[derive(Debug, Group)]
pub(crate) struct AdviseArgs {
    /// The key [default: all keys that something is known about]
    pub(crate) key: Option<Key>,
    /// Without KEY: only keys that begin with PREFIX
    #[arg(
        long,
        value_name = "PREFIX",
        default_value = "",
        hide_default_value = true,
        conflicts_with = "key"
    )]
    pub(crate) among: String,
    /// The TTL that the commands use now [default: that of the last hold]
    #[arg(long, value_name = "DURATION", value_parser = duration::parse)]
    pub(crate) ttl: Option<Duration>,
    /// Print JSON
    #[arg(long)]
    pub(crate) json: bool,
}

/// Show what happens to a key, as it happens
///
/// Polls the holders and waiters every 100 ms and prints the changes. A hold or a wait that is
/// shorter than that shows only as a gap in the fencing tokens. With --json, each line is an
/// object: {"at", "event", "key", "owner", "note", "fence"}. The events are `held`, `ended`,
/// `waiting`, `gave_up`, `free`, `deadlock` (with the waiter that closed the cycle), `trouble` and
/// `recovered`. For an idempotency key whose work is done, `free` also has "done": true. Ends with
/// Ctrl-C.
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

/// Release somebody else's lock by force
///
/// Shows the holder and asks first. The old holder learns of it, but not before the next waiter
/// gets the lock. A `leasehold run` then ends its command within its --grace. Until the old holder
/// has ended its work, both act, and only the fencing token tells them apart. A lock that another
/// lock library took is not released. With --json: {"key", "broken", "holders": […],
/// "reason_is_recorded"}, with holders as in `inspect`. The last field appears only after a break
/// with --reason.
#[derive(Debug, Group)]
pub(crate) struct BreakArgs {
    /// The key
    pub(crate) key: Key,
    /// End only the hold with this fencing token, so that a later holder is safe
    #[arg(long, value_name = "N")]
    pub(crate) fence: Option<u64>,
    /// Why, for `leasehold history`, which also names this user and host: at most 1024 bytes
    #[arg(long, value_name = "TEXT", value_parser = Note::new)]
    pub(crate) reason: Option<Note>,
    /// Do not ask
    #[arg(short, long)]
    pub(crate) yes: bool,
    /// Print JSON
    #[arg(long)]
    pub(crate) json: bool,
}

/// Delete the stored state of a key
///
/// Forgets the runs of a job (`once`), the changes of leader, the count of a limiter, the number of
/// slots, the result of `idempotent`, the greatest --sequence, and all that `history` and `advise` know of the key. A forgotten job is done again when
/// it is next asked for. While somebody holds the key, nothing is forgotten, and the exit code is
/// 75.
#[derive(Debug, Group)]
#[command(after_long_help = exit::ELSEWHERE)]
pub(crate) struct ForgetArgs {
    /// The key to forget about: 1 to 512 bytes of UTF-8
    pub(crate) key: Key,
}

/// Check which guarantees the store provides
///
/// Reads what the servers report about themselves, measures their latency and clock offset, and
/// takes a test lock. Then it lists what that means for locks, the worst first, with the setting to
/// change. It changes no setting itself.
///
/// Exits with 0 if it finds no problem, with 1 after a warning or if something could not be read,
/// and with 2 after a danger, as plugins of monitoring programs do.
///
/// With --json: {"store", "ttl_ms", "worst", "guarantees": {"properties": […], "detached_lack":
/// […], "records_lack": […], "min_ttl_ms", "lapse_delay_ms"}, "servers": […], "probe", "findings":
/// […]}. The properties are the promises of this kind of store, and --demand can name them. The
/// locks of `acquire` and `serve` lack those in `detached_lack`, and the records of `once` and
/// `limit` those in `records_lack`. The findings say whether this store is set up to keep them. A
/// hold that lapsed is free `lapse_delay_ms` after its TTL at the latest. A server is {"name",
/// "version", "role", "round_trip": {"exchanges", "min_us", "median_us", "max_us"}, "clock":
/// {"ahead_us", "uncertainty_us"}}. The probe is {"open_us", "enter_us", "renew_us", "leave_us"}. A
/// finding is {"severity", "topic", "server", "says", "change"}, and the worst finding comes first.
/// A severity is `fine`, `note`, `unknown`, `warning` or `danger`. An unknown value is null.
#[derive(Debug, Group)]
#[command(after_long_help = exit::ELSEWHERE)]
pub(crate) struct DoctorArgs {
    /// If the server allows this user only keys with a prefix, give it here for the test lock
    #[arg(default_value = "", hide_default_value = true)]
    pub(crate) prefix: String,
    /// The TTL that your locks use [env: LEASEHOLD_TTL] [default: 30s]
    #[arg(long, value_name = "DURATION", value_parser = duration::parse)]
    pub(crate) ttl: Option<Duration>,
    /// Properties that the store must have, as in line,survives-failover [env: LEASEHOLD_DEMAND]
    /// [default: nothing]
    #[arg(long, value_name = "PROPERTIES")]
    pub(crate) demand: Option<Properties>,
    /// Print JSON
    #[arg(long)]
    pub(crate) json: bool,
}
