//! The guardian as a process: a loop over its socket, its timer and its signals, without a runtime.

use std::ffi::CString;
use std::io::{self, IoSliceMut, Read as _, Write as _};
use std::mem::MaybeUninit;
use std::os::fd::{AsFd as _, OwnedFd};
use std::os::unix::net::UnixStream;
use std::process::ExitCode;
use std::time::Duration;

use leasehold::{Moment, clock};
use nix::sys::signal::{SigSet, SigmaskHow};
use rustix::io::Errno;
use rustix::net::{RecvAncillaryBuffer, RecvAncillaryMessage, RecvFlags};
use rustix::process::{Pid, Signal};

use super::message::{GuardianOrder, GuardianReport, LEN};
use super::waker::Waker;
use crate::exec::child::{self, Ended};
use crate::exec::signals::ENDING;
use crate::exec::tree::{self, Child, Killer, Signalled};

/// How long to wait for a killed process. A process that hangs in the kernel for longer does not go
/// on with the command's work.
const LAST_WAIT: Duration = Duration::from_mins(1);

/// How often a KILL is repeated if no process ends meanwhile.
const AGAIN: Duration = Duration::from_millis(5);

/// Runs the guardian until its socket ends.
pub(crate) fn main() -> ExitCode {
    // The signals are blocked, not handled. So only KILL and STOP can end or stop the guardian when
    // a signal is sent to its group.
    let mask = SigSet::all().thread_swap_mask(SigmaskHow::SIG_BLOCK);
    let group = rustix::process::getpid();
    let leads = nix::unistd::getpgrp().as_raw() == group.as_raw_pid();
    // If a person starts this program by hand, the person's own group must not be killed.
    let (true, Ok(mask)) = (leads, mask) else { return ExitCode::from(64) };
    let socket = io::stdin().as_fd().try_clone_to_owned().map(UnixStream::from);
    // This comes before the command is started, so that the command is contained from its first
    // instruction on.
    let contained = tree::contain();
    let (Ok(socket), Ok(waker), Ok(())) = (socket, Waker::new(), contained) else {
        return ExitCode::from(64);
    };
    let mut guarded = Guarded {
        group,
        mask,
        socket,
        command: None,
        started: false,
        alone: false,
        lifeline: None,
        term: None,
        kill: None,
        killing: false,
        killer: Killer::default(),
        signalled: Signalled::default(),
    };
    // After any error, no process below this process may outlive the watch.
    let _ = guarded.watch(&waker);
    guarded.end_all(&waker);
    if cfg!(not(target_os = "linux")) {
        // This also ends processes that are not children any more, and the guardian itself.
        let _ = rustix::process::kill_process_group(group, Signal::KILL);
    }
    ExitCode::SUCCESS
}

/// The command and all processes that it started, and the times at which they have to end.
struct Guarded {
    /// The group that this process leads. The command begins in it.
    group: Pid,
    /// The signals that were blocked when `leasehold` was started.
    mask: SigSet,
    socket: UnixStream,
    /// The command, until it is reaped.
    command: Option<Pid>,
    started: bool,
    /// No process is left below this process, and `leasehold` knows it.
    alone: bool,
    /// A descriptor that only has to be open: the store then does not see `leasehold` dead.
    lifeline: Option<OwnedFd>,
    term: Option<Moment>,
    kill: Option<Moment>,
    /// KILL was sent, and is repeated.
    killing: bool,
    killer: Killer,
    signalled: Signalled,
}

impl Guarded {
    fn watch(&mut self, waker: &Waker) -> io::Result<()> {
        self.socket.set_nonblocking(true)?;
        self.report(GuardianReport::Ready)?;
        loop {
            // Orders come first. After a stop, they may have a later deadline than the known one.
            while let Some((order, attached)) = read_order(&self.socket)? {
                self.obey(order, attached)?;
            }
            for key in waker.keys() {
                self.pass_on_key(key);
            }
            self.look()?;
            self.act();
            waker.wait(&self.socket, self.next(), self.is_killing().then_some(AGAIN))?;
        }
    }

