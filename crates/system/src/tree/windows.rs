//! The guardian's side of a process tree on Windows. The guardian is a watchdog process that starts
//! a command for the CLI, and kills the command's processes if the CLI is killed or stopped.
//!
//! The command is in a job object, which is used for KILL, and in the guardian's process group,
//! which is used for Ctrl-Break.

use std::collections::VecDeque;
use std::io::{self, IsTerminal as _, Write as _};
use std::os::windows::io::AsRawHandle as _;
use std::sync::mpsc::{Receiver, Sender, channel};
use std::time::Duration;

use leasehold_core::Moment;

use super::types::{Attached, Change};
use super::windows_channel::{TRAILER_SIZE, disable_inheritance, read_on_a_thread, take_handles};
use crate::command::{self, Ended};
use crate::job_object::{JobObject, KILLED_EXIT_CODE};
use crate::signal::{ENDING, Signal};
use crate::{clock, console};

/// Timeouts do not count suspended time, so waits are capped and the caller rechecks the clock.
const MAX_WAIT: Duration = Duration::from_millis(100);
const DRAIN_POLL_INTERVAL: Duration = Duration::from_millis(5);
/// How long a console event may take to reach this process after it reached another.
const EVENT_DELAY: Duration = Duration::from_millis(30);
/// For this long after a console event, the command gets no second termination request.
const DUPLICATE_EVENT_WINDOW: Duration = Duration::from_secs(1);

/// A wait longer than this means that this process was suspended.
const SUSPEND_THRESHOLD: Duration = Duration::from_secs(1);

#[derive(Debug)]
enum Event {
    /// Bytes from the CLI. Empty at EOF.
    Read(Vec<u8>),
    Exited(i32),
}

#[derive(Debug)]
struct Inbox {
    events: Receiver<Event>,
    bytes: VecDeque<u8>,
    is_closed: bool,
    exited: Option<i32>,
}

impl Inbox {
    fn fill(&mut self, timeout: Duration) {
        let first = self.events.recv_timeout(timeout);
        for event in first.into_iter().chain(self.events.try_iter()) {
            match event {
                Event::Read(bytes) if bytes.is_empty() => self.is_closed = true,
                Event::Read(bytes) => self.bytes.extend(bytes),
                Event::Exited(code) => self.exited = Some(code),
            }
        }
    }

    fn try_read(&mut self, length: usize) -> io::Result<Option<Vec<u8>>> {
        self.fill(Duration::ZERO);
        if self.bytes.len() >= length {
            return Ok(Some(self.bytes.drain(..length).collect()));
        }
        if self.is_closed { Err(io::ErrorKind::UnexpectedEof.into()) } else { Ok(None) }
    }

