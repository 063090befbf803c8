//! Signal handling. On Windows, console events are mapped to signals: Ctrl-C is INT, Ctrl-Break is
//! QUIT, and closing the console or shutting down is TERM.

#[cfg(unix)]
mod unix;
#[cfg(windows)]
mod windows;

#[cfg(portable)]
pub(crate) use unix::not_ignored;
#[cfg(unix)]
pub use unix::{ChildListener, Listener, end_at_once, prepare, raise, send_to_own_group};
#[cfg(windows)]
pub use windows::{ChildListener, Listener, end_at_once, prepare, raise, send_to_own_group};

pub use crate::signal::number::{ENDING, Signal};

mod number;
