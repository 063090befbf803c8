//! The main loop of the guardian, the process that keeps the command from outliving its lock.
//!
//! It handles orders from `leasehold`, enforces the lease deadline and watches the command's
//! process tree. It runs without an async runtime.

use std::io;
use std::process::ExitCode;
use std::time::Duration;

use leasehold::{Moment, clock};
use leasehold_system::signal::Signal;
use leasehold_system::tree::{Attached, Change, Tree};

use super::message::{GuardianOrder, GuardianReport};

/// How long the guardian waits for killed processes before it exits. A killed process that is stuck
/// in the kernel for longer than this does not continue the command's work.
const EXIT_TIMEOUT: Duration = Duration::from_mins(1);

const KILL_INTERVAL: Duration = Duration::from_millis(5);

/// Runs the guardian until its channel closes.
pub(crate) fn main() -> ExitCode {
    let Ok(tree) = Tree::new() else { return ExitCode::from(64) };
    let mut guarded = GuardedTree {
        tree,
        has_processes: false,
        lifeline: None,
        term: None,
        kill: None,
        killing: false,
    };
    // Whatever the error, no process may outlive the guardian's loop.
    let _ = guarded.watch();
    guarded.kill_all();
    ExitCode::SUCCESS
}

struct GuardedTree {
    tree: Tree,
    /// The command was started, and we have not yet reported that all its processes are gone.
    has_processes: bool,
    /// Kept open so that the store does not detect `leasehold`'s death.
    lifeline: Option<Attached>,
    term: Option<Moment>,
    kill: Option<Moment>,
    /// KILL was sent and is being repeated.
    killing: bool,
}

impl GuardedTree {
    fn watch(&mut self) -> io::Result<()> {
        self.report(GuardianReport::Ready)?;
        loop {
            // Read orders first. If this process was stopped, they may contain a later deadline.
            while let Some((order, attached)) = self.tree.receive()? {
                let order = GuardianOrder::decode(&order).ok_or(io::ErrorKind::InvalidData)?;
                self.handle_order(order, attached)?;
            }
            self.report_changes()?;
            self.send_due_signals();
            let next = [self.term, self.kill].into_iter().flatten().min();
            self.tree.wait(next, self.is_killing().then_some(KILL_INTERVAL))?;
        }
    }

    fn handle_order(&mut self, order: GuardianOrder, attached: Attached) -> io::Result<()> {
        match order {
            GuardianOrder::Lifeline => self.lifeline = Some(attached),
            GuardianOrder::EndBy { term, kill } => (self.term, self.kill) = (term, Some(kill)),
            GuardianOrder::Start { length, arguments } => {
                self.start(length, arguments, attached)?;
            }
            GuardianOrder::Send { signal } => self.tree.send(signal),
            GuardianOrder::SendAll { signal } => {
                self.killing |= signal == Signal::KILL;
                self.tree.send_all(signal);
            }
        }
        Ok(())
    }

    fn start(&mut self, length: usize, arguments: usize, streams: Attached) -> io::Result<()> {
        let mut packed = vec![0; length];
        self.tree.read_exact(&mut packed)?;
        // `leasehold` just checked its hold, but the deadline may have passed if either process has
        // been stopped since.
        let now = clock::now();
        if self.killing || [self.term, self.kill].into_iter().flatten().any(|at| at <= now) {
            return self.report(GuardianReport::TooLate);
        }
        let started = self.tree.start(&packed, arguments, streams);
        self.has_processes = started.is_ok();
        self.report(match started {
            Ok(id) => GuardianReport::Started { id },
            Err(error) => GuardianReport::NotStarted { errno: error.raw_os_error().unwrap_or(0) },
        })
    }

    /// Reports changes in the command's state, and whether any processes remain.
    fn report_changes(&mut self) -> io::Result<()> {
        let mut ended = None;
        let alone = loop {
            match self.tree.look()? {
                Change::Ended(how) => ended = Some(how),
                Change::Stopped(signal) => self.report(GuardianReport::Stopped { signal })?,
                Change::Asked => self.report(GuardianReport::Asked)?,
                Change::Running => break false,
                Change::Empty => break true,
            }
        };
        if let Some(ended) = ended {
            self.report(GuardianReport::Ended { ended, alone })?;
        } else if alone && self.has_processes {
            self.report(GuardianReport::Alone)?;
        }
        self.has_processes &= !alone;
        Ok(())
    }

    fn send_due_signals(&mut self) {
        let now = clock::now();
        if self.kill.is_some_and(|at| at <= now) {
            self.kill = None;
            self.term = None;
            self.killing = true;
        }
        if self.term.is_some_and(|at| at <= now) {
            self.term = None;
            self.tree.send(Signal::TERM);
            // A stopped process only handles TERM once it is resumed.
            self.tree.send(Signal::CONT);
        }
        if self.is_killing() {
            self.tree.send_all(Signal::KILL);
        }
    }

    fn is_killing(&self) -> bool {
        self.killing && self.has_processes
    }

    /// Kills all of the command's processes, and waits up to [`EXIT_TIMEOUT`] for them, because a
    /// process can be slow to exit during a disk write.
    fn kill_all(&mut self) {
        let until = clock::now() + EXIT_TIMEOUT;
        while clock::now() < until {
            match self.tree.look() {
                Ok(Change::Empty) => return,
                Ok(Change::Asked | Change::Ended(_) | Change::Stopped(_)) => {}
                Ok(Change::Running) | Err(_) => {
                    self.tree.send_all(Signal::KILL);
                    self.tree.wait_for_a_change(KILL_INTERVAL);
                }
            }
        }
    }

    fn report(&mut self, report: GuardianReport) -> io::Result<()> {
        self.tree.write_all(&report.encode())
    }
}
