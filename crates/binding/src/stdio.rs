//! Serves locks to a parent process over standard input and output, for both `leasehold pipe` and
//! `leasehold-pipe`.

use std::io::{self, IsTerminal as _};

use leasehold_operations::exit_code;
use leasehold_system::signal::{ENDING, Listener};
use leasehold_system::{BACKEND, Backend, stdio};

use crate::pipe::{ConfiguredStore, serve};
use crate::problem::Problem;

/// Serves requests until standard input closes, and returns the exit code.
///
/// `default_store` supplies the URL if the parent specifies none. If the input is a terminal,
/// `note` receives a hint on how to exit.
pub async fn serve_parent(
    default_store: impl Fn() -> Result<ConfiguredStore, Problem>,
    note: impl FnOnce(&str),
) -> io::Result<u8> {
    // A signal to the process group must not release locks that the parent needs to shut down.
    let _ignored = Listener::new(&ENDING)?;
    if io::stdin().is_terminal() {
        let end = if BACKEND == Backend::Windows { "Ctrl-Z" } else { "Ctrl-D" };
        note(&format!(
            "this command reads JSON requests from a parent process. Press {end} to exit"
        ));
    }
    let (input, output, copying) = stdio::channel()?;
    let served = serve(input, output, default_store).await;
    let _ = copying.map(std::thread::JoinHandle::join);
    // The last output line already gave the reason.
    Ok(if served.is_ok() { 0 } else { exit_code::UNAVAILABLE })
}
