//! The command line, with the help text beside each flag.

// Terminals print these comments as they are, and Markdown would be hard to read there.
#![allow(clippy::doc_markdown, rustdoc::bare_urls, rustdoc::broken_intra_doc_links)]

use std::path::PathBuf;

use clap::{Args as Group, ColorChoice, CommandFactory as _, Parser, Subcommand};
use clap_complete::Shell;
use leasehold::Key;

mod acquire;
mod codes;
mod elect;
mod examples;
mod fence;
mod foreign;
pub(crate) mod help;
mod history;
mod limit;
mod look;
mod once;
mod pause;
mod recipes;
mod run;
#[cfg(feature = "postgres")]
mod schema;
#[cfg(feature = "serve")]
mod serve;
mod sharing;
mod time;
mod torture;
pub(crate) mod usage;

pub(crate) use self::acquire::*;
pub(crate) use self::codes::*;
pub(crate) use self::elect::*;
pub(crate) use self::fence::*;
pub(crate) use self::history::*;
pub(crate) use self::limit::*;
pub(crate) use self::look::*;
pub(crate) use self::once::*;
pub(crate) use self::pause::*;
pub(crate) use self::recipes::*;
pub(crate) use self::run::*;
#[cfg(feature = "postgres")]
pub(crate) use self::schema::*;
#[cfg(feature = "serve")]
pub(crate) use self::serve::*;
pub(crate) use self::sharing::*;
pub(crate) use self::torture::*;
use crate::exit;

/// Run commands under a distributed lock
///
/// A lock is a lease: it ends by itself when its holder dies, and is renewed while the holder
/// lives. Every grant has a fencing token ("fence" in flags and JSON), a number that only grows.
/// With it, the protected resource can refuse a holder that lost the lock without noticing.
#[derive(Debug, Parser)]
#[command(name = "leasehold", version, max_term_width = 100)]
pub(crate) struct Args {
    #[command(flatten)]
    pub(crate) common: Common,
    #[command(subcommand)]
    pub(crate) verb: Verb,
}

/// The command line, with the layout of its help and the examples of each verb.
pub(crate) fn command() -> clap::Command {
    help::with_overview(Args::command()).mut_subcommands(|verb| {
        let name = verb.get_name().to_owned();
        let verb = verb.mut_subcommands(|inner| {
            let name = format!("{name} {}", inner.get_name());
            with_examples(inner, &name)
        });
        with_examples(help::with_headings(verb), &name)
    })
}

fn with_examples(verb: clap::Command, name: &str) -> clap::Command {
    let Some(examples) = examples::of(name) else { return verb };
    let more = verb.get_after_long_help().map(|more| format!("\n\n{more}")).unwrap_or_default();
    verb.after_long_help(format!("Examples:\n{examples}{more}"))
}

/// The heading of the options of every verb.
const COMMON: &str = "Options of every subcommand";

