//! The verbs about jobs.

use std::time::Duration;

use clap::Args as Group;
use leasehold::Key;

use super::{CommandArgs, LockArgs};
use crate::duration::{self, Patience};
use crate::exit;

/// Run a command on one host, once in a period or for a version
///
/// Every host asks, as from cron. One host runs CMD, and exits with CMD's exit code. The others
/// exit with 0 if CMD has succeeded, and with 75 while it is running. With --wait they wait for its
/// end, which is right for migrations: every instance goes on once one instance has migrated. The
/// store remembers the runs, by its own time if it has a clock.
///
/// A systemd timer treats 75 as a failure: give --wait or --exit-code-busy 0 there.
///
/// The next host tries if a host dies, loses the lock, cannot start CMD, or is told to end (TERM,
/// INT, HUP, QUIT) while CMD runs. CMD may have stopped early then, so even its exit code 0 is no
/// success. A CMD that failed, or that --max-hold ended, is not
/// tried again in its period: the others exit with 99. With --retry-failed, this host runs CMD
/// again after a pause, or another host that waits does it. If CMD succeeded while the store was
/// unavailable, the success could not be recorded. The exit code is then 69, and CMD may be run
/// again.
///
/// The clock of a host may be ahead of the store's. So a host that asks shortly before the job's
/// time (a tenth of the period, 30 seconds at most) waits for that time. With -q only a failure
/// prints something.
///
/// CMD gets the same environment as from `leasehold run`, and is ended in the same way when the
/// lock is lost.
#[derive(Debug, Group)]
#[command(after_long_help = exit::some_help(&[exit::OF_A_COMMAND, &[exit::FAILED]].concat()))]
#[command(group = clap::ArgGroup::new("schedule").required(true))]
pub(crate) struct OnceArgs {
    /// The job: 1 to 512 bytes of UTF-8. Each schedule needs a key of its own
    pub(crate) key: Key,
    /// Once in each period of this length. Periods begin at multiples of it: those of 1h begin on
    /// the hour, and those of 24h at midnight in UTC. For a daily time on a local clock use --cron.
    /// With --every 24h, a day could be skipped when summer time begins or ends
    #[arg(long, value_name = "DURATION", value_parser = duration::parse, group = "schedule")]
    pub(crate) every: Option<Duration>,
    /// Once for each time of a cron expression, as in "0 3 * * *". Let cron start it at these
    /// times: at another time, a job that nobody ran was missed (see --no-later-than). The forms of
    /// Spring and Quartz work too, with the second first and the year last. Sunday is 0 or 7, and
    /// not 1 as in Quartz, so write MON-FRI. "CRON_TZ=ZONE TIMES" is --tz, and "@every 5m" is
    /// --every
    #[cfg(feature = "cron")]
    #[arg(long, value_name = "TIMES", group = "schedule")]
    pub(crate) cron: Option<String>,
    /// The time zone of --cron, as in Europe/Berlin [default: UTC]
    #[cfg(feature = "cron")]
    #[arg(long, visible_alias = "zone", value_name = "ZONE", conflicts_with_all = ["every", "version"])]
    pub(crate) tz: Option<String>,
    /// Once for this version, even if another version was run since. A version that was never tried
    /// is run, even after a newer one
    #[arg(long, value_name = "NAME", group = "schedule")]
    pub(crate) version: Option<String>,
    /// The shortest time from the beginning of a run that succeeded to the next run. It should be
    /// longer than the difference between the hosts' clocks, or between the times of their cron. A
    /// scheduled run that comes sooner is skipped. A new --version that comes sooner exits with 99
    #[arg(long, value_name = "DURATION", value_parser = duration::parse)]
    pub(crate) at_least: Option<Duration>,
    /// How often a CMD that failed is tried again in its period, by this host or another one. The
    /// pause before it is one second at first, and doubles up to 30 seconds
    #[arg(long, visible_alias = "retries", value_name = "N", default_value_t = 0)]
    pub(crate) retry_failed: u32,
    /// Skip a period that began longer ago than this and has had no run: the job was missed (exit
    /// code 99). With `forever`, a first call at noon runs the job of the night. That is the
    /// default of the library, the gateway and its clients [default: 5m with --cron, forever with
    /// --every]
    #[arg(long, value_name = "DURATION", value_parser = duration::parse_patience)]
    pub(crate) no_later_than: Option<Patience>,
    /// The same as --no-later-than forever. The job is then overdue only when its period has ended
    #[arg(long, conflicts_with = "no_later_than")]
    pub(crate) catch_up: bool,
    /// `leasehold jobs` reports a run that takes longer than this. The run goes on: --max-hold ends
    /// it [default: a guess from the period and the earlier runs]
    #[arg(long, value_name = "DURATION", value_parser = duration::parse)]
    pub(crate) too_long_after: Option<Duration>,
    /// `leasehold jobs` raises an alarm only if no run has succeeded for this time, or after
    /// --too-long-after [default: each failure and each missed period is an alarm]
    #[arg(long, value_name = "DURATION", value_parser = duration::parse)]
    pub(crate) alarm_after: Option<Duration>,
    /// Wait for the host that runs it; with DURATION, at most this long
    #[arg(
        long,
        value_name = "DURATION",
        value_parser = duration::parse_patience,
        num_args = 0..=1,
        default_missing_value = "forever"
    )]
    pub(crate) wait: Option<Patience>,
    #[command(flatten)]
    pub(crate) lock: LockArgs,
    #[command(flatten)]
    pub(crate) command: CommandArgs,
}

