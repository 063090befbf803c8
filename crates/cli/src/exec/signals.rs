//! Handles the signals that `leasehold` forwards to the command, or that cancel a wait.

use std::future::poll_fn;
use std::io;
use std::pin::Pin;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use futures::FutureExt as _;
use leasehold::{Moment, clock};
pub(crate) use leasehold_system::signal::end_at_once;
use leasehold_system::signal::{self, ChildListener, ENDING, Listener, Signal};
use leasehold_system::terminal::can_be_resumed;
use tokio_util::sync::{CancellationToken, WaitForCancellationFutureOwned};

/// The signals forwarded to the command's process group. Others, such as ALRM and PIPE, only
/// concern the process that receives them.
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

/// The final store requests, such as the release, get this long before a signal can cancel them.
/// The signal that stopped the command often reaches this process slightly later.
const MIN_CLEANUP_TIME: Duration = Duration::from_millis(500);

/// Two TERMs within this window count as one. `timeout` signals its child and then its group, but
/// leasehold and many commands treat a second signal as "abort".
const DUPLICATE_TERM_WINDOW: Duration = Duration::from_millis(50);

/// Waits for a termination signal. Unlike [`Signals`], this does not reap child processes, so it
/// suits subcommands that wait for their own. The handlers are installed immediately, not on the
/// first poll.
pub(crate) fn terminated_without_reaping() -> io::Result<impl Future<Output = Signal>> {
    let mut listener = Listener::new(&ENDING)?;
    Ok(poll_fn(move |context| listener.poll(context)))
}

/// A stream of the signals received since [`Signals::listen`].
#[derive(Debug)]
pub(crate) struct Signals {
    listener: Listener,
    children: ChildListener,
    cleanup_cancelled: bool,
    last_termination: Option<(Signal, Moment)>,
    /// A cancellation that is reported as TERM.
    term: Option<Pin<Box<WaitForCancellationFutureOwned>>>,
}

impl Signals {
    /// Installs handlers for the forwarded signals, except those that this process ignores.
    pub(crate) fn listen() -> io::Result<Self> {
        let (listener, children) = (Listener::new(&FORWARDED)?, ChildListener::new()?);
        Ok(Self {
            listener,
            children,
            cleanup_cancelled: false,
            last_termination: None,
            term: None,
        })
    }

    /// Reports a TERM when `token` is cancelled, unless a termination signal came first.
    pub(crate) fn with_term_at(self, token: CancellationToken) -> Self {
        Self { term: Some(Box::pin(token.cancelled_owned())), ..self }
    }

    fn poll_received(&mut self, context: &mut Context<'_>) -> Poll<Signal> {
        let received = self.listener.poll(context);
        if received.is_pending()
            && self.last_termination.is_none()
            && self.term.take_if(|term| term.as_mut().poll(context).is_ready()).is_some()
        {
            return Poll::Ready(Signal::TERM);
        }
        received
    }

    pub(crate) fn handles(&self, signal: Signal) -> bool {
        self.listener.handles(signal)
    }

    /// Returns the latest termination signal, including one that was still pending.
    pub(crate) fn termination_signal(&mut self) -> Option<Signal> {
        while self.next().now_or_never().is_some() {}
        self.last_termination.map(|(signal, _)| signal)
    }

    /// Waits for the next event. Cancel safe.
    pub(crate) async fn next(&mut self) -> Event {
        poll_fn(|context| {
            if self.children.poll(context).is_ready() {
                return Poll::Ready(Event::Child);
            }
            loop {
                let received = ready!(self.poll_received(context));
                if ENDING.contains(&received) {
                    let now = clock::now();
                    let is_duplicate = |(last, at): (Signal, Moment)| {
                        last == Signal::TERM && now < at + DUPLICATE_TERM_WINDOW
                    };
                    if received == Signal::TERM && self.last_termination.is_some_and(is_duplicate) {
                        continue;
                    }
                    self.last_termination = Some((received, now));
                }
                return Poll::Ready(Event::Signal(received));
            }
        })
        .await
    }

    /// Waits for a termination signal: INT, TERM, HUP or QUIT. Cancel safe.
    pub(crate) async fn terminated(&mut self) -> Signal {
        loop {
            match self.next().await {
                Event::Signal(signal) if ENDING.contains(&signal) => return signal,
                // No command is running, so suspend this process instead.
                Event::Signal(Signal::TSTP) if can_be_resumed() => signal::raise(Signal::STOP),
                Event::Signal(_) | Event::Child => {}
            }
        }
    }

    /// Runs the final store requests, and returns `None` if a signal cancels them. Later calls then
    /// return `None` immediately, because the store may be unreachable.
    pub(crate) async fn run_cleanup<T>(&mut self, requests: impl Future<Output = T>) -> Option<T> {
        if self.cleanup_cancelled {
            return None;
        }
        let cancelled =
            async { tokio::join!(self.terminated(), tokio::time::sleep(MIN_CLEANUP_TIME)) };
        let done = tokio::select! {
            done = requests => Some(done),
            _ = cancelled => None,
        };
        self.cleanup_cancelled = done.is_none();
        done
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Event {
    /// A child was stopped, or exited and was reaped.
    Child,
    Signal(Signal),
}
