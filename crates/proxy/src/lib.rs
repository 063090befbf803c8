//! A TCP proxy that simulates network faults.
//!
//! ```no_run
//! use leasehold_proxy::{Mode, Proxy};
//!
//! let proxy = Proxy::to("127.0.0.1:6379")?;
//! let url = format!("redis://127.0.0.1:{}", proxy.port());
//! // … connect to `url`, and then:
//! proxy.set(Mode::BlackHole);
//! proxy.cut();
//! # Ok::<(), std::io::Error>(())
//! ```

mod connection;

use std::io;
use std::net::{Ipv4Addr, TcpListener as StdListener};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::SeqCst};
use std::time::Duration;

use tokio::net::TcpListener;
use tokio::runtime::{Builder, Runtime};
use tokio::sync::watch;

/// How the proxy treats traffic.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Mode {
    /// Forwards everything.
    Forward,
    /// Buffers everything until the mode changes to [`Mode::Forward`], like a temporary network
    /// outage.
    Hold,
    /// Accepts connections, but discards all bytes. When the mode changes, connections that lost
    /// bytes are reset, because the rest of their stream would be corrupt.
    BlackHole,
    /// Resets new connections immediately. Use [`Proxy::cut`] to also reset existing ones.
    Refuse,
    /// Forwards requests, but closes a connection instead of forwarding its first reply. The server
    /// has then executed the request.
    DropReplies,
}

/// The direction of a message.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Direction {
    /// From the client to the server.
    Requests,
    /// From the server to the client.
    Replies,
}

/// Traffic counters since the proxy started.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Counts {
    /// Connections accepted from clients.
    pub connections: u64,
    /// Connections that are still open.
    pub open: u64,
    /// Bytes that reached the server.
    pub request_bytes: u64,
    /// Bytes that reached clients.
    pub reply_bytes: u64,
    /// Connections closed to drop a reply.
    pub dropped_replies: u64,
}

#[derive(Debug, Clone, Copy)]
struct FaultSettings {
    mode: Mode,
    delay: [Duration; 2],
    /// A counter ensures that no connection misses a cut.
    cuts: u64,
    forgets: u64,
}

/// The state of [`Proxy::stall_after`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Stall {
    None,
    /// The number of requests that may still pass.
    After(u64),
    Stalled,
}

#[derive(Debug)]
struct Shared {
    server: watch::Sender<String>,
    stall: watch::Sender<Stall>,
    faults: watch::Sender<FaultSettings>,
    /// The request whose reply will be dropped.
    drop_pattern: std::sync::Mutex<Option<Vec<u8>>>,
    connections: AtomicU64,
    open: AtomicU64,
    bytes: [AtomicU64; 2],
    round_trips: AtomicU64,
    dropped_replies: watch::Sender<u64>,
}

/// A running proxy.
///
/// It has its own thread, so it works in tests with or without a runtime. Dropping it resets its
/// connections.
#[derive(Debug)]
pub struct Proxy {
    port: u16,
    shared: Arc<Shared>,
    runtime: Option<Runtime>,
}

impl Proxy {
    /// Starts a proxy in front of the server on `server_port` of 127.0.0.1.
    ///
    /// # Panics
    ///
    /// Panics if no port or thread is available.
    #[must_use]
    pub fn before(server_port: u16) -> Self {
        Self::to(format!("127.0.0.1:{server_port}")).expect("a proxy can be started")
    }

    /// Starts a proxy on a free port of 127.0.0.1, in front of the server at `HOST:PORT`.
    ///
    /// # Errors
    ///
    /// Fails if no port or thread is available.
    pub fn to(server: impl Into<String>) -> io::Result<Self> {
        let listener = StdListener::bind((Ipv4Addr::LOCALHOST, 0))?;
        listener.set_nonblocking(true)?;
        let port = listener.local_addr()?.port();
        let shared = Arc::new(Shared {
            server: watch::Sender::new(server.into()),
            stall: watch::Sender::new(Stall::None),
            faults: watch::Sender::new(FaultSettings {
                mode: Mode::Forward,
                delay: [Duration::ZERO; 2],
                cuts: 0,
                forgets: 0,
            }),
            drop_pattern: std::sync::Mutex::new(None),
            connections: AtomicU64::new(0),
            open: AtomicU64::new(0),
            bytes: [AtomicU64::new(0), AtomicU64::new(0)],
            round_trips: AtomicU64::new(0),
            dropped_replies: watch::Sender::new(0),
        });
        let runtime = Builder::new_multi_thread()
            .worker_threads(1)
            .thread_name("proxy")
            .enable_all()
            .build()?;
        let accepting = accept(listener, shared.clone());
        runtime.spawn(accepting);
        Ok(Self { port, shared, runtime: Some(runtime) })
    }

    /// Returns the proxy's port on 127.0.0.1.
    #[must_use]
    pub fn port(&self) -> u16 {
        self.port
    }

    /// Sets the mode for both existing and new connections.
    pub fn set(&self, mode: Mode) {
        self.shared.faults.send_modify(|faults| faults.mode = mode);
    }

