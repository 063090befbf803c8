//! The standard streams: their reader, their terminal, and their use as a channel to the parent.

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

/// The standard input as a file without a buffer. Both have the same position.
pub fn input() -> std::io::Result<std::fs::File> {
    #[cfg(unix)]
    let duplicate = std::io::stdin().as_fd().try_clone_to_owned();
    #[cfg(windows)]
    let duplicate = std::io::stdin().as_handle().try_clone_to_owned();
    duplicate.map(Into::into)
}

/// The number of columns of a terminal. Some terminals do not know it.
#[must_use]
pub fn columns(terminal: impl Stream) -> usize {
    #[cfg(unix)]
    let columns = rustix::termios::tcgetwinsize(terminal).ok().map(|size| size.ws_col);
    #[cfg(windows)]
    let columns = terminal_size::terminal_size_of(terminal).map(|(width, _)| width.0);
    columns.filter(|columns| *columns > 0).map_or(80, usize::from)
}
