//! Detects an unresponsive server.
//!
//! A connection can fail silently, for example if a firewall drops it or the server loses power.
//! Most callers give up too early to detect this, so each connection has a task that monitors its
//! traffic.

use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::mpsc::Sender;
use std::task::{Context, Poll};
use std::time::Duration;

use leasehold_core::Moment;
use leasehold_store::clock;
use leasehold_store::dial::Stream;
use parking_lot::Mutex;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::sync::Notify;

const ANSWER: u32 = 6;
/// The idle time before a probe and the wait for its response add up to less than a third of the
/// TTL.
const SILENCE: u32 = 8;
/// Shorter silences are ignored, because a busy machine can cause them.
pub(in super::super) const LEAST: Duration = Duration::from_millis(200);
/// Time to read any bytes that arrived while this process was paused.
const SECOND_LOOK: Duration = Duration::from_millis(10);

/// What depends on a connection, which determines how closely it is monitored.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Stake {
    /// The shortest TTL among the sessions.
    pub ttl: Option<Duration>,
    /// Whether any claim is held or waiting, and therefore needs notifications.
    pub listens: bool,
}

impl Stake {
    /// How long a response may take before the connection is considered dead.
    pub(in super::super) fn patience(&self, timeout: Duration) -> Duration {
        self.ttl.map_or(timeout, |ttl| (ttl / ANSWER).max(LEAST).min(timeout))
    }

    /// The sentinels are polled even if they announce nothing.
    pub(super) fn look_again(&self) -> Duration {
        const MOST: Duration = Duration::from_secs(5);
        self.ttl.map_or(MOST, |ttl| MOST.min(ttl / 3))
    }

    /// How long the connection may be idle before it is probed.
    fn silence(&self) -> Option<Duration> {
        self.ttl.filter(|_| self.listens).map(|ttl| (ttl / SILENCE).max(LEAST))
    }
}

#[derive(Debug)]
pub(super) struct Pulse {
    last: Mutex<LastActivity>,
    asked: Notify,
}

#[derive(Debug, Clone, Copy)]
struct LastActivity {
    heard: Moment,
    /// When the first bytes after `heard` were sent.
    asked: Option<Moment>,
}

impl Pulse {
    fn new() -> Arc<Self> {
        let last = LastActivity { heard: clock::now(), asked: None };
        Arc::new(Self { last: Mutex::new(last), asked: Notify::new() })
    }

    /// Zero if no request is pending.
    pub(super) fn unanswered(&self) -> Duration {
        let asked = self.last.lock().asked;
        asked.map_or(Duration::ZERO, |asked| clock::now().since(asked))
    }

    /// `knock` returns whether the connection is still open.
    pub(super) async fn stops<F: Future<Output = bool>>(
        &self,
        timeout: Duration,
        stake: impl Fn() -> Stake,
        knock: impl Fn() -> F,
    ) {
        loop {
            let stake = stake();
            let patience = stake.patience(timeout);
            let last = *self.last.lock();
            let now = clock::now();
            if let Some(asked) = last.asked {
                let left = patience.saturating_sub(now.since(asked));
                tokio::time::sleep(left.max(SECOND_LOOK)).await;
                if left.is_zero() && self.last.lock().asked == Some(asked) {
                    return;
                }
                continue;
            }
            let quiet = now.since(last.heard);
            match stake.silence().map(|silence| silence.saturating_sub(quiet)) {
                // The next iteration handles a slow response. On a closed connection, every probe
                // fails immediately, so return instead of looping without ever yielding.
                Some(Duration::ZERO) => {
                    if tokio::time::timeout(patience, knock()).await == Ok(false) {
                        return;
                    }
                }
                left => {
                    let look = left.unwrap_or(timeout);
                    let _ = tokio::time::timeout(look, self.asked.notified()).await;
                }
            }
        }
    }

    fn sent(&self) {
        let mut last = self.last.lock();
        if last.asked.is_none() {
            last.asked = Some(clock::now());
            drop(last);
            self.asked.notify_one();
        }
    }

    fn heard(&self) {
        *self.last.lock() = LastActivity { heard: clock::now(), asked: None };
    }
}

/// Records when bytes are sent and received.
pub(super) struct Felt {
    stream: Box<dyn Stream>,
    pulse: Arc<Pulse>,
    /// Gets a copy of all received bytes, until the receiver is dropped.
    copies: Option<Sender<Vec<u8>>>,
}

impl Felt {
    pub(super) fn new(stream: Box<dyn Stream>, copies: Sender<Vec<u8>>) -> (Self, Arc<Pulse>) {
        let pulse = Pulse::new();
        (Self { stream, pulse: Arc::clone(&pulse), copies: Some(copies) }, pulse)
    }
}

impl AsyncRead for Felt {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let before = buffer.filled().len();
        let read = Pin::new(&mut self.stream).poll_read(context, buffer);
        if buffer.filled().len() > before {
            self.pulse.heard();
            self.copies.take_if(|copies| copies.send(buffer.filled()[before..].to_vec()).is_err());
        }
        read
    }
}

impl AsyncWrite for Felt {
    fn poll_write(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        let written = Pin::new(&mut self.stream).poll_write(context, bytes);
        if written.is_ready() {
            self.pulse.sent();
        }
        written
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(context)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(context)
    }
}

#[cfg(test)]
mod tests {
    use std::sync::mpsc;
    use std::thread;

    use super::*;

    /// Such probes never yield, so looping on them would block the thread forever.
    #[test]
    fn a_question_that_fails_at_once_ends_the_watch() {
        let (done, ended) = mpsc::channel();
        // Use a separate thread, which hangs if the test fails.
        thread::spawn(move || {
            let runtime = tokio::runtime::Builder::new_current_thread().enable_time().build();
            runtime.unwrap().block_on(async {
                let pulse = Pulse::new();
                pulse.last.lock().heard = Moment::ORIGIN;
                let stake = || Stake { ttl: Some(Duration::from_secs(1)), listens: true };
                pulse.stops(Duration::from_secs(1), stake, async || false).await;
            });
            done.send(()).unwrap();
        });
        ended.recv_timeout(Duration::from_secs(30)).expect("the watch ends");
    }
}
