//! The arguments of the job subcommands.

use std::time::Duration;

use clap::Args as Group;
use leasehold::Key;

use super::{CommandArgs, LockArgs};
use crate::duration::{self, WaitTime};
use crate::exit;

/// Run a command on one host, once per period or version
///
/// Run this on every host, for example from cron. One host runs CMD and exits with CMD's exit code.
/// The others exit with 0 if CMD has already succeeded, or with 75 while it is running. With --wait
/// they wait for it to finish, which suits migrations: every instance continues once one of them
/// has migrated. The store records each run, using its own clock if it has one.
///
/// A systemd timer treats 75 as a failure, so pass --wait or --exit-code-busy 0 there.
///
/// If a host crashes, loses the lock, cannot start CMD, or receives TERM, INT, HUP or QUIT while
/// CMD is running, the next host retries. CMD may have stopped early in that case, so even exit
/// code 0 is not recorded as a success. If CMD fails or is killed by --max-hold, it is not retried
/// in that period, and the other hosts exit with 99. With --retry-failed, this host or another
/// waiting host retries after a delay. If CMD succeeds while the store is unavailable, the success
/// cannot be recorded: the exit code is 69, and CMD may run again.
///
/// Because a host's clock may be ahead of the store's, a host that starts slightly early (by up to
/// a tenth of the period, at most 30 seconds) waits for the scheduled time. With -q, only failures
/// print anything.
///
/// CMD gets the same environment as with `leasehold run`, and is stopped in the same way if the
/// lock is lost. LEASEHOLD_SCHEDULED_AT is the start of the run's period in the job's time zone,
/// such as 2027-03-01T23:30:00+01:00, and LEASEHOLD_SCHEDULED_DATE is its date. Both stay the same
/// for a late start or a retry, and are empty with --version. LEASEHOLD_ATTEMPT counts from 1.
#[derive(Debug, Group)]
#[command(after_long_help = exit::some_help(&[exit::OF_A_COMMAND, &[exit::FAILED]].concat()))]
#[command(group = clap::ArgGroup::new("schedule").required(true))]
pub(crate) struct OnceArgs {
    /// The job name: 1 to 512 bytes of UTF-8. Use a separate key for each schedule
    pub(crate) key: Key,
    /// Run once per period of this length. Periods are aligned to multiples of it: 1h starts on the
    /// hour, and 24h at midnight UTC. For a daily local time use --cron, because --every 24h can
    /// skip a day when daylight saving time starts or ends
    #[arg(long, value_name = "DURATION", value_parser = duration::parse, group = "schedule")]
    pub(crate) every: Option<Duration>,
    /// Run once for each time in a cron expression, such as "0 3 * * *". Have cron start leasehold
    /// at those times: at any other time, a job that has not run is reported as missed (see
    /// --no-later-than). Spring and Quartz expressions also work, with seconds first and the year
    /// last. Sunday is 0 or 7, not 1 as in Quartz, so prefer names such as MON-FRI. "CRON_TZ=ZONE
    /// TIMES" is equivalent to --tz, and "@every 5m" to --every
    #[cfg(feature = "cron")]
    #[arg(long, value_name = "TIMES", group = "schedule")]
    pub(crate) cron: Option<String>,
    /// The time zone for --cron, such as Europe/Berlin or UTC. Required if this host's zone or
    /// CRON_TZ would give other times than UTC
    #[cfg(feature = "cron")]
    #[arg(long, visible_alias = "zone", value_name = "ZONE", conflicts_with_all = ["every", "version"])]
    pub(crate) tz: Option<String>,
    /// Run once for this version, even if another version has run since. A version that has never
    /// been attempted runs even after a newer one
    #[arg(long, value_name = "NAME", group = "schedule")]
    pub(crate) version: Option<String>,
    /// The minimum time from the start of a successful run to the next run. Make it longer than the
    /// difference between the hosts' clocks or cron times. A scheduled run that comes sooner is
    /// skipped, and a new --version that comes sooner exits with 99
    #[arg(long, value_name = "DURATION", value_parser = duration::parse)]
    pub(crate) at_least: Option<Duration>,
    /// How many times a failed CMD is retried in its period, on this host or another. The delay
    /// starts at one second and doubles up to 30 seconds
    #[arg(long, visible_alias = "retries", value_name = "N", default_value_t = 0)]
    pub(crate) retry_failed: u32,
    /// Skip a period that started more than this long ago and has not run, and report the job as
    /// missed (exit code 99). With `forever`, a first call at noon still runs last night's job,
    /// which is the default in the library, the gateway and its clients [default: 5m with --cron,
    /// forever with --every]
    #[arg(long, value_name = "DURATION", value_parser = duration::parse_wait_time)]
    pub(crate) no_later_than: Option<WaitTime>,
    /// Same as --no-later-than forever. The job only becomes overdue once its period is over
    #[arg(long, conflicts_with = "no_later_than")]
    pub(crate) catch_up: bool,
    /// Have `leasehold jobs` report a run that takes longer than this. The run is not stopped; use
    /// --max-hold for that [default: estimated from the period and earlier runs]
    #[arg(long, value_name = "DURATION", value_parser = duration::parse)]
    pub(crate) too_long_after: Option<Duration>,
    /// Have `leasehold jobs` raise an alarm only if no run has succeeded for this long, or after
    /// --too-long-after [default: every failure and every missed period raises an alarm]
    #[arg(long, value_name = "DURATION", value_parser = duration::parse)]
    pub(crate) alarm_after: Option<Duration>,
    /// Wait for the host that is running the job, for at most DURATION if specified
    #[arg(
        long,
        value_name = "DURATION",
        value_parser = duration::parse_wait_time,
        num_args = 0..=1,
        default_missing_value = "forever"
    )]
    pub(crate) wait: Option<WaitTime>,
    #[command(flatten)]
    pub(crate) lock: LockArgs,
    #[command(flatten)]
    pub(crate) command: CommandArgs,
}

