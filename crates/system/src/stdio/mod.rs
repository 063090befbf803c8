//! Inspects the standard streams, and uses them as a channel to the parent process.

#[cfg(unix)]
mod unix;
#[cfg(windows)]
mod windows;

#[cfg(unix)]
use std::os::fd::AsFd as Stream;
#[cfg(windows)]
use std::os::windows::io::AsHandle as Stream;

#[cfg(unix)]
pub use unix::{
    allow_writes_in_background, channel, has_escapes, has_room, is_in_background, reader_is_gone,
};
#[cfg(windows)]
pub use windows::{
    allow_writes_in_background, channel, has_escapes, has_room, is_in_background, reader_is_gone,
};

/// Returns stdin as an unbuffered file that shares its position.
pub fn input() -> std::io::Result<std::fs::File> {
    #[cfg(unix)]
    let duplicate = std::io::stdin().as_fd().try_clone_to_owned();
    #[cfg(windows)]
    let duplicate = std::io::stdin().as_handle().try_clone_to_owned();
    duplicate.map(Into::into)
}

/// Returns a terminal's width in columns, or 80 if it is unknown.
#[must_use]
pub fn columns(terminal: impl Stream) -> usize {
    #[cfg(unix)]
    let columns = rustix::termios::tcgetwinsize(terminal).ok().map(|size| size.ws_col);
    #[cfg(windows)]
    let columns = terminal_size::terminal_size_of(terminal).map(|(width, _)| width.0);
    columns.filter(|columns| *columns > 0).map_or(80, usize::from)
}
