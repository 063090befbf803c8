//! Relays one connection and applies the proxy's faults to it.

use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::SeqCst};
use std::time::Duration;

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::net::tcp::{ReadHalf, WriteHalf};
use tokio::sync::{mpsc, watch};
use tokio::time::{Instant, sleep_until};

use super::{Direction, FaultSettings, Mode, Shared, Stall};

const MAX_BUFFERED_CHUNKS: usize = 1024;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum End {
    Closed,
    /// The proxy reset the connection, or must propagate one side's reset.
    Reset,
    Dropped,
}

struct Chunk {
    received_at: Instant,
    delay: Duration,
    round_trip: u64,
    bytes: Vec<u8>,
}

struct Connection {
    shared: Arc<Shared>,
    faults: watch::Receiver<FaultSettings>,
    /// The connection is forgotten once the switch's count exceeds this.
    forgets: u64,
    has_lost_bytes: AtomicBool,
    drops_next_reply: AtomicBool,
    stalled: AtomicBool,
    round_trip: AtomicU64,
}

pub(super) async fn serve(mut client: TcpStream, shared: Arc<Shared>) {
    let faults = shared.faults.subscribe();
    let [has_lost_bytes, drops_next_reply, stalled] = [false; 3].map(AtomicBool::new);
    let forgets = faults.borrow().forgets;
    let round_trip = AtomicU64::new(0);
    let connection = Connection {
        shared: shared.clone(),
        faults,
        forgets,
        has_lost_bytes,
        drops_next_reply,
        stalled,
        round_trip,
    };
    shared.open.fetch_add(1, SeqCst);
    let end = connection.run(&mut client).await;
    shared.open.fetch_sub(1, SeqCst);
    match end {
        End::Closed => {}
        End::Reset => {
            // This turns the following close into a reset.
            let _ = client.set_zero_linger();
        }
        End::Dropped => {
            drop(client);
            shared.dropped_replies.send_modify(|count| *count += 1);
        }
    }
}

impl Connection {
    async fn run(&self, client: &mut TcpStream) -> End {
        let mode = self.faults.borrow().mode;
        if mode == Mode::Refuse {
            return End::Reset;
        }
        let address = self.shared.server.borrow().clone();
        let mut server = tokio::select! {
            server = TcpStream::connect(address) => match server {
                Ok(server) => server,
                Err(_) => return End::Reset,
            },
            () = self.wait_for_reset() => return End::Reset,
        };
        let _ = (client.set_nodelay(true), server.set_nodelay(true));
        let end = tokio::select! {
            end = self.relay(client, &mut server) => end,
            () = self.wait_for_reset() => End::Reset,
        };
        match end {
            End::Closed => {}
            End::Reset => {
                let _ = server.set_zero_linger();
            }
            // A reset here could overtake requests that the server has not read yet.
            End::Dropped => {
                tokio::spawn(drain(server));
            }
        }
        end
    }

    async fn wait_for_reset(&self) {
        let mut faults = self.faults.clone();
        let cuts = faults.borrow_and_update().cuts;
        while faults.changed().await.is_ok() {
            let now = *faults.borrow_and_update();
            let has_lost_bytes = now.forgets == self.forgets && self.has_lost_bytes.load(SeqCst);
            if now.cuts != cuts || (now.mode != Mode::BlackHole && has_lost_bytes) {
                return;
            }
        }
    }

    async fn relay(&self, client: &mut TcpStream, server: &mut TcpStream) -> End {
        let (from_client, to_client) = client.split();
        let (from_server, to_server) = server.split();
        let requests = self.pump(Direction::Requests, from_client, to_server);
        let replies = self.pump(Direction::Replies, from_server, to_client);
        match tokio::try_join!(requests, replies) {
            Ok(_) => End::Closed,
            Err(end) => end,
        }
    }

    /// Reads and writes concurrently, so that the delays of successive chunks overlap.
    async fn pump(
        &self,
        direction: Direction,
        from: ReadHalf<'_>,
        to: WriteHalf<'_>,
    ) -> Result<(), End> {
        let (sender, receiver) = mpsc::channel(MAX_BUFFERED_CHUNKS);
        let (read, write) =
            (self.read(direction, from, sender), self.write(direction, to, receiver));
        tokio::try_join!(read, write).map(|_| ())
    }

