//! Tells the repository's `./leasehold` build script which Cargo feature is missing for the store
//! that a command line selects.

use std::io::Write as _;
use std::path::PathBuf;
use std::process::ExitCode;

use leasehold_operations::{CONFIG_VARIABLE, process_environment};

use crate::args::usage;
use crate::config::settings::{Flags, Settings};

/// If this is set, the CLI only prints the missing feature, if any.
const QUERY_VARIABLE: &str = "__LEASEHOLD_MISSING_FEATURE";

/// Responds to the script if [`QUERY_VARIABLE`] is set. Errors are left for the real run to report.
pub(crate) fn main() -> Option<ExitCode> {
    std::env::var_os(QUERY_VARIABLE)?;
    if let Some(feature) = missing() {
        let _ = writeln!(std::io::stdout(), "{feature}");
    }
    Some(ExitCode::SUCCESS)
}

fn missing() -> Option<&'static str> {
    let common = usage::parse().ok()?.common;
    let named = process_environment(CONFIG_VARIABLE).map(PathBuf::from);
    // A pipe can be read only once, and the real run needs it.
    if common.config.clone().or(named).is_some_and(|file| file.exists() && !file.is_file()) {
        return None;
    }
    let settings = Settings::load(&common, Flags::default(), &process_environment).ok()?;
    leasehold::stores::missing_feature(&settings.store.value)
}
