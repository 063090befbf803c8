//! The verbs of `leasehold fence`.

use std::path::PathBuf;

use clap::builder::PossibleValue;
use clap::{Args as Group, Subcommand};
use leasehold::Fence;

use crate::exit;

/// The verbs of `fence`.
#[derive(Debug, Subcommand)]
pub(crate) enum FenceVerb {
    Check(FenceCheck),
    Write(FenceWrite),
    Sql(FenceSql),
    /// Print the script that fences a write in Redis
    ///
    /// EVAL SCRIPT 2 FENCE-KEY KEY FENCE MS COMMAND… runs COMMAND, which writes KEY, unless
    /// FENCE-KEY holds a greater fencing token than FENCE. FENCE-KEY then remembers FENCE for MS
    /// milliseconds (0: for ever). A refusal is the error STALEFENCE. For a cluster, FENCE-KEY is
    /// leasehold:fence:{KEY}.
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
    #[arg(long, alias = "token", value_name = "N", allow_hyphen_values = true)]
    pub(crate) fence: Option<Fence>,
    /// Print the outcome as JSON
    #[arg(long)]
    pub(crate) json: bool,
}

/// Record a fencing token, unless a greater one was seen
///
/// For anything that a script guards on this machine, by a name of your choice. Exits with 0 if the
/// fence is accepted. From then on every smaller fence is refused, also after a crash. Exits with
/// 98 if the fence is refused. With --json: {"resource", "accepted", "fence", "greatest"}.
///
/// The check and the script's later writes are not atomic, unlike `fence write` and `fence sql`.
///
/// Until the first check of the new holder, the old holder is accepted. So check first, and read
/// what you will change after that.
#[derive(Debug, Group)]
#[command(after_long_help = exit::ELSEWHERE)]
pub(crate) struct FenceCheck {
    /// The name of the resource
    pub(crate) resource: String,
    /// The resource is a file that `fence write` replaces: check and record its fence before you
    /// read it
    #[arg(long, conflicts_with = "fences")]
    pub(crate) file: bool,
    #[command(flatten)]
    pub(crate) fence: FenceArgs,
    /// Where the greatest fences are kept: a SQLite file [default: leasehold/fences.db in the
    /// user's state directory]
    #[arg(long, value_name = "FILE")]
    pub(crate) fences: Option<PathBuf>,
}

/// Replace a file with stdin, unless it has seen a greater fencing token
///
/// The greatest fence is kept in FILE.fence, and writers lock FILE.fence.lock. The file is replaced
/// as a whole, or not at all, also when the machine fails. All writers of the file have to write it
/// this way. Exits with 98 if the write is refused. With --json: {"resource", "accepted", "fence",
/// "greatest"}.
#[derive(Debug, Group)]
#[command(after_long_help = exit::ELSEWHERE)]
pub(crate) struct FenceWrite {
    /// The file
    pub(crate) file: PathBuf,
    #[command(flatten)]
    pub(crate) fence: FenceArgs,
}

/// Print the SQL that fences writes in a database
///
/// Run it once, as a migration. Then check the fencing token first in the transaction of each
/// write, also before you read. In PostgreSQL: SELECT public.leasehold_fence('jobs/42', 34), which
/// fails with SQLSTATE LHF01 if the fence is stale. In MySQL and MariaDB: CALL
/// leasehold_fence('jobs/42', 34), which fails in the same way. In SQLite: INSERT INTO
/// leasehold_fence (resource, token) VALUES ('jobs/42', 34), with `sqlite3 -bail`, which ends at
/// the first error. With --table, a trigger checks the writes to that table. With --column, an
/// UPDATE that does not change the column is accepted from anybody.
#[derive(Debug, Group)]
pub(crate) struct FenceSql {
    /// The dialect of the SQL
    #[arg(long, value_name = "NAME", default_value = "postgres", value_parser = dialects())]
    pub(crate) dialect: String,
    /// Print only the two tables that the clients' fenced transactions need
    #[arg(long, conflicts_with_all = ["table", "schema"])]
    pub(crate) transactions: bool,
    /// The schema of the table and the functions, in PostgreSQL
    #[arg(long, value_name = "SCHEMA", default_value = "public")]
    pub(crate) schema: String,
    /// Fence the writes of this table by a trigger as well
    #[arg(long, value_name = "TABLE")]
    pub(crate) table: Option<String>,
    /// If each row has a lock of its own: the column that identifies the row [default: one lock
    /// protects the whole table]
    #[arg(long, value_name = "COLUMN", requires = "table")]
    pub(crate) key: Option<String>,
    /// The column that the writer's fence is in; in PostgreSQL, SET LOCAL leasehold.fence = N takes
    /// precedence
    #[arg(long, value_name = "COLUMN", requires = "table")]
    pub(crate) column: Option<String>,
}

fn dialects() -> [PossibleValue; 3] {
    ["postgres".into(), PossibleValue::new("mysql").alias("mariadb"), "sqlite".into()]
}