/// List jobs, with their last runs
///
/// For each job that `once` ran, shows when it last began, how long it took, how it ended, who ran
/// it and when its next period begins. A strip shows its last runs, the oldest first: + succeeded,
/// x failed, ! died, ~ interrupted, > running, and . for a period that nobody ran. `leasehold
/// history` has the details.
///
/// A last sentence says why the job has its health, and when it will raise an alarm. A paused job
/// raises none. `once --alarm-after` and `--too-long-after` set the limits of a job.
///
/// If jobs may be missing in the list, a warning says why, and the exit code is 1. A job that has
/// had only one version leaves the list a week after its success.
///
/// With --json, each line is an object: {"key", "period", "state", "owner", "fence", "started",
/// "ended", "ok", "code", "failures", "next", "health", "health_reason", "overdue", "last_success", "runs": […],
/// "pause": {"by", "reason", "since", "until"}, "list_is_complete"}. An unknown value is null. The
/// states of the last run are `running`, `succeeded`, `failed`, `interrupted` and `died`. After
/// `interrupted` and `died`, the next host tries, but not after four deaths in a row. `health` is
/// `failed`, `overdue` or `too_long`, which are alarms; or `retrying`, `paused` or `fine`.
/// `overdue` is the time from which the job is overdue. The runs are those of `history --json`.
/// A job that was asked for too late, and has never run, has the state `missed`. A run that a
/// signal killed also has "signal".
#[derive(Debug, Group)]
#[expect(clippy::struct_excessive_bools, reason = "each is a flag of the command line")]
pub(crate) struct JobsArgs {
    /// Only jobs that begin with this
    #[arg(default_value = "", hide_default_value = true)]
    pub(crate) prefix: String,
    /// Only the job whose whole key is PREFIX. A check then fails until this job has run
    #[arg(long, requires = "prefix")]
    pub(crate) exact: bool,
    /// Exit with 1 if a job has failed, is overdue or runs too long, and if there is no job
    #[arg(long)]
    pub(crate) check: bool,
    /// Check as a plugin of Nagios or Icinga. Prints one line, and exits with 0 (OK), 1 (a job runs
    /// too long), 2 (a job has failed or is overdue) or 3 (no job, an incomplete list, or an error)
    #[arg(long, conflicts_with = "json")]
    pub(crate) nagios: bool,
    /// Print JSON
    #[arg(long)]
    pub(crate) json: bool,
}
