//! Removes store URLs with passwords from the command line, which every user can read.
//!
//! The process restarts itself with a placeholder for each URL, and passes the URL in a variable,
//! which only its own user can read.

use std::ffi::OsString;
use std::io;

use leasehold::stores::has_password;
use leasehold_operations::process_environment;
use leasehold_system::process::restart;

use crate::args::{Args, Verb};

/// Not `LEASEHOLD_STORE`, whose value determines which store gets the credentials command.
pub(super) const HIDDEN_STORE_VARIABLE: &str = "__LEASEHOLD_HIDDEN_STORE";
const HIDDEN_TARGET_VARIABLE: &str = "__LEASEHOLD_HIDDEN_TARGET";
const PLACEHOLDER: &str = "[hidden]";

/// Restarts the process if a URL in `args` has a password. After the restart, puts the URL back
/// into `args`. Call this before anything that must not happen twice.
pub(crate) fn hide(args: &mut Args) -> io::Result<()> {
    let mut flags = vec![("--store", HIDDEN_STORE_VARIABLE, &mut args.common.store)];
    if let Verb::Move(args) = &mut args.verb {
        flags.push(("--to", HIDDEN_TARGET_VARIABLE, &mut args.to));
    }
    let (mut line, mut variables) = (std::env::args_os().collect::<Vec<_>>(), Vec::new());
    for (flag, variable, url) in flags {
        let Some(url) = url else { continue };
        if let Some(hidden) = process_environment(variable).filter(|_| url == PLACEHOLDER) {
            *url = hidden.to_string_lossy().into_owned();
        } else if has_password(url) && replace(&mut line, flag, url) {
            variables.push((variable, url.clone()));
        }
    }
    if variables.is_empty() { Ok(()) } else { restart(&line, &variables) }
}

/// Replaces `url` in leasehold's own arguments, and returns whether it was there.
fn replace(line: &mut [OsString], flag: &str, url: &str) -> bool {
    let mut is_replaced = false;
    for argument in line.iter_mut().take_while(|argument| *argument != "--") {
        for prefix in [String::new(), format!("{flag}=")] {
            if *argument == *format!("{prefix}{url}") {
                (*argument, is_replaced) = (format!("{prefix}{PLACEHOLDER}").into(), true);
            }
        }
    }
    is_replaced
}
