//! Follows a lock or an election through a gateway's server-sent events, with failover.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use hyper::body::Incoming;
use leasehold::{ErrorKind, Key, Moment, Result, clock};
use leasehold_core::backoff::Backoff;
use leasehold_store::clock::sleep_until;
use leasehold_store::failure::Failure;
use leasehold_store::random;
use serde_json::Value;
use tokio::time::timeout_at;

use crate::call::Call;
use crate::client::Remote;
use crate::connection::{Connection, MAX_RESPONSE_BYTES};
use crate::lease::Shared;

/// A healthy gateway sends a comment every 15 seconds.
const SILENCE_TIMEOUT: Duration = Duration::from_secs(30);
const RECONNECT_BACKOFF: (Duration, Duration) = (Duration::from_millis(50), Duration::from_secs(2));

/// An endless stream of events in the gateway's format.
#[derive(Debug)]
pub struct RemoteEvents {
    shared: Arc<Shared>,
    call: Call,
    stream: Option<EventStream>,
    /// The last event. A new stream starts with the current state, which often repeats it.
    last: Option<Value>,
    backoff: Backoff,
    next_connection: Moment,
}

#[derive(Debug)]
struct EventStream {
    connection: Connection,
    body: Incoming,
    unread: VecDeque<u8>,
    silent_at: tokio::time::Instant,
    is_new: bool,
}

impl Remote {
    /// Streams a key's current holders and waiters, followed by each change.
    #[must_use]
    pub fn events(&self, key: &Key) -> RemoteEvents {
        self.follow(Call::for_key("watch", "locks/KEY/events", key))
    }

    /// Streams an election's current leader, followed by each change.
    #[must_use]
    pub fn observe(&self, key: &Key) -> RemoteEvents {
        self.follow(Call::for_key("observe", "elections/KEY/events", key))
    }

    fn follow(&self, call: Call) -> RemoteEvents {
        let (shared, backoff) = (Arc::clone(&self.shared), random::backoff(RECONNECT_BACKOFF));
        let next_connection = Moment::ORIGIN;
        RemoteEvents { shared, call, stream: None, last: None, backoff, next_connection }
    }
}

impl RemoteEvents {
    /// Waits for the next event. Cancel safe.
    ///
    /// Fails if no gateway accepts the request. The next call tries again, and starts with the
    /// current state.
    pub async fn next(&mut self) -> Result<Value> {
        loop {
            let Some(stream) = &mut self.stream else {
                sleep_until(self.next_connection).await;
                let connected = self.shared.gateways.stream(&self.call).await;
                self.next_connection = clock::now() + self.backoff.next_wait();
                let (connection, body) = connected.inspect_err(|_| self.last = None)?;
                let silent_at = tokio::time::Instant::now() + SILENCE_TIMEOUT;
                let unread = VecDeque::new();
                self.stream =
                    Some(EventStream { connection, body, unread, silent_at, is_new: true });
                continue;
            };
            let (event, is_first) = (stream.next().await, std::mem::take(&mut stream.is_new));
            match event {
                Some(event) if is_first && self.last.as_ref() == Some(&event) => {}
                Some(event) => {
                    self.backoff.reset();
                    return Ok(self.last.insert(event).clone());
                }
                None if is_first => {
                    (self.stream, self.last) = (None, None);
                    let detail = "the event stream ended before its first event. Check that no \
                                  proxy buffers it";
                    let failure = Failure::<()>::new(ErrorKind::Unavailable, detail);
                    return Err(self.call.error(failure, &self.shared.gateways.name));
                }
                None => self.stream = None,
            }
        }
    }
}

impl EventStream {
    /// Returns `None` once the stream has ended or is silent.
    async fn next(&mut self) -> Option<Value> {
        while self.unread.len() <= MAX_RESPONSE_BYTES {
            while let Some(end) = self.unread.iter().position(|byte| *byte == b'\n') {
                let line: Vec<u8> = self.unread.drain(..=end).collect();
                let event = line.strip_prefix(b"data:").map(serde_json::from_slice::<Value>);
                if let Some(event) = event.and_then(Result::ok).filter(|it| it["event"].is_string())
                {
                    return Some(event);
                }
            }
            let chunk = timeout_at(self.silent_at, self.connection.read_chunk(&mut self.body));
            self.unread.extend(chunk.await.ok()??);
            self.silent_at = tokio::time::Instant::now() + SILENCE_TIMEOUT;
        }
        None
    }
}
