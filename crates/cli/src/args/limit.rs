//! The arguments of `limit`.

use std::ffi::OsString;

use clap::{Args as Group, ValueEnum};
use leasehold::{Away, Key, Properties, Rate};

use crate::duration::{self, WaitTime};
use crate::exit;

/// Run a command if a shared rate limit allows it
///
/// All callers with the same store and KEY share one rate limit. If a permit is available, CMD
/// replaces the leasehold process, so the exit code is CMD's own. Otherwise leasehold exits with
/// 75, or waits if you pass --wait (exit code 124 on timeout). Without CMD, it exits with 0 when it
/// gets a permit.
///
/// Without CMD, or with --json when CMD is not run, prints the decision: whether you are limited,
/// the most permits at once, the remaining permits, the time until you can retry, and the time
/// until all permits are refilled. With --json: {"key", "limited", "limit", "remaining",
/// "retry_after_ms", "reset_ms", "alone"}. `alone` is true if the store was unavailable.
///
/// As with `run`, LEASEHOLD_KEY and LEASEHOLD_STORE are set in CMD's environment. A caller that
/// passes a different rate for KEY applies its own rate to the shared count.
#[derive(Debug, Group)]
#[command(after_long_help = exit::some_help(exit::OF_A_LIMIT))]
pub(crate) struct LimitArgs {
    /// The rate limit key: 1 to 512 bytes of UTF-8
    pub(crate) key: Key,
    /// The most permits in any one period, such as 100/s, 5/min, 1000/h or 10/500ms
    #[arg(long, value_name = "RATE")]
    pub(crate) rate: Rate,
    /// Use a token bucket that holds N permits and refills evenly at the rate. One period can then
    /// allow the rate plus the burst
    #[arg(long, value_name = "N")]
    pub(crate) burst: Option<u32>,
    /// How many permits to take (all or nothing)
    #[arg(long, value_name = "N", default_value_t = 1)]
    pub(crate) units: u32,
    /// Wait for a permit, for at most DURATION if specified
    #[arg(
        long,
        value_name = "DURATION",
        value_parser = duration::parse_wait_time,
        num_args = 0..=1,
        default_missing_value = "forever"
    )]
    pub(crate) wait: Option<WaitTime>,
    /// What to do when the store is unavailable: closed runs nothing and exits with 69, and open
    /// runs CMD anyway, because a single command is within any rate. An unresponsive store is
    /// treated as unavailable after at most 4 seconds
    #[arg(long, value_name = "HOW", default_value = "closed", hide_possible_values = true)]
    pub(crate) when_unavailable: WhenUnavailable,
    /// Properties that the store must have, such as line,survives-failover (`line` is a FIFO
    /// queue). `doctor` lists a store's properties [env: LEASEHOLD_DEMAND] [default: nothing]
    #[arg(long, value_name = "PROPERTIES")]
    pub(crate) demand: Option<Properties>,
    /// Print the number of available permits without taking any
    #[arg(long, conflicts_with_all = ["wait", "units", "command"])]
    pub(crate) peek: bool,
    /// Print the decision as JSON
    #[arg(long)]
    pub(crate) json: bool,
    /// The command and its arguments
    #[arg(last = true, value_name = "CMD")]
    pub(crate) command: Vec<OsString>,
}

/// What `limit` does while the store is unreachable.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum WhenUnavailable {
    Open,
    Closed,
}

impl From<WhenUnavailable> for Away {
    fn from(chosen: WhenUnavailable) -> Self {
        match chosen {
            WhenUnavailable::Open => Self::Open,
            WhenUnavailable::Closed => Self::Closed,
        }
    }
}
