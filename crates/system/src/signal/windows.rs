//! Maps Windows console events to signals.

use std::io;
use std::task::{Context, Poll};

use tokio::signal::windows::{
    CtrlBreak, CtrlC, CtrlClose, CtrlShutdown, ctrl_break, ctrl_c, ctrl_close, ctrl_shutdown,
};
use windows_sys::Win32::Foundation::FALSE;
use windows_sys::Win32::System::Console::{CTRL_BREAK_EVENT, CTRL_C_EVENT, CTRL_LOGOFF_EVENT};
use windows_sys::core::BOOL;

use super::number::Signal;
use crate::console;

/// Receives the signals that arrive after [`Listener::new`].
#[derive(Debug)]
pub struct Listener(CtrlC, CtrlBreak, CtrlClose, CtrlShutdown);

impl Listener {
    /// Starts handling console events, all of which request termination.
    pub fn new(_: &[Signal]) -> io::Result<Self> {
        Ok(Self(ctrl_c()?, ctrl_break()?, ctrl_close()?, ctrl_shutdown()?))
    }

    /// Returns whether this listener receives the signal.
    #[must_use]
    pub fn handles(&self, signal: Signal) -> bool {
        [Signal::INT, Signal::QUIT, Signal::TERM].contains(&signal)
    }

    /// Polls for the next signal.
    pub fn poll(&mut self, context: &mut Context<'_>) -> Poll<Signal> {
        if self.0.poll_recv(context).is_ready() {
            Poll::Ready(Signal::INT)
        } else if self.1.poll_recv(context).is_ready() {
            Poll::Ready(Signal::QUIT)
        } else if self.2.poll_recv(context).is_ready() || self.3.poll_recv(context).is_ready() {
            Poll::Ready(Signal::TERM)
        } else {
            Poll::Pending
        }
    }
}

/// A no-op, because Windows has no SIGCHLD and children need no reaping.
#[derive(Debug)]
pub struct ChildListener(());

impl ChildListener {
    /// Creates the listener. This never fails.
    pub fn new() -> io::Result<Self> {
        Ok(Self(()))
    }

    /// Never resolves.
    pub fn poll(&mut self, _: &mut Context<'_>) -> Poll<()> {
        Poll::Pending
    }
}

/// Does nothing, because no handlers are needed at startup.
pub fn prepare() -> io::Result<()> {
    Ok(())
}

/// Lets signals terminate this process again after [`Listener::new`]. This works because the newest
/// handler runs first.
pub fn end_at_once() {
    extern "system" fn exit(event: u32) -> BOOL {
        let signal = match event {
            CTRL_C_EVENT => Signal::INT,
            CTRL_BREAK_EVENT => Signal::QUIT,
            CTRL_LOGOFF_EVENT => return FALSE,
            _ => Signal::TERM,
        };
        std::process::exit(signal.exit_code())
    }
    let _ = console::handle_events(exit);
}

/// Does nothing, because only an exit code can show why a Windows process terminated.
pub fn raise(_: Signal) {}

/// Does nothing, because the console already sends each key to all its processes.
pub fn send_to_own_group(_: Signal) {}