/// List jobs and their recent runs
///
/// For each job, shows when it last started, how long it took, its result or why it failed, who ran
/// it and when its next period starts. A strip shows the recent runs, oldest first: + succeeded, x
/// failed, ! died, ~ interrupted, > running, and . for a period without a run. See `leasehold
/// history` for details.
///
/// The last line explains the job's health and when it will raise an alarm. Paused jobs raise no
/// alarms. Set the thresholds with `once --alarm-after` and `--too-long-after`.
///
/// If the list may be incomplete, a warning explains why and the exit code is 1. A job that has
/// only ever had one version is removed from the list a week after it succeeds.
///
/// With --json, each line is an object: {"key", "period", "state", "owner", "fence", "started",
/// "ended", "ok", "code", "failures", "next", "health", "health_reason", "overdue", "last_success",
/// "runs": […], "pause": {"by", "reason", "since", "until"}, "list_is_complete"}. Unknown values
/// are null. The last run's state is `running`, `succeeded`, `failed`, `interrupted` or `died`.
/// After `interrupted` or `died`, the next host retries, unless four runs in a row have died.
/// `health` is `failed`, `overdue` or `too_long`, which are alarms, or `retrying`, `paused` or
/// `fine`. `overdue` is the time at which the job becomes overdue. Runs are as in `history --json`.
/// A job that was requested too late and has never run has the state `missed`. A run killed by a
/// signal also has "signal", and a run that failed for a known reason has "failure_reason". A job
/// with operator actions has "actions", as in `history --json`.
#[derive(Debug, Group)]
#[expect(clippy::struct_excessive_bools, reason = "each is a flag of the command line")]
pub(crate) struct JobsArgs {
    /// Only list jobs with this prefix
    #[arg(default_value = "", hide_default_value = true)]
    pub(crate) prefix: String,
    /// Only list the job whose key is exactly PREFIX. A check then fails until that job has run
    #[arg(long, requires = "prefix")]
    pub(crate) exact: bool,
    /// Exit with 1 if a job has failed, is overdue or is running too long, or if there are no jobs
    #[arg(long)]
    pub(crate) check: bool,
    /// Act as a Nagios or Icinga plugin. Prints one line, and exits with 0 (OK), 1 (a job is
    /// running too long), 2 (a job has failed or is overdue) or 3 (no jobs, an incomplete list, or
    /// an error)
    #[arg(long, conflicts_with = "json")]
    pub(crate) nagios: bool,
    /// Print JSON
    #[arg(long)]
    pub(crate) json: bool,
}
