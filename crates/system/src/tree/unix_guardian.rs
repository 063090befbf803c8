//! The CLI's side of a process tree on Unix. It starts the guardian, a watchdog process that runs
//! the user's command, and talks to it over a socket.

use std::io::{self, IoSlice};
use std::mem::MaybeUninit;
use std::os::fd::{AsFd as _, OwnedFd};
use std::os::unix::net::UnixStream as StdStream;
use std::os::unix::process::CommandExt as _;
use std::process::{Command, Stdio};

use rustix::net::{SendAncillaryBuffer, SendAncillaryMessage, SendFlags};
use rustix::process::{Pid, WaitOptions, kill_process, waitpid};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::UnixStream;

#[cfg(linux)]
use super::linux::{Members, contain, descendant_names, has_attached_descendants, this_program};
#[cfg(portable)]
use super::portable::{Members, contain, descendant_names, has_attached_descendants, this_program};
use super::types::Attach;
use crate::children::{self, Child};
use crate::signal::Signal;

/// A command's process group.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Group(pub(crate) Pid);

/// Returns whether [`Guardian::start`] started this process with this name.
#[must_use]
pub fn is_guardian(name: &str) -> bool {
    std::env::args_os().next().is_some_and(|own| own == name)
}

/// The CLI's handle on the guardian. Dropping it closes the channel and waits for the guardian to
/// exit.
#[derive(Debug)]
pub struct Guardian {
    process: std::process::Child,
    /// `None` once closed.
    socket: Option<UnixStream>,
    group: Pid,
    /// The processes left behind if the guardian is killed.
    orphans: Members,
}

impl Guardian {
    /// Re-executes this program as a guardian with this name.
    pub fn start(name: &str) -> io::Result<Self> {
        Self::start_as(Command::new(this_program()?).arg0(name))
    }

    /// Starts `command` as the guardian.
    pub fn start_as(command: &mut Command) -> io::Result<Self> {
        // If the guardian is killed, its descendants are reparented to this process.
        contain()?;
        let (ours, theirs) = StdStream::pair()?;
        // The guardian must not keep our output open, or a reader would wait for it.
        command.stdin(OwnedFd::from(theirs)).stdout(Stdio::null()).stderr(Stdio::null());
        let process = command.process_group(0).spawn();
        // `command` would otherwise keep the other end open.
        command.stdin(Stdio::null());
        let process = process?;
        ours.set_nonblocking(true)?;
        let (group, socket) = (Pid::from_child(&process), Some(UnixStream::from_std(ours)?));
        Ok(Self { process, socket, group, orphans: Members::new(group) })
    }

    /// Returns the group that the command starts in.
    #[must_use]
    pub fn group(&self) -> Group {
        Group(self.group)
    }

    /// Sends a short message without blocking.
    pub fn send(&self, message: &[u8]) -> io::Result<()> {
        let socket = self.socket.as_ref().ok_or(io::ErrorKind::NotConnected)?;
        socket.try_write(message).map(drop)
    }

    /// Sends a short message with attached files.
    pub fn send_with(&self, message: &[u8], files: Attach<'_>) -> io::Result<()> {
        let socket = self.socket.as_ref().ok_or(io::ErrorKind::NotConnected)?;
        let (input, output, errors) = (io::stdin(), io::stdout(), io::stderr());
        let files = match files {
            Attach::Streams => vec![input.as_fd(), output.as_fd(), errors.as_fd()],
            Attach::StreamsWithInput(input) => vec![input.as_fd(), output.as_fd(), errors.as_fd()],
            Attach::Lifeline(lifeline) => vec![lifeline.as_fd()],
        };
        let mut space = [MaybeUninit::uninit(); rustix::cmsg_space!(ScmRights(3))];
        let mut control = SendAncillaryBuffer::new(&mut space);
        if !control.push(SendAncillaryMessage::ScmRights(&files)) {
            return Err(io::ErrorKind::OutOfMemory.into());
        }
        // `MSG_NOSIGNAL` is not needed, because Rust's runtime ignores PIPE.
        let parts = [IoSlice::new(message)];
        let sent = rustix::net::sendmsg(socket, &parts, &mut control, SendFlags::empty())?;
        if sent == message.len() { Ok(()) } else { Err(io::ErrorKind::WriteZero.into()) }
    }

    /// Sends the bytes that follow a message.
    pub async fn write_all(&mut self, bytes: &[u8]) -> io::Result<()> {
        self.socket.as_mut().ok_or(io::ErrorKind::NotConnected)?.write_all(bytes).await
    }

    /// Appends the guardian's next bytes to `into`. An error means that it has died. This is cancel
    /// safe.
    pub async fn read(&mut self, into: &mut Vec<u8>) -> io::Result<()> {
        match self.socket.as_mut().ok_or(io::ErrorKind::NotConnected)?.read_buf(into).await? {
            0 => Err(io::ErrorKind::UnexpectedEof.into()),
            _ => Ok(()),
        }
    }

    /// Closes the channel, which tells the guardian to exit.
    pub fn close(&mut self) {
        self.socket = None;
    }

    /// Kills only the guardian.
    pub fn kill(&mut self) {
        let _ = self.process.kill();
    }

    /// Resumes the guardian if it was stopped.
    pub fn keep_awake(&self) {
        let options = WaitOptions::NOHANG | WaitOptions::UNTRACED;
        if let Ok(Some((_, status))) = waitpid(Some(self.group), options)
            && status.stopped()
        {
            let _ = kill_process(self.group, Signal::CONT.raw());
        }
    }

    /// Records the id of the command that the guardian started.
    pub fn note_command(&mut self, id: u32) {
        if let Some(command) = Pid::from_raw(id.cast_signed()) {
            self.orphans.add(command);
        }
    }

    /// Returns the names and ids of the tree's processes, if the system can list them.
    pub fn names(&self) -> io::Result<Vec<String>> {
        descendant_names(self.group)
    }

    /// Returns whether the tree, which must not be empty, may contain a process that is not a
    /// daemon.
    #[must_use]
    pub fn has_attached(&self) -> bool {
        has_attached_descendants(self.group)
    }

    /// Signals the processes left by a dead guardian.
    pub fn send_to_orphans(&mut self, signal: Signal) {
        let _ = self.orphans.send(signal);
    }

    /// Returns whether any process left by a dead guardian is still running.
    pub fn has_orphans(&mut self) -> io::Result<bool> {
        loop {
            match children::try_wait()? {
                Child::Changed(..) => {}
                Child::Unchanged => return Ok(true),
                Child::NoneLeft => return Ok(!self.orphans.are_gone()),
            }
        }
    }
}

impl Drop for Guardian {
    fn drop(&mut self) {
        self.close();
        // In a container, there may be no other process to reap the guardian.
        let _ = self.process.wait();
    }
}