    fn read(&mut self, length: usize) -> io::Result<Vec<u8>> {
        loop {
            if let Some(bytes) = self.try_read(length)? {
                return Ok(bytes);
            }
            self.fill(MAX_WAIT);
        }
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Phase {
    Empty,
    Running,
    /// The command has exited, and other processes may remain.
    Draining,
}

/// The guardian's handle on a command and the processes that it started.
#[derive(Debug)]
pub struct Tree {
    job: JobObject,
    inbox: Inbox,
    events: Sender<Event>,
    phase: Phase,
    /// Whether a termination signal was already sent. Many programs abort on a second one.
    is_terminating: bool,
    has_reported_event: bool,
    killed: bool,
}

impl Tree {
    /// Makes this process a guardian. Fails if stdin is a terminal, which means that a user started
    /// it by hand.
    pub fn new() -> io::Result<Self> {
        if io::stdin().is_terminal() {
            return Err(io::ErrorKind::InvalidInput.into());
        }
        console::survive_events()?;
        // This fails without a console, in which case no key can arrive.
        let _ = console::enable_ctrl_c();
        disable_inheritance(io::stdin().as_raw_handle())?;
        disable_inheritance(io::stdout().as_raw_handle())?;
        let (events, received) = channel();
        let read = events.clone();
        read_on_a_thread(io::stdin(), move |bytes| drop(read.send(Event::Read(bytes))))?;
        let mut inbox =
            Inbox { events: received, bytes: VecDeque::new(), is_closed: false, exited: None };
        let job =
            take_handles(&inbox.read(TRAILER_SIZE)?).pop().ok_or(io::ErrorKind::InvalidData)?;
        let job = JobObject::from(job);
        job.is_empty()?;
        Ok(Self {
            job,
            inbox,
            events,
            phase: Phase::Empty,
            is_terminating: false,
            has_reported_event: false,
            killed: false,
        })
    }

    /// Reads a message and its files. Returns `None` if no message is ready, and an error once the
    /// CLI has exited.
    pub fn receive<const N: usize>(&mut self) -> io::Result<Option<([u8; N], Attached)>> {
        let bytes = self.inbox.try_read(N + TRAILER_SIZE)?.unwrap_or_default();
        Ok(bytes
            .split_first_chunk()
            .map(|(message, trailer)| (*message, Attached(take_handles(trailer)))))
    }

    /// Blocks until the bytes that follow a message have been read.
    pub fn read_exact(&mut self, bytes: &mut [u8]) -> io::Result<()> {
        bytes.copy_from_slice(&self.inbox.read(bytes.len())?);
        Ok(())
    }

    /// Writes to the CLI.
    pub fn write_all(&mut self, bytes: &[u8]) -> io::Result<()> {
        io::stdout().write_all(bytes).and_then(|()| io::stdout().flush())
    }

    /// Starts the command and returns its id. `packed` is the output of [`command::pack`] for
    /// `arguments` arguments followed by the extra variables.
    pub fn start(&mut self, packed: &[u8], arguments: usize, streams: Attached) -> io::Result<u32> {
        // Spawn the thread first, because nothing may fail once the command is running.
        let ((started, to_await), events) = (channel::<std::process::Child>(), self.events.clone());
        std::thread::Builder::new().spawn(move || {
            let Ok(mut child) = to_await.recv() else { return };
            let code = child.wait().ok().and_then(|status| status.code());
            // The job object counts a process until its last handle is closed.
            drop(child);
            // A closing console notifies its newest process first and waits for it to exit. If that
            // is why the command exited with 0, this process gets the event next.
            std::thread::sleep(EVENT_DELAY);
            let _ = events.send(Event::Exited(code.unwrap_or(1)));
        })?;
        let mut child = command::start_suspended(packed, arguments, streams.0)?;
        self.job.add_and_resume(&child).inspect_err(|_| drop(child.kill()))?;
        let id = child.id();
        let _ = started.send(child);
        self.phase = Phase::Running;
        Ok(id)
    }

    /// Returns the next change.
    pub fn look(&mut self) -> io::Result<Change> {
        if self.inbox.exited.is_some()
            && !self.has_reported_event
            && console::had_event(Duration::MAX)
        {
            (self.has_reported_event, self.is_terminating) = (true, true);
            return Ok(Change::Asked);
        }
        if let Some(code) = self.inbox.exited.take() {
            self.phase = Phase::Draining;
            let is_killed = self.killed && code == KILLED_EXIT_CODE;
            let killed = Ended::Killed(Signal::KILL.number());
            return Ok(Change::Ended(if is_killed { killed } else { Ended::Exited(code) }));
        }
        if self.phase == Phase::Draining && self.job.is_empty()? {
            self.phase = Phase::Empty;
        }
        Ok(if self.phase == Phase::Empty { Change::Empty } else { Change::Running })
    }

    /// Sends Ctrl-Break to the group for a termination signal, and ignores other signals.
    ///
    /// The CLI has to forward signals because another program can send an event to the CLI's group
    /// alone. A key press already reaches every process on the console, so nothing is sent if this
    /// process has just received an event too.
    pub fn send(&mut self, signal: Signal) {
        if ENDING.contains(&signal) {
            self.is_terminating = true;
            // If this fails, KILL follows after the grace period.
            let _ = std::thread::Builder::new().spawn(|| {
                std::thread::sleep(EVENT_DELAY);
                if !console::had_event(DUPLICATE_EVENT_WINDOW) {
                    let _ = console::break_own_group();
                }
            });
        }
    }

    /// Signals all remaining processes. TERM skips those that were already told to terminate.
    pub fn send_all(&mut self, signal: Signal) {
        if signal == Signal::KILL {
            self.killed = true;
            let _ = self.job.kill();
        } else if !self.is_terminating {
            self.send(signal);
        }
    }

    /// Waits until there may be a message or a change, or until `until` or `max_wait` is reached.
    pub fn wait(&mut self, until: Option<Moment>, max_wait: Option<Duration>) -> io::Result<()> {
        let usual = if self.phase == Phase::Draining { DRAIN_POLL_INTERVAL } else { MAX_WAIT };
        let left = until.map(|at| at.since(clock::now()));
        let begun = clock::now();
        self.inbox.fill(left.into_iter().chain(max_wait).fold(usual, Duration::min));
        if clock::now().since(begun) > SUSPEND_THRESHOLD {
            // The pipe may contain later deadlines that the reader thread has not seen yet.
            std::thread::sleep(EVENT_DELAY);
        }
        Ok(())
    }

    /// Waits until there may be a change, for at most `max_wait`.
    pub fn wait_for_a_change(&mut self, max_wait: Duration) {
        self.inbox.fill(max_wait);
    }
}
