//! `leasehold fence`: rejects stale writes from scripts, and prints fencing code for databases.

use std::io::Read as _;
use std::path::{Path, PathBuf};

use leasehold::Fence;
use leasehold::fence::{file, redis};
use leasehold::transaction::Dialect;
use leasehold_operations::{check_state_file, fence_sql, process_environment};
use serde::Serialize;

use crate::args::{FenceArgs, FenceCheck, FenceSql, FenceVerb, FenceWrite};
use crate::exit::{self, Failure, Outcome};
use crate::output::Output;

/// The output of `--json`. The field names are part of the interface.
#[derive(Serialize)]
struct FenceOutput<'a> {
    resource: &'a str,
    accepted: bool,
    fence: u64,
    greatest: u64,
}

pub(crate) fn fence(verb: FenceVerb, output: Output) -> exit::Result {
    match verb {
        FenceVerb::Check(args) => check(args, output),
        FenceVerb::Write(args) => write(&args, output),
        FenceVerb::Sql(FenceSql { dialect, transactions: true, .. }) => {
            output.print(&transaction_tables(&dialect))?;
            Ok(Outcome::OK)
        }
        FenceVerb::Sql(FenceSql { dialect, schema, table, key, column, .. }) => {
            let [table, key, column] = [&table, &key, &column].map(Option::as_deref);
            output.print(&fence_sql(&dialect, &schema, table, key, column)?)?;
            Ok(Outcome::OK)
        }
        FenceVerb::Redis { function } => {
            output.print(if function { redis::LIBRARY } else { redis::SCRIPT })?;
            Ok(Outcome::OK)
        }
    }
}

fn transaction_tables(dialect: &str) -> String {
    let dialect = match dialect {
        "postgres" => Dialect::Postgres,
        "sqlite" => Dialect::Sqlite,
        _ => Dialect::Mysql,
    };
    format!(
        "-- leasehold: the tables of fenced transactions. Safe to run again.\n\
         -- The application needs SELECT, INSERT and UPDATE on both.\n\
         -- To delete expired ids, repeat this statement until it deletes no row:\n--   {};\n\n{};\n",
        dialect.prune().replace('\n', "\n--   "),
        dialect.tables().join(";\n\n")
    )
}

fn check(args: FenceCheck, output: Output) -> exit::Result {
    if args.resource.is_empty() {
        return Err(Failure::new(exit::USAGE, "the resource name is empty"));
    }
    let fence = fence_of(&args.fence)?;
    let advanced = if args.file {
        file::guarded(Path::new(&args.resource), fence, |_| Ok(()))
    } else {
        if args.fences.is_none() {
            check_state_file("fences.db", "--fences", &process_environment)?;
        }
        advance(args.fences, &args.resource, fence)
    };
    report(&args.resource, fence, advanced, &args.fence, output)
}

#[cfg(feature = "sqlite")]
fn advance(fences: Option<PathBuf>, resource: &str, fence: Fence) -> leasehold::Result<()> {
    use leasehold::fence::SqliteLedger;

    let path = fences.map_or_else(SqliteLedger::default_path, Ok)?;
    SqliteLedger::open(&path)?.advance_blocking(resource, fence)
}

#[cfg(not(feature = "sqlite"))]
fn advance(_fences: Option<PathBuf>, _resource: &str, _fence: Fence) -> leasehold::Result<()> {
    let detail = "this build does not include SQLite, which is needed to store fencing tokens";
    let kind = leasehold::ErrorKind::Unsupported;
    Err(leasehold::Error::new(kind, "record a fencing token", detail))
}

fn write(args: &FenceWrite, output: Output) -> exit::Result {
    let fence = fence_of(&args.fence)?;
    let mut contents = Vec::new();
    // Read all input before locking the file, because its source may be slow.
    std::io::stdin().lock().read_to_end(&mut contents).map_err(|error| {
        Failure::new(exit::INTERNAL, format!("cannot read the contents from stdin: {error}"))
    })?;
    let written = file::write(&args.file, fence, &contents);
    report(&args.file.to_string_lossy(), fence, written, &args.fence, output)
}

fn fence_of(args: &FenceArgs) -> Result<Fence, Failure> {
    if let Some(fence) = args.fence {
        return Ok(fence);
    }
    let text = process_environment("LEASEHOLD_FENCE").ok_or_else(|| {
        let message = "no fencing token. Pass --fence, or set LEASEHOLD_FENCE as `run` does";
        Failure::new(exit::USAGE, message)
    })?;
    let text = text.to_string_lossy();
    text.parse().map_err(|error| {
        Failure::new(exit::CONFIG, format!("LEASEHOLD_FENCE: invalid value {text:?}: {error}"))
    })
}

fn report(
    resource: &str,
    fence: Fence,
    accepted: leasehold::Result<()>,
    args: &FenceArgs,
    output: Output,
) -> exit::Result {
    let (greatest, code) = match &accepted {
        Ok(()) => (Some(fence), 0),
        Err(error) => (error.stale_fence().map(|stale| stale.greatest), exit::STALE),
    };
    match greatest {
        // Errors other than a stale token fall through and are reported as failures.
        Some(greatest) if args.json => {
            let (fence, greatest) = (fence.get(), greatest.get());
            let accepted = accepted.is_ok();
            output.json(&FenceOutput { resource, accepted, fence, greatest })?;
            Ok(Outcome::Code(code))
        }
        _ => Ok(accepted.map(|()| Outcome::OK)?),
    }
}