/// Options of every verb.
#[derive(Debug, Group)]
pub(crate) struct Common {
    /// The store: sqlite:PATH, redis://HOST … [env: LEASEHOLD_STORE] [default: a file of this user
    /// alone, in the state directory]
    ///
    /// With the default store, each user has a file of their own. A lock of root's cron then does
    /// not exclude a deploy user. Give both the same store, or --system.
    ///
    /// Other users of the machine can read a password on the command line. Put a URL with a
    /// password into the environment or the configuration file.
    #[arg(long, global = true, help_heading = COMMON, value_name = "URL")]
    pub(crate) store: Option<String>,
    /// Use the store of the machine: --store sqlite:/var/lib/leasehold/leasehold.db
    ///
    /// For locks between users. Root makes its directory for a group once:
    /// install -d -m 2770 -g GROUP /var/lib/leasehold
    ///
    /// On Windows the directory is %ProgramData%\leasehold.
    #[arg(long, global = true, help_heading = COMMON, conflicts_with = "store")]
    pub(crate) system: bool,
    /// A shell command that prints the store's password [env: LEASEHOLD_CREDENTIALS_COMMAND]
    ///
    /// It prints a password or a token, or JSON with "password", and perhaps "username" and
    /// "expires_in". The JSON of AWS Secrets Manager, Vault and az works too. It runs again before
    /// the expiry and after a refused login. It gets no input, and has 30 seconds.
    #[arg(long, global = true, help_heading = COMMON, value_name = "COMMAND", hide_short_help = true)]
    pub(crate) credentials_command: Option<String>,
    /// Configuration file [env: LEASEHOLD_CONFIG] [default:
    /// $XDG_CONFIG_HOME/leasehold/config.toml]
    #[arg(long, global = true, help_heading = COMMON, value_name = "FILE")]
    pub(crate) config: Option<PathBuf>,
    /// When to use colour; NO_COLOR is respected
    #[arg(
        long,
        global = true, help_heading = COMMON,
        value_name = "WHEN",
        default_value = "auto",
        hide_possible_values = true
    )]
    #[arg(
        long_help = "When to use colour: auto (on a terminal, unless NO_COLOR is set), always, never"
    )]
    pub(crate) color: ColorChoice,
    /// Print only errors and urgent warnings
    #[arg(short, long, global = true, help_heading = COMMON, conflicts_with = "verbose")]
    pub(crate) quiet: bool,
    /// Log to stderr: -v logs each wait and hold, -vv also each renewal
    #[arg(short, long, global = true, help_heading = COMMON, action = clap::ArgAction::Count)]
    pub(crate) verbose: u8,
}

/// The verbs. Each needs a place in `help::GROUPS`.
#[derive(Debug, Subcommand)]
pub(crate) enum Verb {
    Run(RunArgs),
    Once(OnceArgs),
    Idempotent(IdempotentArgs),
    Elect(ElectArgs),
    Partitions(PartitionsArgs),
    Limit(LimitArgs),
    Acquire(AcquireArgs),
    /// Extend a lock that `acquire` took
    ///
    /// The lock then lasts for the TTL it was acquired with, from now. Exits with 97 if it is not
    /// ours any more. With --json: {"key", "held", "fence", "left_ms"}. The holder may act for
    /// `left_ms`.
    Renew(GrantArgs),
    /// Release a lock that `acquire` took
    ///
    /// Exits with 0 if the lock was ours until now. Exits with 97 if it was not ours any more: it
    /// was lost and somebody else may have held it, or an earlier `release` ended it. If the store
    /// does not answer (69), repeat the command until it exits with 0 or 97. With --json: {"key",
    /// "held"}, where `held` says whether the lock was ours until now.
    Release(GrantArgs),
    /// Tell whether a lock that `acquire` took is still ours
    ///
    /// Exits with 0 if it is, with 97 if it is not. With --json: {"key", "held", "fence",
    /// "left_ms"}. ZooKeeper does not know how long a lock lasts, so `left_ms` is null there.
    /// `renew` reports it on every store.
    Check(GrantArgs),
    Ls(LsArgs),
    Inspect(InspectArgs),
    Why(WhyArgs),
    Watch(WatchArgs),
    Leader(LeaderArgs),
    Jobs(JobsArgs),
    History(HistoryArgs),
    Break(BreakArgs),
    Freeze(FreezeArgs),
    Unfreeze(UnfreezeArgs),
    Pause(PauseArgs),
    Resume(ResumeArgs),
    Slots(SlotsArgs),
    Forget(ForgetArgs),
    Advise(AdviseArgs),
    Doctor(DoctorArgs),
    #[cfg(feature = "serve")]
    Serve(ServeArgs),
    /// Take locks for a parent process, such as a Java or Go client
    ///
    /// Reads requests as lines of JSON from stdin, and writes the answers to stdout. It renews the
    /// locks. When stdin ends, it releases them and exits with 0. It ignores INT, TERM, HUP and
    /// QUIT. The manual describes the protocol, in docs/pipe.md. The clients find this program in
    /// `LEASEHOLD_PROGRAM` or `PATH`.
    #[cfg(feature = "pipe")]
    #[command(after_long_help = exit::ELSEWHERE)]
    Pipe,
    /// Refuse stale writes with fencing tokens
    ///
    /// A process that is paused for longer than its lease wakes up and writes. The resource can
    /// refuse this write: it keeps the greatest fencing token (fence) that it has seen, and refuses
    /// a smaller one. These subcommands do that for a file, for anything that a script guards, for
    /// SQL and for Redis.
    #[command(subcommand_required = true, arg_required_else_help = true)]
    Fence {
        /// The verb of `fence`
        #[command(subcommand)]
        verb: FenceVerb,
    },
    Move(MoveArgs),
    /// Change the servers of a sharded store
    ///
    /// Makes the stores of --store shard:URL,URL,… the ones that all clients must use. Clients with
    /// another shard: URL are refused; running clients notice within a minute. Clients with the URL
    /// of a single server are not noticed: stop them first. A key that moves to another store
    /// begins there without its record, and may be held at both stores for a while. Fencing tokens
    /// tell the two holders apart.
    #[command(after_long_help = exit::ELSEWHERE)]
    Reshard,
    #[cfg(feature = "postgres")]
    #[command(after_long_help = exit::ELSEWHERE)]
    Schema(SchemaArgs),
    Torture(TortureArgs),
    Demo(DemoArgs),
    /// Print a shell's completion script
    Completions {
        /// The shell
        shell: Shell,
    },
    /// Print the man page, of the program or of one subcommand
    Man {
        /// The subcommand [default: the program]
        #[arg(value_name = "SUBCOMMAND")]
        verb: Option<String>,
        /// Write all pages into this directory instead
        #[arg(long, value_name = "DIR", conflicts_with = "verb")]
        dir: Option<PathBuf>,
    },
}

