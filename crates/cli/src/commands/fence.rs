//! `leasehold fence`: rejects stale writes from scripts, and prints fencing code for databases.

use std::ffi::OsString;
use std::fs::File;
use std::io::{self, Read, Seek as _};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use leasehold::Fence;
use leasehold::fence::{file, redis};
use leasehold::internal::input::shown;
use leasehold::transaction::Dialect;
use leasehold_operations::{
    check_implicit_ledger, check_state_file, fence_sql, process_environment,
};
use leasehold_system::{BACKEND, Backend, stdio};
use serde::Serialize;

use crate::args::{FenceArgs, FenceCheck, FenceSql, FenceVerb, FenceWrite};
use crate::exec::child::cannot_start;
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
            check_implicit_ledger(&process_environment)?;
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
    // Collect the contents before locking the file, because their source may be slow.
    let contents = match args.command.split_first() {
        Some((program, arguments)) => output_of(program, arguments, &args.file)?,
        None => input_for(&args.file)?,
    };
    let written = file::write_from(&args.file, fence, contents);
    report(&args.file.to_string_lossy(), fence, written, &args.fence, output)
}

/// Runs the producer of `target`'s new contents, and returns them if it succeeds.
fn output_of(program: &OsString, arguments: &[OsString], target: &Path) -> Result<File, Failure> {
    /// `ENOEXEC` on Unix, which a script without a `#!` line causes.
    const NOT_A_BINARY: i32 = 8;
    let spawn = |command: &mut Command| command.args(arguments).stdout(Stdio::piped()).spawn();
    let producer = match spawn(&mut Command::new(program)) {
        Err(error) if BACKEND != Backend::Windows && error.raw_os_error() == Some(NOT_A_BINARY) => {
            spawn(Command::new("/bin/sh").args(["-c", r#"exec "$0" "$@""#]).arg(program))
        }
        started => started,
    };
    let mut producer = producer.map_err(|error| cannot_start(program, &error))?;
    let contents =
        spool(producer.stdout.take().ok_or_else(|| io::Error::other("no pipe"))?, target);
    let (status, contents) = (producer.wait()?, contents?);
    if status.success() {
        return Ok(contents);
    }
    let code = status.code().and_then(|code| u8::try_from(code).ok()).unwrap_or(exit::INTERNAL);
    let (program, target) = (shown(program), shown(target));
    Err(Failure::new(code, format!("{program} failed ({status}), so {target} was not changed")))
}

/// Reads `target`'s new contents from stdin.
fn input_for(target: &Path) -> Result<File, Failure> {
    let contents = spool(io::stdin().lock(), target)?;
    // Seeking fails on a pipe, except on Windows.
    let is_pipe = BACKEND == Backend::Windows || stdio::input()?.stream_position().is_err();
    if is_pipe && contents.metadata()?.len() == 0 && target.metadata().is_ok_and(|it| it.len() > 0)
    {
        let message = format!(
            "{} was not changed, because the input is empty and its producer may have failed. Use \
             `leasehold fence write FILE -- CMD`, which checks CMD's exit code and accepts empty \
             output",
            shown(target)
        );
        return Err(Failure::new(exit::DATA, message));
    }
    Ok(contents)
}

/// Copies `source` to an unnamed file. It is next to `target` if possible, because the temporary
/// directory may be in memory.
fn spool(mut source: impl Read, target: &Path) -> Result<File, Failure> {
    let mut copy = || {
        let nearby = tempfile::tempfile_in(std::path::absolute(target)?.with_file_name(""));
        let mut file = nearby.or_else(|_| tempfile::tempfile())?;
        io::copy(&mut source, &mut file)?;
        file.rewind().map(|()| file)
    };
    copy().map_err(|error: io::Error| {
        let is_full = matches!(
            error.kind(),
            io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded | io::ErrorKind::FileTooLarge
        );
        let code = if is_full { exit::UNAVAILABLE } else { exit::INTERNAL };
        Failure::new(code, format!("cannot collect the new contents of {}: {error}", shown(target)))
    })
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
