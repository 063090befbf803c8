//! Setup and cleanup for `torture --workload mixed`, which tests more than locks. Selects the
//! binaries that it starts, and deletes the records that it leaves behind.

use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::Duration;

use futures::{StreamExt as _, TryStreamExt as _, stream};
use leasehold::Property;
use leasehold::store::{Provided, Record, Store};
use leasehold_system::process::allow_many_files;
use leasehold_torture::turmoil::Programs;
use tempfile::NamedTempFile;

use super::bench::CHILD_VARIABLE;
use crate::args::{TortureArgs, Workload};
use crate::exit::{self, Failure};
use crate::output::Output;

const DELETE_CONCURRENCY: usize = 16;

/// Returns the binaries of the mixed workload and their configuration file, or `None` if only locks
/// are tested.
///
/// The file is empty, so that the user's settings for a real gateway do not apply.
pub(super) fn programs(
    args: &TortureArgs,
    url: &str,
) -> Result<Option<(Programs, NamedTempFile)>, Failure> {
    let is_supported = cfg!(all(feature = "pipe", feature = "serve")) || args.program.is_some();
    if args.workload == Workload::Locks || !is_supported {
        if args.strict || args.program.is_some() || args.previous.is_some() {
            let message = "--strict, --program and --previous need the mixed workload. Use \
                           --workload mixed, and a build with the features pipe and serve";
            return Err(Failure::new(exit::USAGE, message));
        }
        return Ok(None);
    }
    // Raise the open file limit, because each request to a gateway has its own connection. If this
    // fails, the default limit is enough for a test of the default size.
    let _ = allow_many_files();
    let program = match &args.program {
        Some(program) => checked("--program", program)?,
        None => std::env::current_exe()?,
    };
    let (mut programs, config) = (Programs::new(url, program), NamedTempFile::new()?);
    programs.previous = args.previous.as_ref().map(|it| checked("--previous", it)).transpose()?;
    programs.linger = args.linger.unwrap_or_default();
    programs.disturbances = args.disturb.len().try_into().unwrap_or(u32::MAX);
    programs.env = vec![
        ("LEASEHOLD_CONFIG".into(), config.path().into()),
        (CHILD_VARIABLE.into(), "1".into()),
    ];
    Ok(Some((programs, config)))
}

/// Rejects a binary that lacks a subcommand, which would otherwise look like a failed test.
fn checked(flag: &str, program: &Path) -> Result<PathBuf, Failure> {
    for subcommand in ["pipe", "serve"] {
        let help = Command::new(program).args([subcommand, "--help"]).stdin(Stdio::null()).output();
        let why = match help {
            Ok(output) if output.status.success() => continue,
            Ok(output) => output.status.to_string(),
            Err(error) => error.to_string(),
        };
        let message = format!(
            "could not run `{} {subcommand}`: {why}. Pass the path of a leasehold binary to {flag}",
            program.display()
        );
        return Err(Failure::new(exit::USAGE, message));
    }
    Ok(program.to_owned())
}

/// Deletes the records of the test. `store` must be limited to the test's own key prefix.
pub(super) async fn clean_up(store: &dyn Store, timeout: Duration, output: Output) {
    let why = match tokio::time::timeout(timeout, delete_records(store)).await {
        Ok(Ok(())) => return,
        Ok(Err(error)) => error.to_string(),
        Err(elapsed) => elapsed.to_string(),
    };
    output.warn(format_args!("could not delete the records under leasehold-torture/: {why}"));
}

async fn delete_records(store: &dyn Store) -> leasehold::Result<()> {
    if !store.guarantees().has(Property::Records) {
        return Ok(());
    }
    let records = stream::iter(store.records("").await?).map(Ok);
    let delete = |(key, _)| async move {
        while let Some(written) = store.read(&key).await?.written {
            let unchanged = Provided::Unchanged(Some(written.version));
            if written.value.is_empty() || store.write(&key, unchanged, &Record::empty()).await? {
                break;
            }
        }
        Ok(())
    };
    records.try_for_each_concurrent(DELETE_CONCURRENCY, delete).await
}
