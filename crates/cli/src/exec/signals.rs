//! The signals that `leasehold` passes on to the command, or that end its wait.

use std::future::poll_fn;
use std::io;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, LazyLock};
use std::task::{Context, Poll, ready};
use std::time::Duration;

use futures::FutureExt as _;
use leasehold::{Moment, clock};
use rustix::process::Signal;
use signal_hook::flag::{register, register_conditional_default, register_conditional_shutdown};
use tokio::signal::unix::{Signal as Stream, SignalKind, signal};

use crate::exec::tree;
use crate::exit;

/// The signals that ask a process to end.
pub(crate) const ENDING: [Signal; 4] = [Signal::TERM, Signal::INT, Signal::HUP, Signal::QUIT];

/// The signals that are passed on to the command's group. Signals such as ALRM and PIPE concern one
/// process only.
const FORWARDED: [Signal; 9] = [
    Signal::TERM,
    Signal::INT,
    Signal::HUP,
    Signal::QUIT,
    Signal::USR1,
    Signal::USR2,
    Signal::WINCH,
    Signal::CONT,
    Signal::TSTP,
];

/// The last requests to the store may take this long, even after a signal. The signal that ended
/// the command often arrives here a little later.
const PROMPT: Duration = Duration::from_millis(500);

/// Two TERMs within this time count as one. `timeout` signals its child and then its group, and a
/// second signal means "abort" here and to many commands.
const ECHO: Duration = Duration::from_millis(50);

/// Whether nobody listens to signals. A signal then ends this process at once.
static UNHEARD: LazyLock<Arc<AtomicBool>> = LazyLock::new(|| Arc::new(AtomicBool::new(true)));

/// Lets signals end the first process of a container, until [`Signals::listen`] is called. The
/// kernel does not deliver a signal to the first process if it has no handler for the signal.
pub(crate) fn end_the_first_process_too() -> io::Result<()> {
    if rustix::process::getpid().as_raw_pid() == 1 {
        for signal in heeded(ENDING) {
            let (number, code) = (signal.as_raw(), exit::of_signal(signal.as_raw()));
            register_conditional_shutdown(number, code.into(), Arc::clone(&UNHEARD))?;
        }
    }
    Ok(())
}

/// Makes a write fail that is beyond the greatest size of a file (`ulimit -f`). By default, a
/// signal ends the process without a word, even if it holds a lock. The signal gets a handler and
/// is not ignored, because the commands that this process starts would then ignore it, too.
pub(crate) fn outlive_full_files() -> io::Result<()> {
    for signal in heeded([Signal::XFSZ]) {
        register(signal.as_raw(), Arc::new(AtomicBool::new(false)))?;
    }
    Ok(())
}

/// Lets signals end this process again, after [`Signals::listen`].
pub(crate) fn end_at_once() {
    UNHEARD.store(true, Ordering::SeqCst);
    for signal in heeded(ENDING) {
        // The system refuses a handler only for other signals.
        let _ = register_conditional_default(signal.as_raw(), Arc::clone(&UNHEARD));
    }
}

/// Returns the next signal that asks this process to end, for a verb that waits for its own
/// children: [`Signals`] would reap them. The signals are handled from now on, and not only while
/// somebody waits for them.
pub(crate) fn end_beside_children() -> io::Result<impl Future<Output = Signal>> {
    let mut streams = streams_of(ENDING)?;
    Ok(poll_fn(move |context| poll_any(&mut streams, context)))
}

/// Handles these signals from now on, unless this process ignores them.
fn streams_of<const N: usize>(signals: [Signal; N]) -> io::Result<Vec<(Signal, Stream)>> {
    let streams = heeded(signals)
        .map(|of| Ok((of, signal(SignalKind::from_raw(of.as_raw()))?)))
        .collect::<io::Result<_>>()?;
    UNHEARD.store(false, Ordering::SeqCst);
    Ok(streams)
}

fn poll_any(streams: &mut [(Signal, Stream)], context: &mut Context<'_>) -> Poll<Signal> {
    for (of, stream) in streams {
        if stream.poll_recv(context).is_ready() {
            return Poll::Ready(*of);
        }
    }
    Poll::Pending
}