    fn obey(&mut self, order: GuardianOrder, attached: Vec<OwnedFd>) -> io::Result<()> {
        match order {
            GuardianOrder::Lifeline => self.lifeline = attached.into_iter().next(),
            GuardianOrder::EndBy { term, kill } => (self.term, self.kill) = (term, Some(kill)),
            GuardianOrder::Start { length, arguments } => {
                self.start(length, arguments, attached)?;
            }
            GuardianOrder::Send { signal } => self.send(signal),
            GuardianOrder::SendAll { signal } => self.send_all(signal),
        }
        Ok(())
    }

    fn start(&mut self, length: usize, arguments: usize, streams: Vec<OwnedFd>) -> io::Result<()> {
        let mut strings = vec![0; length];
        self.socket.set_nonblocking(false)?;
        self.socket.read_exact(&mut strings)?;
        self.socket.set_nonblocking(true)?;
        let streams = streams.try_into().map_err(|_| io::ErrorKind::InvalidData)?;
        let strings = strings
            .split_inclusive(|&byte| byte == 0)
            .map(|it| CString::from_vec_with_nul(it.to_vec()));
        let strings: Result<Vec<_>, _> = strings.collect();
        let mut strings = strings.map_err(|_| io::ErrorKind::InvalidData)?;
        if arguments > strings.len() {
            return Err(io::ErrorKind::InvalidData.into());
        }
        let added = strings.split_off(arguments);
        // `leasehold` has just checked its hold. But if `leasehold` or the guardian was stopped
        // since, the deadline may have passed.
        let now = clock::now();
        if self.killing || [self.term, self.kill].into_iter().flatten().any(|at| at <= now) {
            return self.report(GuardianReport::TooLate);
        }
        match child::start(&strings, added, &streams, &self.mask) {
            Ok(pid) => {
                self.command = Some(pid);
                self.started = true;
                self.report(GuardianReport::Started)
            }
            Err(error) => {
                self.report(GuardianReport::NotStarted { errno: error.raw_os_error().unwrap_or(0) })
            }
        }
    }

    /// Reports how the command ended, and whether any process is left. Reaps all processes that
    /// became children of this process.
    fn look(&mut self) -> io::Result<()> {
        let (mut ended, mut nobody) = (None, false);
        loop {
            match tree::look()? {
                Child::Changed(pid, status) if Some(pid) == self.command => {
                    if let Some(how) = Ended::of(status) {
                        self.command = None;
                        ended = Some(how);
                    } else if let Some(signal) = status.stopping_signal() {
                        self.report(GuardianReport::Stopped { signal })?;
                    }
                }
                Child::Changed(..) => {}
                Child::Unchanged => break,
                Child::Nobody => {
                    nobody = true;
                    break;
                }
            }
        }
        let alone = self.started && nobody;
        if let Some(ended) = ended {
            self.report(GuardianReport::Ended { ended, alone })?;
        } else if alone && !self.alone {
            self.report(GuardianReport::Alone)?;
        }
        self.alone = alone;
        Ok(())
    }

    /// Sends the signals that are due now.
    fn act(&mut self) {
        let now = clock::now();
        if self.kill.is_some_and(|at| at <= now) {
            self.kill = None;
            self.term = None;
            self.killing = true;
        }
        if self.term.is_some_and(|at| at <= now) {
            self.term = None;
            self.send(Signal::TERM);
            // A stopped process would not see the TERM otherwise.
            self.send(Signal::CONT);
        }
        if self.is_killing() {
            self.send_all(Signal::KILL);
        }
    }

    fn is_killing(&self) -> bool {
        self.killing && self.started && !self.alone
    }

    fn next(&self) -> Option<Moment> {
        [self.term, self.kill].into_iter().flatten().min()
    }

    /// Sends a signal to the group. If the command left the group (`timeout`, a shell with job
    /// control), the signal goes to the command as well. The command has to tell its own processes:
    /// `timeout` passes TERM on, and a second TERM from here could mean something else.
    fn send(&mut self, signal: Signal) {
        let _ = rustix::process::kill_process_group(self.group, signal);
        if let Some(command) = self.command_elsewhere() {
            // A shell would continue the whole group of the command.
            if signal == Signal::CONT {
                let _ = rustix::process::kill_process_group(command, signal);
            }
            let _ = rustix::process::kill_process(command, signal);
        }
        if ENDING.contains(&signal) {
            self.signalled.note(signal, self.command, false);
        }
    }