impl Verb {
    /// Whether the log goes to the parent process, and not to stderr.
    pub(crate) const fn has_own_log(&self) -> bool {
        match self {
            #[cfg(feature = "pipe")]
            Self::Pipe => true,
            _ => false,
        }
    }

    /// The names by which the verb excludes other processes, or finds their work.
    pub(crate) fn names(&self) -> Vec<&str> {
        match self {
            Self::Run(RunArgs { key, choice, and, and_key, .. }) => {
                let others = and.iter().map(|another| &another.key).chain(and_key);
                key.iter().chain(&choice.any).chain(others).map(Key::as_str).collect()
            }
            Self::Acquire(AcquireArgs { key, choice, .. }) => {
                key.iter().chain(&choice.any).map(Key::as_str).collect()
            }
            Self::Once(OnceArgs { key, version, .. }) => {
                [key.as_str()].into_iter().chain(version.as_deref()).collect()
            }
            Self::Elect(ElectArgs { name: key, .. })
            | Self::Limit(LimitArgs { key, .. })
            | Self::Idempotent(IdempotentArgs { key, .. })
            | Self::Partitions(PartitionsArgs { group: key, .. })
            | Self::Freeze(FreezeArgs { key, .. })
            | Self::Slots(SlotsArgs { key, .. }) => vec![key.as_str()],
            _ => Vec::new(),
        }
    }
}

/// Show what a lock does, with real processes
///
/// Two nodes contend for a key. A holder is killed, and a paused holder's late write is refused
/// because of its fencing token. Then a leader dies, and a node dies during a job; the other node
/// takes over each time. Prints the events, and draws them as an SVG. Takes four to ten seconds.
#[derive(Debug, Group)]
pub(crate) struct DemoArgs {
    /// Where to draw it
    #[arg(long, value_name = "FILE", default_value = "leasehold-demo.svg")]
    pub(crate) svg: PathBuf,
    /// The TTL of its locks. A slow machine or a distant store needs a longer one
    #[arg(long, value_name = "DURATION", default_value = "2s", value_parser = crate::duration::parse)]
    pub(crate) ttl: std::time::Duration,
}
