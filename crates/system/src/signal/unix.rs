//! Signal handlers on Unix.

use std::io;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, LazyLock};
use std::task::{Context, Poll};

use signal_hook::flag::{register, register_conditional_default, register_conditional_shutdown};
use tokio::signal::unix::{Signal as Stream, SignalKind, signal};

use super::number::{ENDING, Signal};
use crate::children;

/// While this is set, the handlers from `prepare` and `end_at_once` terminate the process.
static HAS_NO_LISTENER: LazyLock<Arc<AtomicBool>> =
    LazyLock::new(|| Arc::new(AtomicBool::new(true)));

/// Receives the signals that arrive after [`Listener::new`].
#[derive(Debug)]
pub struct Listener(Vec<(Signal, Stream)>);

impl Listener {
    /// Starts handling these signals. Those that the parent set to be ignored, as `nohup` or a
    /// shell's background job does, stay ignored here and in children.
    pub fn new(signals: &[Signal]) -> io::Result<Self> {
        let streams = not_ignored(signals)
            .map(|of| Ok((of, signal(SignalKind::from_raw(of.number()))?)))
            .collect::<io::Result<_>>()?;
        HAS_NO_LISTENER.store(false, Ordering::SeqCst);
        Ok(Self(streams))
    }

    /// Returns whether this listener receives the signal. If not, the signal is ignored.
    #[must_use]
    pub fn handles(&self, signal: Signal) -> bool {
        self.0.iter().any(|(of, _)| *of == signal)
    }

    /// Polls for the next signal.
    pub fn poll(&mut self, context: &mut Context<'_>) -> Poll<Signal> {
        for (of, stream) in &mut self.0 {
            if stream.poll_recv(context).is_ready() {
                return Poll::Ready(*of);
            }
        }
        Poll::Pending
    }
}

/// Reports when a child stops or exits, and reaps exited children.
#[derive(Debug)]
pub struct ChildListener(Stream);

impl ChildListener {
    /// Starts handling SIGCHLD.
    pub fn new() -> io::Result<Self> {
        signal(SignalKind::child()).map(Self)
    }

    /// Resolves if a child has changed state since the last call.
    pub fn poll(&mut self, context: &mut Context<'_>) -> Poll<()> {
        self.0.poll_recv(context).map(|_| children::reap())
    }
}

/// Installs the handlers that a process needs from startup.
pub fn prepare() -> io::Result<()> {
    // PID 1 in a container receives only the signals that it has a handler for.
    if is_pid_1() {
        for signal in not_ignored(&ENDING) {
            register_conditional_shutdown(
                signal.number(),
                signal.exit_code(),
                HAS_NO_LISTENER.clone(),
            )?;
        }
    }
    // A write beyond the file size limit (`ulimit -f`) should fail, but by default XFSZ silently
    // kills the process even if it holds a lock. Use a handler rather than ignoring the signal,
    // which child commands would inherit.
    for signal in not_ignored(&[Signal::XFSZ]) {
        register(signal.number(), Arc::new(AtomicBool::new(false)))?;
    }
    Ok(())
}

/// Lets signals terminate this process again after [`Listener::new`].
pub fn end_at_once() {
    HAS_NO_LISTENER.store(true, Ordering::SeqCst);
    for signal in not_ignored(&ENDING) {
        // Registration cannot fail for these signals.
        let _ = register_conditional_default(signal.number(), Arc::clone(&HAS_NO_LISTENER));
    }
}

/// Terminates or stops this process with a signal's default action. Returns if the system cannot do
/// this.
pub fn raise(signal: Signal) {
    if signal == Signal::STOP {
        let _ = rustix::process::kill_process(rustix::process::getpid(), signal.raw());
    } else if !is_pid_1() {
        // PID 1 in a container is not killed by a signal that it sends to itself.
        let _ = signal_hook::low_level::emulate_default_handler(signal.number());
    }
}

/// Sends a signal to this process's group, as a terminal key would.
pub fn send_to_own_group(signal: Signal) {
    let _ = rustix::process::kill_current_process_group(signal.raw());
}

fn is_pid_1() -> bool {
    std::process::id() == 1
}

#[expect(unsafe_code, reason = "no safe function reads the action of a signal")]
pub(crate) fn not_ignored(signals: &[Signal]) -> impl Iterator<Item = Signal> {
    signals.iter().copied().filter(|signal| {
        // SAFETY: All zeros is a valid `sigaction`. Without a new action, the call only reads.
        unsafe {
            let mut action: libc::sigaction = std::mem::zeroed();
            libc::sigaction(signal.number(), std::ptr::null(), &raw mut action) != 0
                || action.sa_sigaction != libc::SIG_IGN
        }
    })
}