/// The signals that arrive after [`Signals::listen`].
#[derive(Debug)]
pub(crate) struct Signals {
    streams: Vec<(Signal, Stream)>,
    children: Stream,
    /// A signal has ended the last requests to the store.
    hurry: bool,
    /// The last signal that has asked this process to end, and when it came.
    ending: Option<(Signal, Moment)>,
}

impl Signals {
    /// Handles the signals from now on. The parent of this process may have wanted some signals
    /// ignored (`nohup`, a shell's background job). They stay ignored, for the command as well.
    pub(crate) fn listen() -> io::Result<Self> {
        let streams = streams_of(FORWARDED)?;
        Ok(Self { streams, children: signal(SignalKind::child())?, hurry: false, ending: None })
    }

    /// Whether the signal arrives here. Otherwise it is ignored.
    pub(crate) fn handle(&self, signal: Signal) -> bool {
        self.streams.iter().any(|(of, _)| *of == signal)
    }

    /// The last signal that has asked this process to end, also while it did something else.
    pub(crate) fn asked_to_end(&mut self) -> Option<Signal> {
        while self.next().now_or_never().is_some() {}
        self.ending.map(|(signal, _)| signal)
    }

    /// Returns the next event. Cancel safe: no event is lost.
    pub(crate) async fn next(&mut self) -> Event {
        poll_fn(|context| {
            if self.children.poll_recv(context).is_ready() {
                tree::reap();
                return Poll::Ready(Event::Child);
            }
            loop {
                let received = ready!(poll_any(&mut self.streams, context));
                if ENDING.contains(&received) {
                    let now = clock::now();
                    let is_echo =
                        |(last, at): (Signal, Moment)| last == Signal::TERM && now < at + ECHO;
                    if received == Signal::TERM && self.ending.is_some_and(is_echo) {
                        continue;
                    }
                    self.ending = Some((received, now));
                }
                return Poll::Ready(Event::Signal(received));
            }
        })
        .await
    }

    /// Returns the next signal that asks this process to end: INT, TERM, HUP or QUIT. Cancel safe.
    pub(crate) async fn end(&mut self) -> Signal {
        loop {
            match self.next().await {
                Event::Signal(signal) if ENDING.contains(&signal) => return signal,
                // There is no command yet, so the stop is for this process.
                Event::Signal(Signal::TSTP) => stop(),
                Event::Signal(_) | Event::Child => {}
            }
        }
    }

    /// Does the last requests to the store. Returns `None` if a signal ended them. The store may be
    /// away, so after that signal no other request is made.
    pub(crate) async fn last<T>(&mut self, requests: impl Future<Output = T>) -> Option<T> {
        if self.hurry {
            return None;
        }
        let enough = async { tokio::join!(self.end(), tokio::time::sleep(PROMPT)) };
        let done = tokio::select! {
            done = requests => Some(done),
            _ = enough => None,
        };
        self.hurry = done.is_none();
        done
    }
}

/// Stops this process, as the terminal's stop key does by default.
fn stop() {
    if crate::exec::terminal::can_be_resumed() {
        let _ = rustix::process::kill_process(rustix::process::getpid(), Signal::STOP);
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Event {
    /// A child was stopped, or it ended and was reaped.
    Child,
    /// A signal that is passed on.
    Signal(Signal),
}

/// Leaves out the signals that this process ignores.
fn heeded<const N: usize>(signals: [Signal; N]) -> impl Iterator<Item = Signal> {
    let ignored = parse_ignored(&std::fs::read_to_string("/proc/self/status").unwrap_or_default());
    signals.into_iter().filter(move |signal| ignored & (1 << (signal.as_raw() - 1)) == 0)
}

/// Returns the ignored signals as a mask. Its lowest bit is signal 1.
fn parse_ignored(status: &str) -> u64 {
    status
        .lines()
        .find_map(|line| line.strip_prefix("SigIgn:"))
        .and_then(|mask| u64::from_str_radix(mask.trim(), 16).ok())
        .unwrap_or(0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_mask_is_read() {
        let status = "Name:\tx\nSigBlk:\tffff\nSigIgn:\t0000000000001001\nSigCgt:\t0\n";
        assert_eq!(parse_ignored(status), 0x1001);
        assert_eq!(parse_ignored("nothing"), 0);
    }
}
