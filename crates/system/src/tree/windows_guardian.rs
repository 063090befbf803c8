//! The CLI's side of a process tree on Windows. It starts the guardian, a watchdog process that
//! runs the user's command in a job object.
//!
//! The CLI and the guardian each hold a handle to the job object, and neither is a member. If one
//! dies, the other can kill the tree and wait for it to exit. If both die, the last handle closes
//! and Windows kills the tree.

use std::fs::File;
use std::io::{self, Write as _};
use std::os::windows::io::{AsHandle as _, AsRawHandle as _, BorrowedHandle};
use std::os::windows::process::CommandExt as _;
use std::process::{Child, Command, Stdio};
use std::sync::mpsc::{Sender, channel};

use tokio::sync::mpsc::{UnboundedReceiver, unbounded_channel};
use windows_sys::Win32::System::Threading::{CREATE_NEW_PROCESS_GROUP, CREATE_NO_WINDOW};

use super::types::Attach;
use super::windows_channel::{duplicate_handles, read_on_a_thread, wait_for};
use crate::job_object::JobObject;
use crate::signal::Signal;
use crate::{console, win32};

/// A command's process group.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Group(());

/// Returns whether [`Guardian::start`] started this process with this name.
#[must_use]
pub fn is_guardian(name: &str) -> bool {
    std::env::args_os().nth(1).is_some_and(|own| own == name)
}

/// The CLI's handle on the guardian. Dropping it closes the channel and waits for the guardian to
/// exit.
#[derive(Debug)]
pub struct Guardian {
    process: Child,
    job: JobObject,
    /// Writes go through a thread, because the guardian may be suspended. `None` once closed.
    writer: Option<Sender<Vec<u8>>>,
    reader: UnboundedReceiver<Vec<u8>>,
}

impl Guardian {
    /// Re-executes this program as a guardian with this name.
    pub fn start(name: &str) -> io::Result<Self> {
        Self::start_as(Command::new(std::env::current_exe()?).arg(name))
    }

    /// Starts `command` as the guardian.
    pub fn start_as(command: &mut Command) -> io::Result<Self> {
        let job = JobObject::new()?.kill_on_close()?;
        // With no console to inherit, the guardian would open a console window.
        let window = if console::exists() { 0 } else { CREATE_NO_WINDOW };
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::null());
        let mut process = command.creation_flags(CREATE_NEW_PROCESS_GROUP | window).spawn()?;
        let pipes = process.stdin.take().zip(process.stdout.take());
        let (mut input, output) = pipes.ok_or(io::ErrorKind::NotConnected)?;
        let ((writer, written), (read, reader)) = (channel::<Vec<u8>>(), unbounded_channel());
        let write = move || written.iter().try_for_each(|bytes| input.write_all(&bytes));
        std::thread::Builder::new().name("guardian".to_owned()).spawn(write)?;
        // The pipe stays open after the guardian exits if another process inherited it, such as a
        // new console's host.
        let (end, ended) = (process.as_handle().try_clone_to_owned()?, read.clone());
        std::thread::Builder::new().name("guardian".to_owned()).spawn(move || {
            wait_for(&end);
            drop(ended.send(Vec::new()));
        })?;
        read_on_a_thread(output, move |bytes| drop(read.send(bytes)))?;
        let guardian = Self { process, job, writer: Some(writer), reader };
        guardian.send_handles(&[], &[guardian.job.as_handle()])?;
        Ok(guardian)
    }

    /// Returns the group that the command starts in.
    #[must_use]
    pub fn group(&self) -> Group {
        Group(())
    }

    /// Sends a short message without blocking.
    pub fn send(&self, message: &[u8]) -> io::Result<()> {
        self.send_handles(message, &[])
    }

    /// Sends a short message with attached files.
    pub fn send_with(&self, message: &[u8], files: Attach<'_>) -> io::Result<()> {
        match files {
            Attach::Lifeline(lifeline) => self.send_handles(message, &[lifeline.as_handle()]),
            Attach::Streams | Attach::StreamsWithInput(_) => {
                // A service may have no standard streams.
                let nothing = File::options().read(true).write(true).open("NUL")?;
                let (input, output, errors) = (io::stdin(), io::stdout(), io::stderr());
                let input = match files {
                    Attach::StreamsWithInput(file) => file.as_handle(),
                    _ => input.as_handle(),
                };
                let streams = [input, output.as_handle(), errors.as_handle()].map(|it| {
                    let is_open = !it.as_raw_handle().is_null() && it.try_clone_to_owned().is_ok();
                    if is_open { it } else { nothing.as_handle() }
                });
                self.send_handles(message, &streams)
            }
        }
    }

    fn send_handles(&self, message: &[u8], handles: &[BorrowedHandle<'_>]) -> io::Result<()> {
        self.write([message, &duplicate_handles(&self.process, handles)?].concat())
    }

    fn write(&self, bytes: Vec<u8>) -> io::Result<()> {
        let writer = self.writer.as_ref().ok_or(io::ErrorKind::NotConnected)?;
        writer.send(bytes).map_err(|_| io::ErrorKind::BrokenPipe.into())
    }

    /// Sends the bytes that follow a message.
    #[expect(clippy::unused_async, reason = "it waits on Unix")]
    pub async fn write_all(&mut self, bytes: &[u8]) -> io::Result<()> {
        self.write(bytes.to_vec())
    }

    /// Appends the guardian's next bytes to `into`. An error means that it has died. This is cancel
    /// safe.
    pub async fn read(&mut self, into: &mut Vec<u8>) -> io::Result<()> {
        let bytes = self.reader.recv().await.filter(|bytes| !bytes.is_empty());
        if bytes.is_none() {
            self.reader.close();
        }
        into.extend(bytes.ok_or(io::ErrorKind::UnexpectedEof)?);
        Ok(())
    }

    /// Closes the channel, which tells the guardian to exit.
    pub fn close(&mut self) {
        self.writer = None;
    }

    /// Kills only the guardian.
    pub fn kill(&mut self) {
        let _ = self.process.kill();
    }

    /// Does nothing, because Windows does not report that a process was suspended.
    pub fn keep_awake(&self) {}

    /// Does nothing, because the job object tracks its members.
    pub fn note_command(&mut self, _id: u32) {}

    /// Returns the names and ids of the tree's processes.
    pub fn names(&self) -> io::Result<Vec<String>> {
        let ids = self.job.members()?;
        let members = win32::processes().filter(|process| ids.contains(&process.id));
        Ok(members.map(|process| format!("{} ({})", process.name, process.id)).collect())
    }

    /// Returns `false`, because a daemon cannot leave the job object, so any process may be one.
    #[must_use]
    pub fn has_attached(&self) -> bool {
        false
    }

    /// Kills the processes left by a dead guardian, regardless of the signal. They cannot be told
    /// to terminate, because their console may have been the guardian's own.
    pub fn send_to_orphans(&mut self, _: Signal) {
        let _ = self.job.kill();
    }

    /// Returns whether any process left by a dead guardian is still running.
    pub fn has_orphans(&mut self) -> io::Result<bool> {
        Ok(!self.job.is_empty()?)
    }
}

impl Drop for Guardian {
    fn drop(&mut self) {
        self.close();
        // Kill the command's processes from here, because the guardian may be suspended.
        let _ = self.job.kill();
        let _ = self.process.wait();
    }
}
