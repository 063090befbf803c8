//! A command under a lock, and the flags that other verbs share with `run`.

use std::ffi::OsString;
use std::path::PathBuf;
use std::time::Duration;

use clap::Args as Group;
use leasehold::{Key, Lock, Properties};

use super::{Another, ExitCodeArgs, Sharing, sharing};
use crate::duration::{self, Patience};
use crate::exit;

/// The flags of the verbs that wait for their lock.
#[derive(Debug, Group)]
pub(crate) struct WaitArgs {
    /// How long to wait for the lock, also while the store is unavailable [env: LEASEHOLD_WAIT]
    /// [default: forever]
    #[arg(long, value_name = "DURATION", value_parser = duration::parse_patience)]
    pub(crate) wait: Option<Patience>,
    /// Fail at once if the lock is held. If a restarted store grants nothing yet (a quarantine),
    /// wait for up to a minute
    #[arg(long = "try", conflicts_with = "wait")]
    pub(crate) no_wait: bool,
}

impl WaitArgs {
    /// How long to wait, if a flag says it.
    pub(crate) fn patience(&self) -> Option<Patience> {
        if self.no_wait { Some(Patience::None) } else { self.wait }
    }
}

/// The flags by which `run` and `acquire` choose their key, and give way to newer requests.
#[derive(Debug, Group)]
pub(crate) struct ChoiceArgs {
    /// In place of KEY: take the first of these keys that is free, or wait in order for any of them.
    /// LEASEHOLD_KEY then names the key
    #[arg(long, value_name = "KEY,KEY,…", value_delimiter = ',', conflicts_with = "key")]
    pub(crate) any: Vec<Key>,
    /// Of the waiters with this flag, only the newest gets the lock. An older one exits with 94. A
    /// holder is never ended
    #[arg(long, conflicts_with = "any")]
    pub(crate) newest: bool,
    /// Like --newest, but N says which request is newer. Give the number of the CI pipeline. A
    /// smaller number never gets the lock after a greater one. Requests with the same number wait
    /// in order
    #[arg(long, value_name = "N", conflicts_with = "any")]
    pub(crate) sequence: Option<u64>,
}

impl ChoiceArgs {
    /// The lock with these flags.
    pub(crate) fn apply(&self, lock: Lock) -> leasehold::Result<Lock> {
        if self.newest || self.sequence.is_some() {
            lock.newest_wins(self.sequence)
        } else {
            Ok(lock)
        }
    }
}

/// The flags of the verbs that take a lock.
#[derive(Debug, Group)]
pub(crate) struct LockArgs {
    /// How long the lock lasts after its last renewal. A crashed holder blocks the others for this
    /// long; the work may take longer [env: LEASEHOLD_TTL] [default: 30s]
    #[arg(long, value_name = "DURATION", value_parser = duration::parse)]
    pub(crate) ttl: Option<Duration>,
    /// A text for others to read beside the holder's name [env: LEASEHOLD_NOTE]
    #[arg(long, value_name = "TEXT")]
    pub(crate) note: Option<String>,
    /// Properties that the store must have, as in line,survives-failover (`line` is a FIFO queue);
    /// `doctor` prints the ones that it has [env: LEASEHOLD_DEMAND] [default: nothing]
    #[arg(long, value_name = "PROPERTIES")]
    pub(crate) demand: Option<Properties>,
    /// Write nothing for `leasehold history` and `leasehold advise` [env: LEASEHOLD_HISTORY=off]
    #[arg(long, hide_short_help = true)]
    pub(crate) no_history: bool,
    #[command(flatten)]
    pub(crate) codes: ExitCodeArgs,
}

/// The flags of the verbs that run a command under a lock, and the command.
#[derive(Debug, Group)]
pub(crate) struct CommandArgs {
    /// When the lock is lost, the command is asked to end this long before the deadline [env:
    /// LEASEHOLD_GRACE] [default: a quarter of the TTL, at most 5s]
    #[arg(long, value_name = "DURATION", value_parser = duration::parse)]
    pub(crate) grace: Option<Duration>,
    /// The longest time that the lock is kept, so that a command that hangs loses it and is ended.
    /// It must be longer than --grace [env: LEASEHOLD_MAX_HOLD] [default: no limit]
    #[arg(long, value_name = "DURATION", value_parser = duration::parse)]
    pub(crate) max_hold: Option<Duration>,
    /// Write metrics into this file while CMD runs and at its end, for the textfile collector of
    /// node_exporter. The collector reads only names that end with .prom
    #[arg(long, value_name = "FILE")]
    pub(crate) metrics_file: Option<PathBuf>,
    /// Tell a monitor such as healthchecks.io about the run: GET URL/start when CMD begins, and
    /// URL/CODE with the exit code at the end. Both have the same ?rid=UUID, and are tried up to
    /// four times. They delay the exit by 15 seconds at most, and never the release
    #[arg(long, value_name = "URL")]
    pub(crate) ping: Option<String>,
    /// Run this shell command when the lock is lost, with the environment of CMD; it has 10 seconds
    #[arg(long, value_name = "SCRIPT")]
    pub(crate) on_lost: Option<String>,
    /// Exit code when the lock was lost
    #[arg(long, value_name = "N", default_value_t = exit::LOST, hide_short_help = true)]
    pub(crate) exit_code_lost: u8,
    /// The command and its arguments
    #[arg(last = true, required = true, value_name = "CMD")]
    pub(crate) command: Vec<OsString>,
}