    /// Adds latency in one direction. The delays of successive chunks overlap, as on a real
    /// network.
    pub fn delay(&self, direction: Direction, by: Duration) {
        self.shared.faults.send_modify(|faults| faults.delay[direction as usize] = by);
    }

    /// Resets all open connections.
    pub fn cut(&self) {
        self.shared.faults.send_modify(|faults| faults.cuts += 1);
    }

    /// Silently discards all further traffic on the open connections, including their closing, like
    /// a firewall that has lost its state. New connections are forwarded.
    pub fn forget(&self) {
        self.shared.faults.send_modify(|faults| faults.forgets += 1);
    }

    /// Sends new connections to the server at `HOST:PORT`, as if its address had moved. Open
    /// connections are unaffected.
    pub fn redirect(&self, server: impl Into<String>) {
        self.shared.server.send_replace(server.into());
    }

    /// Lets `requests` requests pass, then stalls the next request's connection until
    /// [`Proxy::resume`].
    ///
    /// Other connections keep working. The server still receives the stalled request if the client
    /// has disconnected by then. Bytes that a client sends together are treated as one request.
    pub fn stall_after(&self, requests: u64) {
        self.shared.stall.send_replace(Stall::After(requests));
    }

    /// Waits until a connection is [stalled](Proxy::stall_after).
    pub async fn stalled(&self) {
        // The sender lives as long as `self`.
        let _ = self.shared.stall.subscribe().wait_for(|stall| *stall == Stall::Stalled).await;
    }

    /// Cancels [`Proxy::stall_after`]. Returns whether a connection was stalled.
    pub fn resume(&self) -> bool {
        self.shared.stall.send_replace(Stall::None) == Stall::Stalled
    }

    /// Drops the reply to the next request that contains `request`, on any connection.
    ///
    /// The server executes the request, and the proxy closes the connection instead of replying.
    /// This happens once, and other connections are unaffected. The request must arrive in one
    /// chunk, as requests of a few hundred bytes do.
    ///
    /// # Panics
    ///
    /// Panics if an earlier call has not matched a request yet.
    pub fn drop_reply_to(&self, request: &[u8]) {
        let before = self.shared.drop_pattern().replace(request.to_owned());
        assert!(before.is_none(), "an earlier drop_reply_to still waits for its request");
    }

    /// Waits until a total of `replies` replies have been dropped.
    ///
    /// # Panics
    ///
    /// Panics if that takes more than a minute.
    pub async fn dropped(&self, replies: u64) {
        let mut dropped = self.shared.dropped_replies.subscribe();
        let wait = dropped.wait_for(|count| *count >= replies);
        let waited = tokio::time::timeout(Duration::from_mins(1), wait).await;
        waited.expect("no reply was dropped for a minute").expect("the proxy runs");
    }

    /// Returns the number of sequential round trips so far, across all connections. Concurrent
    /// requests count once.
    ///
    /// The proxy cannot tell whether a request depended on an earlier reply, so the result may be
    /// too high, but never too low. [Delay](Proxy::delay) the replies to let a client send all its
    /// independent requests first.
    #[must_use]
    pub fn round_trips(&self) -> u64 {
        self.shared.round_trips.load(SeqCst)
    }

    /// Returns the traffic counters.
    #[must_use]
    pub fn counts(&self) -> Counts {
        let Shared { connections, open, bytes, dropped_replies, .. } = &*self.shared;
        Counts {
            connections: connections.load(SeqCst),
            open: open.load(SeqCst),
            request_bytes: bytes[Direction::Requests as usize].load(SeqCst),
            reply_bytes: bytes[Direction::Replies as usize].load(SeqCst),
            dropped_replies: *dropped_replies.borrow(),
        }
    }
}

impl Drop for Proxy {
    fn drop(&mut self) {
        if let Some(runtime) = self.runtime.take() {
            // An async test must not block on the thread.
            runtime.shutdown_background();
        }
    }
}

impl Shared {
    fn drop_pattern(&self) -> std::sync::MutexGuard<'_, Option<Vec<u8>>> {
        self.drop_pattern.lock().unwrap_or_else(std::sync::PoisonError::into_inner)
    }

    /// Counts a request, and returns whether its connection must stall.
    fn should_stall(&self) -> bool {
        self.stall.send_if_modified(|stall| match stall {
            Stall::After(0) => {
                *stall = Stall::Stalled;
                true
            }
            Stall::After(requests) => {
                *requests -= 1;
                false
            }
            Stall::None | Stall::Stalled => false,
        })
    }

    fn should_drop_reply(&self, request: &[u8]) -> bool {
        let mut drop_pattern = self.drop_pattern();
        let found = drop_pattern.as_ref().is_some_and(|part| {
            part.is_empty() || request.windows(part.len()).any(|window| window == part)
        });
        if found {
            *drop_pattern = None;
        }
        found
    }
}

async fn accept(listener: StdListener, shared: Arc<Shared>) {
    let listener = TcpListener::from_std(listener).expect("the listener is non-blocking");
    loop {
        // This fails if the client has already disconnected, or if file descriptors ran out.
        let Ok((client, _)) = listener.accept().await else { continue };
        shared.connections.fetch_add(1, SeqCst);
        tokio::spawn(connection::serve(client, shared.clone()));
    }
}
