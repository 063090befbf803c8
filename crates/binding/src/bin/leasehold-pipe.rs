//! The standalone `leasehold-pipe` executable. It accepts the same argument as `leasehold pipe`, so
//! clients can start either one the same way.

use std::io::{self, Write as _};
use std::process::ExitCode;

use leasehold_binding::Problem;
use leasehold_binding::pipe::ConfiguredStore;
use leasehold_binding::stdio::serve_parent;
use leasehold_operations::{
    Configuration, SettingError, StoreUse, check_default, check_shared, exit_code,
    process_environment,
};
use leasehold_system::process::check_room_for_runtime;
use leasehold_system::signal;

const USAGE: &str = "\
usage: leasehold-pipe pipe
       leasehold-pipe --version

Manages locks for its parent process, such as a Java or Go client. The protocol is documented in
docs/pipe.md. For all other subcommands, use `leasehold`.";

fn main() -> ExitCode {
    let arguments: Vec<_> = std::env::args_os().skip(1).collect();
    let only = if arguments.len() == 1 { arguments[0].to_str() } else { None };
    let outcome = match only {
        Some("pipe") => serve(),
        Some("--version" | "-V") => print(concat!("leasehold-pipe ", env!("CARGO_PKG_VERSION"))),
        Some("--help" | "-h") => print(USAGE),
        _ => writeln!(io::stderr(), "{USAGE}").map(|()| exit_code::USAGE),
    };
    ExitCode::from(outcome.unwrap_or_else(|error| {
        print_to_stderr(&error.to_string());
        exit_code::INTERNAL
    }))
}

fn serve() -> io::Result<u8> {
    signal::prepare()?;
    check_room_for_runtime()?;
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    let default_store = || configured_store().map_err(|error| Problem::invalid(error.message));
    let code = runtime.block_on(serve_parent(default_store, print_to_stderr));
    // A store's thread may still be busy, and its result is not worth waiting for.
    runtime.shutdown_background();
    code
}

fn configured_store() -> Result<ConfiguredStore, SettingError> {
    let configuration = Configuration::load(None, None, &process_environment)?;
    configuration.check_named(StoreUse::CLIENT)?;
    for warning in configuration.warnings() {
        tracing::warn!("{warning}");
    }
    let store = configuration.store();
    check_shared(store)?;
    check_default(store, &process_environment)?;
    Ok(ConfiguredStore { url: store.value.clone(), credentials: configuration.credentials() })
}

fn print(text: &str) -> io::Result<u8> {
    writeln!(io::stdout(), "{text}").map(|()| 0)
}

fn print_to_stderr(text: &str) {
    let _ = writeln!(io::stderr(), "leasehold-pipe: {text}");
}
