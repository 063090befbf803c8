//! The arguments of `fence` and its subcommands.

use std::ffi::OsString;
use std::path::PathBuf;

use clap::builder::PossibleValue;
use clap::{Args as Group, Subcommand};
use leasehold::Fence;

use crate::exit;

/// The subcommands of `fence`.
#[derive(Debug, Subcommand)]
pub(crate) enum FenceVerb {
    Check(FenceCheck),
    Write(FenceWrite),
    Sql(FenceSql),
    /// Print a script that fences writes in Redis
    ///
    /// EVAL SCRIPT 2 FENCE-KEY KEY FENCE MS COMMAND… runs COMMAND, which writes KEY, unless
    /// FENCE-KEY contains a fencing token higher than FENCE. It then stores FENCE in FENCE-KEY for
    /// MS milliseconds (0 means forever). A stale write fails with the error STALEFENCE. On Redis
    /// Cluster, use leasehold:fence:{KEY} as FENCE-KEY.
    Redis {
        /// Print it as a library for FUNCTION LOAD (Redis 7): FCALL leasehold_write 2 …
        #[arg(long)]
        function: bool,
    },
}

/// The flags of `fence check` and `fence write`.
#[derive(Debug, Group)]
pub(crate) struct FenceArgs {
    /// The writer's fencing token [env: LEASEHOLD_FENCE, which `run` sets]
    #[arg(long, value_name = "N", allow_hyphen_values = true)]
    pub(crate) fence: Option<Fence>,
    /// Print the result as JSON
    #[arg(long)]
    pub(crate) json: bool,
}

/// Record a fencing token, unless a higher one has been seen
///
/// Use this to protect any resource that a script on this machine writes, under a name of your
/// choice. Exits with 0 if the token is accepted, and from then on every lower token is rejected,
/// even after a crash. Exits with 98 if the token is rejected. With --json: {"resource",
/// "accepted", "fence", "greatest"}.
///
/// Unlike with `fence write` and `fence sql`, the check is not atomic with the writes that follow
/// it.
///
/// The previous holder's token is accepted until the new holder runs its first check. Run the check
/// before you read the data that you are going to change.
#[derive(Debug, Group)]
#[command(after_long_help = exit::ELSEWHERE)]
pub(crate) struct FenceCheck {
    /// The name of the resource
    pub(crate) resource: String,
    /// Treat the resource as a file managed by `fence write`, to check and record its token before
    /// you read it
    #[arg(long, conflicts_with = "fences")]
    pub(crate) file: bool,
    #[command(flatten)]
    pub(crate) fence: FenceArgs,
    /// The SQLite file that stores the highest tokens [default: leasehold/fences.db in the user's
    /// state directory, except in CI or Kubernetes, or under sudo]
    #[arg(long, value_name = "FILE")]
    pub(crate) fences: Option<PathBuf>,
}

/// Replace a file, unless it has seen a higher fencing token
///
/// The new contents are CMD's output. If CMD fails, the file is unchanged, and leasehold exits with
/// CMD's exit code. Without CMD, the contents are read from stdin. A pipe does not show whether its
/// producer failed, so an empty pipe never replaces existing contents (exit code 65).
///
/// The highest token is stored in FILE.fence, and writers lock FILE.fence.lock. The file is
/// replaced atomically, even if the machine crashes. Every writer of the file must use this method.
/// Exits with 98 if the write is rejected. With --json: {"resource", "accepted", "fence",
/// "greatest"}.
#[derive(Debug, Group)]
#[command(after_long_help = exit::ELSEWHERE)]
pub(crate) struct FenceWrite {
    /// The file to replace
    pub(crate) file: PathBuf,
    #[command(flatten)]
    pub(crate) fence: FenceArgs,
    /// The command that prints the new contents, and its arguments
    #[arg(last = true, value_name = "CMD")]
    pub(crate) command: Vec<OsString>,
}

/// Print the SQL that fences writes in a database
///
/// Run the SQL once, as a migration. Then check the fencing token at the start of every transaction
/// that writes, before any reads.
///
/// In PostgreSQL, run SELECT public.leasehold_fence('jobs/42', 34), which fails with SQLSTATE LHF01
/// if the token is stale. In MySQL and MariaDB, CALL leasehold_fence('jobs/42', 34) fails in the
/// same way. In SQLite, run INSERT INTO leasehold_fence (resource, token) VALUES ('jobs/42', 34),
/// and use `sqlite3 -bail` so that it stops at the first error.
///
/// With --table, a trigger checks every write to that table. In MySQL and SQLite, it accepts any
/// DELETE, and any UPDATE that leaves the --column unchanged.
#[derive(Debug, Group)]
pub(crate) struct FenceSql {
    /// The SQL dialect
    #[arg(long, value_name = "NAME", default_value = "postgres", value_parser = dialects())]
    pub(crate) dialect: String,
    /// Print only the two tables that the clients' fenced transactions need
    #[arg(long, conflicts_with_all = ["table", "schema"])]
    pub(crate) transactions: bool,
    /// The PostgreSQL schema for the table and the functions
    #[arg(long, value_name = "SCHEMA", default_value = "public")]
    pub(crate) schema: String,
    /// Also add a trigger that fences writes to this table
    #[arg(long, value_name = "TABLE")]
    pub(crate) table: Option<String>,
    /// The column that identifies a row, if each row has its own lock [default: one lock protects
    /// the whole table]
    #[arg(long, value_name = "COLUMN", requires = "table")]
    pub(crate) key: Option<String>,
    /// The column that contains the writer's fencing token. In PostgreSQL, SET LOCAL
    /// leasehold.fence = N takes precedence
    #[arg(long, value_name = "COLUMN", requires = "table")]
    pub(crate) column: Option<String>,
}

fn dialects() -> [PossibleValue; 3] {
    ["postgres".into(), PossibleValue::new("mysql").alias("mariadb"), "sqlite".into()]
}
