//! The verbs for idempotency keys, partitions, freezes, and the move to another store.

use std::path::PathBuf;
use std::time::Duration;

use clap::Args as Group;
use leasehold::Key;

use super::{CommandArgs, LockArgs, WaitArgs};
use crate::{duration, exit};

/// Run a command once for an id, such as that of a message
///
/// The first caller runs CMD under the lock on KEY, as `run` does. If CMD exits with 0, KEY is
/// remembered, and later callers exit with 0 at once. After a failure or a death, the next caller
/// runs CMD. A caller that comes meanwhile waits.
///
/// After TERM or another signal, the work is done only if CMD exits with 0 and has written a
/// result. So write the result last, and let CMD fail if it stops early.
///
/// CMD may write a result of up to 8000 bytes into the file that LEASEHOLD_RESULT names. The first
/// caller and all later ones print it to stdout.
#[derive(Debug, Group)]
#[command(after_long_help = exit::some_help(&[exit::OF_A_COMMAND, &[exit::DATA]].concat()))]
#[command(mut_arg("note", |it| it.hide(true)))]
pub(crate) struct IdempotentArgs {
    /// The id: 1 to 512 bytes of UTF-8
    pub(crate) key: Key,
    /// How long the id is remembered after the success
    #[arg(long, value_name = "DURATION", default_value = "1d", value_parser = duration::parse)]
    pub(crate) keep: Duration,
    /// A file with the payload, or - for stdin. The same id with other contents exits with 65
    ///
    /// If the file is stdin, CMD still gets all of it as its input.
    #[arg(long, value_name = "FILE")]
    pub(crate) payload: Option<PathBuf>,
    /// The exit code if an earlier call has done the work
    #[arg(long, value_name = "CODE", default_value_t = 0)]
    pub(crate) exit_code_replay: u8,
    #[command(flatten)]
    pub(crate) wait: WaitArgs,
    #[command(flatten)]
    pub(crate) lock: LockArgs,
    #[command(flatten)]
    pub(crate) command: CommandArgs,
}

/// Run a command for each partition that this worker owns
///
/// The partitions are spread evenly over all workers that run this subcommand with the same GROUP.
/// For each of its partitions, a worker runs CMD under the lock on GROUP/NAME, as `run` does.
/// LEASEHOLD_PARTITION has the name. When a partition has to go to another worker, CMD gets TERM, and
/// the next owner begins after its end. If CMD ends by itself, it is started again, here or at
/// another worker. TERM and INT end all commands, and then the worker.
#[derive(Debug, Group)]
#[command(after_long_help = exit::ELSEWHERE)]
#[command(mut_arg("ping", |it| it.hide(true)), mut_arg("metrics_file", |it| it.hide(true)))]
#[command(mut_arg("note", |it| it.hide(true)))]
pub(crate) struct PartitionsArgs {
    /// The name of the group
    pub(crate) group: Key,
    /// The number of partitions. They are named 0, 1, 2 and so on
    #[arg(long, value_name = "N", required_unless_present = "names")]
    pub(crate) count: Option<u32>,
    /// The names of the partitions
    #[arg(long, value_name = "NAME,NAME,…", value_delimiter = ',', conflicts_with = "count")]
    pub(crate) names: Vec<String>,
    #[command(flatten)]
    pub(crate) lock: LockArgs,
    #[command(flatten)]
    pub(crate) command: CommandArgs,
}

/// Keep new holders from a key, as for a deployment freeze
///
/// A present holder goes on. Waiters and `why` show the reason. The freeze needs no living process,
/// and lasts until its time is over or `unfreeze` ends it. A second call replaces the reason and the
/// end.
#[derive(Debug, Group)]
#[command(after_long_help = exit::ELSEWHERE)]
pub(crate) struct FreezeArgs {
    /// The key. It is no pattern and no prefix
    pub(crate) key: Key,
    /// Why, for others to read
    #[arg(long, value_name = "TEXT")]
    pub(crate) reason: String,
    /// End the freeze after this time: at most 366d
    #[arg(long = "for", value_name = "DURATION", default_value = "366d", value_parser = duration::parse)]
    pub(crate) length: Duration,
}

/// End the freeze of a key
///
/// Exits with 0 also if the key was not frozen.
#[derive(Debug, Group)]
#[command(after_long_help = exit::ELSEWHERE)]
pub(crate) struct UnfreezeArgs {
    /// The key
    pub(crate) key: Key,
}

/// Move the records and the fencing tokens to another store
///
/// Copies what --store remembers of jobs, idempotency keys, elections, slots and histories. Later
/// fencing tokens of the new store are greater than all of the old one. Stop the clients first: it
/// exits with 75 while either store has locks. The old store keeps its data, so the command is safe
/// to kill and to repeat.
///
/// It first prints its plan. Before it overwrites or deletes records, it saves them in an undo file.
///
/// With --json: {"from", "to", "plan": [{"prefix", "kind", "copy", "overwrite", "delete", "present",
/// "keep", "skip"}], "done", "error", "undo_file", "old_fence", "new_fence"}.
#[derive(Debug, Group)]
#[command(after_long_help = exit::ELSEWHERE)]
#[expect(clippy::struct_excessive_bools, reason = "each is a flag of the command")]
pub(crate) struct MoveArgs {
    /// The new store [env: LEASEHOLD_NEW_STORE]
    ///
    /// Other users of the machine can read a password on the command line, so prefer the variable.
    #[arg(long, value_name = "URL")]
    pub(crate) to: Option<String>,
    /// The --credentials-command of the new store [env: LEASEHOLD_NEW_CREDENTIALS_COMMAND]
    #[arg(long, value_name = "COMMAND")]
    pub(crate) to_credentials_command: Option<String>,
    /// Replace the records of the new store that differ, as after a rehearsal
    #[arg(long)]
    pub(crate) overwrite: bool,
    /// Delete the records that only the new store has, as after a rehearsal or on the way back
    #[arg(long)]
    pub(crate) delete: bool,
    /// Keep the records that only the new store has, as those of another fleet
    #[arg(long, conflicts_with = "delete")]
    pub(crate) merge: bool,
    /// Go on if the new store cannot raise its fencing tokens. Each resource must then forget the
    /// greatest token that it has seen
    #[arg(long)]
    pub(crate) allow_lower_fences: bool,
    /// Print the plan, say whether it would be refused, and change no record
    #[arg(long)]
    pub(crate) dry_run: bool,
    /// Leave the keys with this prefix alone in both stores, as those of a fleet that stays. Can be
    /// repeated
    #[arg(long, value_name = "PREFIX", value_parser = clap::builder::NonEmptyStringValueParser::new())]
    pub(crate) exclude_prefix: Vec<String>,
    /// Also move the fleets whose URLs have a longer prefix
    #[arg(long)]
    pub(crate) all_prefixes: bool,
    /// Let --overwrite and --delete act even if a URL seems to be wrong
    #[arg(long)]
    pub(crate) force: bool,
    /// The undo file, which must not exist [default: a new file in the user's state directory]
    #[arg(long, value_name = "FILE")]
    pub(crate) undo_file: Option<PathBuf>,
    /// Put the records of an undo file back into the store of --to. If no new store is given, they
    /// go into --store
    #[arg(long, value_name = "FILE", conflicts_with_all = ["delete", "exclude_prefix", "all_prefixes"])]
    pub(crate) restore: Option<PathBuf>,
    /// Print JSON
    #[arg(long)]
    pub(crate) json: bool,
}
