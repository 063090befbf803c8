//! Locates, validates and starts a user's command, and reports how it terminated.

#[cfg(unix)]
mod unix;
#[cfg(windows)]
mod windows;

mod ended;

pub use ended::Ended;
#[cfg(unix)]
pub(crate) use unix::start;
#[cfg(unix)]
pub use unix::{
    LONGEST_VARIABLE, SHELL, explain, flaw, obstacle, pack, replace_this_process, run_script,
};
#[cfg(windows)]
pub(crate) use windows::start_suspended;
#[cfg(windows)]
pub use windows::{
    LONGEST_VARIABLE, SHELL, explain, flaw, obstacle, pack, replace_this_process, run_script,
};