    /// Passes a key of the terminal on to a command that left the group. The terminal signals only
    /// the group that has it. If a shell had started the command, the command would lead this
    /// group, and `timeout` would not make a group of its own.
    fn pass_on_key(&mut self, signal: Signal) {
        if let Some(command) = self.command_elsewhere() {
            let to_group = rustix::process::kill_process_group(command, signal);
            if to_group.is_err() {
                let _ = rustix::process::kill_process(command, signal);
            }
        }
        if ENDING.contains(&signal) {
            self.signalled.note(signal, self.command, true);
        }
    }

    /// Returns the command if it left the group. Its number still means the command, because only
    /// this process can reap it.
    fn command_elsewhere(&self) -> Option<Pid> {
        let command = self.command?;
        let group = nix::unistd::getpgid(Some(nix::unistd::Pid::from_raw(command.as_raw_pid())));
        group.is_ok_and(|group| group.as_raw() != self.group.as_raw_pid()).then_some(command)
    }

    /// Sends a signal to all processes that are left.
    fn send_all(&mut self, signal: Signal) {
        let sent = if signal == Signal::KILL {
            self.killing = true;
            if let Some(command) = self.command {
                // /proc may hide the command, and some kernels do not list children.
                let _ = rustix::process::kill_process(command, signal);
            }
            self.killer.kill()
        } else {
            self.signalled.send_to_others(signal)
        };
        if sent.is_err() {
            // Without /proc, only the command and the group can be found. This process is in the
            // group, so a KILL ends it as well.
            if let Some(command) = self.command {
                let _ = rustix::process::kill_process(command, signal);
            }
            if self.started {
                let _ = rustix::process::kill_process_group(self.group, signal);
            }
        }
    }

    /// Kills all processes, and waits until they are gone. A process may die slowly, for example in
    /// the middle of a write to a disk.
    fn end_all(&mut self, waker: &Waker) {
        let until = clock::now() + LAST_WAIT;
        while clock::now() < until {
            loop {
                match tree::look() {
                    Ok(Child::Changed(pid, status)) => {
                        if Some(pid) == self.command && Ended::of(status).is_some() {
                            self.command = None;
                        }
                    }
                    Ok(Child::Unchanged) => break,
                    Ok(Child::Nobody) | Err(_) => return,
                }
            }
            self.send_all(Signal::KILL);
            let _ = waker.wait_for_signals(AGAIN);
        }
    }

    fn report(&mut self, report: GuardianReport) -> io::Result<()> {
        self.socket.write_all(&report.encode())
    }
}

/// Reads one order and its descriptors. Returns `None` if there is no order yet, and an error at
/// the end of the socket.
fn read_order(socket: &UnixStream) -> io::Result<Option<(GuardianOrder, Vec<OwnedFd>)>> {
    let mut message = [0; LEN];
    let mut space = [MaybeUninit::uninit(); rustix::cmsg_space!(ScmRights(3))];
    let mut control = RecvAncillaryBuffer::new(&mut space);
    let into = &mut [IoSliceMut::new(&mut message)];
    let read = match rustix::net::recvmsg(socket, into, &mut control, RecvFlags::CMSG_CLOEXEC) {
        Ok(read) => read.bytes,
        Err(Errno::AGAIN | Errno::INTR) => return Ok(None),
        Err(error) => return Err(error.into()),
    };
    let attached = control.drain().flat_map(|attached| match attached {
        RecvAncillaryMessage::ScmRights(descriptors) => descriptors.collect(),
        _ => Vec::new(),
    });
    let attached = attached.collect();
    match read {
        0 => Err(io::ErrorKind::UnexpectedEof.into()),
        // A local socket writes and reads such a short message as a whole. If it ever does not, the
        // guardian cannot understand its orders any more, and ends its watch.
        LEN => match GuardianOrder::decode(&message) {
            Some(order) => Ok(Some((order, attached))),
            None => Err(io::ErrorKind::InvalidData.into()),
        },
        _ => Err(io::ErrorKind::InvalidData.into()),
    }
}
