//! The standard streams on Unix.

use std::fs::File;
use std::io;
use std::os::fd::{AsFd as _, OwnedFd};
use std::os::unix::fs::{FileTypeExt as _, MetadataExt as _};
use std::thread::{Builder, JoinHandle};

use nix::sys::signal::{SigSet, Signal};
use rustix::event::{PollFd, PollFlags, Timespec};
use rustix::io::Errno;
use tokio::net::unix::pipe::{Receiver, Sender};

/// Returns whether stderr's terminal has another job in the foreground, as after `&` or `bg`.
#[must_use]
pub fn is_in_background() -> bool {
    let owner = rustix::termios::tcgetpgrp(io::stderr());
    owner.is_ok_and(|owner| owner.as_raw_pid() != nix::unistd::getpgrp().as_raw())
}

/// Lets this thread write to the terminal from the background. With `stty tostop`, the kernel would
/// otherwise stop the process.
pub fn allow_writes_in_background() {
    let _ = SigSet::from(Signal::SIGTTOU).thread_block();
}

/// Returns whether a terminal on stderr supports escape sequences.
#[must_use]
pub fn has_escapes() -> bool {
    true
}

/// Returns whether stdout can be written without blocking.
#[must_use]
pub fn has_room() -> bool {
    !poll_stdout().is_empty()
}

/// Returns whether stdout's reader has closed it, as far as is known without writing.
#[must_use]
pub fn reader_is_gone() -> bool {
    poll_stdout().intersects(PollFlags::ERR | PollFlags::HUP)
}

fn poll_stdout() -> PollFlags {
    let stdout = io::stdout();
    let mut polled = [PollFd::new(&stdout, PollFlags::OUT)];
    match rustix::event::poll(&mut polled, Some(&Timespec::default())) {
        Ok(_) => polled[0].revents(),
        Err(Errno::INTR) => PollFlags::empty(),
        // A sandbox may forbid polling, in which case only a write can tell.
        Err(_) => PollFlags::OUT,
    }
}

/// Returns async versions of stdin and stdout. If a thread is returned, it exits once the writer is
/// dropped and all its bytes are written.
pub fn channel() -> io::Result<(Receiver, Sender, Option<JoinHandle<()>>)> {
    let mut input = File::from(io::stdin().as_fd().try_clone_to_owned()?);
    if !is_pollable(&input)? {
        let (reader, mut writer) = io::pipe()?;
        let mut source = std::mem::replace(&mut input, OwnedFd::from(reader).into());
        Builder::new().spawn(move || io::copy(&mut source, &mut writer))?;
    }
    let mut output = File::from(io::stdout().as_fd().try_clone_to_owned()?);
    let mut copying = None;
    if !is_pollable(&output)? {
        let (mut reader, writer) = io::pipe()?;
        let mut target = std::mem::replace(&mut output, OwnedFd::from(writer).into());
        // There is nowhere to report a copy error.
        copying = Some(Builder::new().spawn(move || drop(io::copy(&mut reader, &mut target)))?);
    }
    for file in [&input, &output] {
        rustix::io::ioctl_fionbio(file, true)?;
    }
    Ok((Receiver::from_file_unchecked(input)?, Sender::from_file_unchecked(output)?, copying))
}

/// Whether the runtime can poll the file directly, which saves two thread switches per message.
/// Regular files cannot be polled, and a terminal is shared with the shell.
fn is_pollable(file: &File) -> io::Result<bool> {
    let found = file.metadata()?;
    // On macOS, kqueue does not report EOF on a named FIFO.
    let ends = !cfg!(target_os = "macos") || found.nlink() == 0;
    Ok((found.file_type().is_fifo() && ends) || found.file_type().is_socket())
}
