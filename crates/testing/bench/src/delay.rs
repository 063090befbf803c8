//! A proxy that adds network latency to each server response.
//!
//! The test proxy uses a sleeping thread per response, which would penalize locks that need one
//! connection per caller. Here, one thread reads all connections and another sends the responses
//! when they are due.

use std::io::{self, ErrorKind};
use std::net::Ipv4Addr;
use std::sync::{Arc, mpsc};
use std::thread;
use std::time::{Duration, Instant};

use leasehold_testbed::Port;
use tokio::io::AsyncReadExt as _;
use tokio::net::tcp::OwnedWriteHalf;
use tokio::net::{TcpListener, TcpSocket, TcpStream};
use tokio::runtime::{Builder, Runtime};

/// The labels of the networks in the tables.
pub(crate) const LOOPBACK: &str = "loopback";
pub(crate) const DELAYED_NETWORK: &str = "1 ms";
const ROUND_TRIP: Duration = Duration::from_millis(1);

/// Large, because all callers connect at once.
const BACKLOG: u32 = 4096;

struct Answer {
    came: Instant,
    to: Arc<OwnedWriteHalf>,
    bytes: Vec<u8>,
}

/// The proxy, which stops on drop.
pub(crate) struct Delay {
    /// The URL that reaches the server through the proxy.
    pub(crate) url: String,
    _port: Port,
    runtime: Option<Runtime>,
}

impl Delay {
    /// Starts a proxy for the server at `url`, which must listen on 127.0.0.1.
    pub(crate) fn before(url: &str) -> Self {
        let (host, rest) = url.rsplit_once(':').unwrap();
        let (server, path) = rest.split_at(rest.find('/').unwrap_or(rest.len()));
        let runtime = Builder::new_multi_thread().worker_threads(1).enable_io().build().unwrap();
        let (port, socket) = (Port::take(), TcpSocket::new_v4().unwrap());
        socket.set_reuseaddr(true).unwrap();
        socket.bind((Ipv4Addr::LOCALHOST, port.number()).into()).unwrap();
        let (answers, waiting) = mpsc::channel();
        let entered = runtime.enter();
        runtime.spawn(accept(socket.listen(BACKLOG).unwrap(), server.parse().unwrap(), answers));
        drop(entered);
        // Use a thread, because Tokio's timers have millisecond resolution.
        thread::spawn(move || waiting.iter().for_each(|answer| send(&answer)));
        Self { url: format!("{host}:{}{path}", port.number()), _port: port, runtime: Some(runtime) }
    }
}

impl Drop for Delay {
    fn drop(&mut self) {
        if let Some(runtime) = self.runtime.take() {
            // Tokio forbids a blocking shutdown inside another runtime.
            runtime.shutdown_background();
        }
    }
}

async fn accept(listener: TcpListener, server: u16, answers: mpsc::Sender<Answer>) {
    loop {
        let (client, _) = listener.accept().await.unwrap();
        tokio::spawn(relay(client, server, answers.clone()));
    }
}

/// An error closes the connection, so the client reports it.
async fn relay(client: TcpStream, server: u16, answers: mpsc::Sender<Answer>) -> io::Result<()> {
    let server = TcpStream::connect((Ipv4Addr::LOCALHOST, server)).await?;
    client.set_nodelay(true)?;
    server.set_nodelay(true)?;
    let (mut from_client, to_client) = client.into_split();
    let (mut from_server, mut to_server) = server.into_split();
    tokio::spawn(async move { tokio::io::copy(&mut from_client, &mut to_server).await });
    let (to, mut buffer) = (Arc::new(to_client), vec![0; 16 * 1024]);
    loop {
        let read = from_server.read(&mut buffer).await?;
        let bytes = buffer[..read].to_vec();
        let answer = Answer { came: Instant::now(), to: Arc::clone(&to), bytes };
        if read == 0 || answers.send(answer).is_err() {
            return Ok(());
        }
    }
}

/// All responses have the same delay, so they are due in arrival order.
fn send(answer: &Answer) {
    thread::sleep(ROUND_TRIP.saturating_sub(answer.came.elapsed()));
    let mut rest = &answer.bytes[..];
    while !rest.is_empty() {
        match answer.to.try_write(rest) {
            Ok(written) => rest = &rest[written..],
            Err(error) if error.kind() == ErrorKind::WouldBlock => thread::yield_now(),
            // The client has disconnected.
            Err(_) => return,
        }
    }
}