/// The part of the help of `run` that follows its options.
const DETAILS: &str = r#"CMD finds in its environment:
  LEASEHOLD_KEY       the key
  LEASEHOLD_FENCE     the fencing token of this grant: pass it to the protected resource
  LEASEHOLD_FENCES    the fencing tokens of all keys, as in {"key": 17, "other": 18}
  LEASEHOLD_DEADLINE  when the lease would have ended without a renewal, as Unix time in
                      milliseconds
  LEASEHOLD_HOLDER    the name of this holder, by which `why` finds what CMD waits for
  LEASEHOLD_STORE     the store, without its password; if it has one, a `leasehold` inside CMD
                      needs the whole URL, by --store, this variable or the configuration file
  LEASEHOLD_STORE_REDACTED  is set if a password was removed

In these cases, CMD can still work beside the next holder. So let the resource check the fencing
token in the transaction of each write:
  - An operator broke the lock, or the store forgot it. CMD works until leasehold learns of it,
    and for up to --grace after that.
  - Somebody else runs the work for CMD (systemd-run, docker, at, another host), or another user
    owns it (sudo). On macOS, it may also have left the process group. On Windows, an app from
    the Microsoft Store may have started it.
  - A server has already received a request. A database finishes the statement of a killed
    client.
  - leasehold and its guardian are killed at the same moment, except on Windows.

Processes that CMD leaves running when it ends get TERM after a tenth of --grace, and KILL one
--grace later. The lock is released after that. If a signal has ended CMD, TERM comes at once,
and spares the processes that have got this signal too. To keep a daemon, let systemd-run start
it, or use `leasehold acquire` instead.

Signals sent to leasehold are passed on to the process group, which has the terminal. Ctrl-Z
stops CMD and leasehold. The lock is not renewed meanwhile, so CMD can be ended after a third of
the TTL. A systemd unit needs KillMode=mixed, or CMD gets each TERM twice.

On Windows, Ctrl-Break stands for TERM, and CMD is a program or a batch file."#;

/// Run a command under a lock
///
/// Waits for the lock on KEY, runs CMD, and releases the lock when CMD ends. Exits with CMD's exit
/// code. The lock is renewed while CMD runs, however long that takes.
///
/// The lock is lost if it could not be renewed in time, or if `leasehold break` ended it. CMD and
/// its process group then get TERM, and all that CMD started gets KILL before the deadline of the
/// lease. The exit code is 97, whatever CMD exited with. If leasehold is stopped, a guardian
/// process does the same. If leasehold is killed, the guardian kills them all at once.
///
/// leasehold cannot end all work, so let the resource check the fencing token, which CMD finds in
/// LEASEHOLD_FENCE. The cases are listed below the options.
#[derive(Debug, Group)]
#[command(verbatim_doc_comment, after_long_help = format!(
    "{DETAILS}\n\n{}",
    exit::some_help(&[exit::OF_A_COMMAND, &[exit::SUPERSEDED]].concat())
))]
pub(crate) struct RunArgs {
    /// The key to lock: 1 to 512 bytes of UTF-8
    #[arg(required_unless_present = "any")]
    pub(crate) key: Option<Key>,
    #[command(flatten)]
    pub(crate) choice: ChoiceArgs,
    #[command(flatten)]
    pub(crate) sharing: Sharing,
    /// Lock this key as well. Repeat it for more keys, in any order: this cannot deadlock
    ///
    /// KEY is held alone, KEY:shared is shared, and KEY:slots=20 or KEY:slots=20,units=3 takes
    /// slots. CMD runs with all keys, and is ended when one of the locks is lost.
    ///
    /// During the wait for one key, the others stay free, unless other callers have overtaken this
    /// one three times. All keys must fit into LEASEHOLD_FENCES: 128 KiB, with 24 bytes more for
    /// each key.
    #[arg(long = "and", value_name = "KEY", value_parser = sharing::another)]
    #[arg(conflicts_with_all = ["any", "newest", "sequence"])]
    pub(crate) and: Vec<Another>,
    /// As --and, but all of the text is the key, even if it ends with :shared or :slots=N. The key
    /// is held alone
    #[arg(long, value_name = "KEY", hide_short_help = true)]
    #[arg(conflicts_with_all = ["any", "newest", "sequence"])]
    pub(crate) and_key: Vec<Key>,
    #[command(flatten)]
    pub(crate) wait: WaitArgs,
    #[command(flatten)]
    pub(crate) lock: LockArgs,
    #[command(flatten)]
    pub(crate) command: CommandArgs,
}