    async fn read(
        &self,
        direction: Direction,
        mut from: ReadHalf<'_>,
        chunks: mpsc::Sender<Chunk>,
    ) -> Result<(), End> {
        let mut buffer = vec![0; 64 * 1024];
        loop {
            let read = match from.read(&mut buffer).await {
                Ok(read) => read,
                // A forgotten connection does not propagate errors either.
                Err(_) if self.faults.borrow().forgets != self.forgets => 0,
                // The stalled requests must still be delivered.
                Err(_) if self.stalled.load(SeqCst) => 0,
                Err(_) => return Err(End::Reset),
            };
            if read == 0 {
                return Ok(());
            }
            let (received_at, delay) =
                (Instant::now(), self.faults.borrow().delay[direction as usize]);
            if direction == Direction::Requests {
                self.round_trip.store(self.shared.round_trips.load(SeqCst) + 1, SeqCst);
            }
            let round_trip = self.round_trip.load(SeqCst);
            let chunk = Chunk { received_at, delay, round_trip, bytes: buffer[..read].to_vec() };
            if chunks.send(chunk).await.is_err() {
                return Err(End::Reset);
            }
        }
    }

    async fn wait_while_stalled(&self, direction: Direction) {
        if direction == Direction::Requests && self.shared.should_stall() {
            self.stalled.store(true, SeqCst);
        }
        if self.stalled.load(SeqCst) {
            let _ = self.shared.stall.subscribe().wait_for(|stall| *stall != Stall::Stalled).await;
            self.stalled.store(false, SeqCst);
        }
    }

    async fn write(
        &self,
        direction: Direction,
        mut to: WriteHalf<'_>,
        mut chunks: mpsc::Receiver<Chunk>,
    ) -> Result<(), End> {
        let mut faults = self.faults.clone();
        while let Some(Chunk { received_at, delay, round_trip, bytes: chunk }) = chunks.recv().await
        {
            apply_delay(received_at, delay).await;
            self.wait_while_stalled(direction).await;
            let held = faults.wait_for(|faults| faults.mode != Mode::Hold).await;
            let FaultSettings { mode, forgets, .. } = *held.map_err(|_| End::Reset)?;
            if forgets != self.forgets {
                continue;
            }
            if mode == Mode::BlackHole {
                self.has_lost_bytes.store(true, SeqCst);
                continue;
            }
            // `wait_for_reset` also notices this, but no buffered bytes may be sent before then.
            if self.has_lost_bytes.load(SeqCst) {
                return Err(End::Reset);
            }
            match direction {
                Direction::Requests if self.shared.should_drop_reply(&chunk) => {
                    self.drops_next_reply.store(true, SeqCst);
                }
                Direction::Replies
                    if mode == Mode::DropReplies || self.drops_next_reply.load(SeqCst) =>
                {
                    return Err(End::Dropped);
                }
                _ => {}
            }
            // Count before writing, because the receiver may read the counts immediately.
            let bytes = u64::try_from(chunk.len()).expect("a chunk is small");
            self.shared.bytes[direction as usize].fetch_add(bytes, SeqCst);
            if direction == Direction::Replies {
                self.shared.round_trips.fetch_max(round_trip, SeqCst);
            }
            to.write_all(&chunk).await.map_err(|_| End::Reset)?;
        }
        // EOF is held back like data.
        let passes = |faults: &FaultSettings| {
            !matches!(faults.mode, Mode::Hold | Mode::BlackHole) && faults.forgets == self.forgets
        };
        let held = faults.wait_for(passes).await;
        held.map_err(|_| End::Reset)?;
        to.shutdown().await.map_err(|_| End::Reset)
    }
}

/// Sends EOF to the server, and lets it finish the pending requests.
async fn drain(mut server: TcpStream) -> io::Result<()> {
    server.shutdown().await?;
    tokio::io::copy(&mut server, &mut tokio::io::sink()).await.map(|_| ())
}

/// Waits out a delay. Tokio's timers have millisecond resolution, so short delays use a thread.
async fn apply_delay(received_at: Instant, delay: Duration) {
    let due = received_at + delay;
    if delay.is_zero() || delay > Duration::from_millis(2) {
        sleep_until(due).await;
    } else if Instant::now() < due {
        let sleep = move || std::thread::sleep(due.saturating_duration_since(Instant::now()));
        let _ = tokio::task::spawn_blocking(sleep).await;
    }
}
