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

use super::{Direction, Mode, Shared, Stall, Switch};

const CHUNKS: usize = 1024;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum End {
    Closed,
    /// The proxy reset the connection, or must propagate one side's reset.
    Reset,
    Dropped,
}

struct Chunk {
    came: Instant,
    delay: Duration,
    turn: u64,
    bytes: Vec<u8>,
}

struct Connection {
    shared: Arc<Shared>,
    switch: watch::Receiver<Switch>,
    /// The connection is forgotten once the switch's count exceeds this.
    forgets: u64,
    holed: AtomicBool,
    doomed: AtomicBool,
    stalled: AtomicBool,
    turn: AtomicU64,
}

pub(super) async fn serve(mut client: TcpStream, shared: Arc<Shared>) {
    let switch = shared.switch.subscribe();
    let [holed, doomed, stalled] = [false; 3].map(AtomicBool::new);
    let forgets = switch.borrow().forgets;
    let turn = AtomicU64::new(0);
    let connection =
        Connection { shared: shared.clone(), switch, forgets, holed, doomed, stalled, turn };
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
        let mode = self.switch.borrow().mode;
        if mode == Mode::Refuse {
            return End::Reset;
        }
        let address = self.shared.server.borrow().clone();
        let mut server = tokio::select! {
            server = TcpStream::connect(address) => match server {
                Ok(server) => server,
                Err(_) => return End::Reset,
            },
            () = self.broken() => return End::Reset,
        };
        let _ = (client.set_nodelay(true), server.set_nodelay(true));
        let end = tokio::select! {
            end = self.relay(client, &mut server) => end,
            () = self.broken() => End::Reset,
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

    async fn broken(&self) {
        let mut switch = self.switch.clone();
        let cuts = switch.borrow_and_update().cuts;
        while switch.changed().await.is_ok() {
            let now = *switch.borrow_and_update();
            let holed = now.forgets == self.forgets && self.holed.load(SeqCst);
            if now.cuts != cuts || (now.mode != Mode::BlackHole && holed) {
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
        let (sender, receiver) = mpsc::channel(CHUNKS);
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
                Err(_) if self.switch.borrow().forgets != self.forgets => 0,
                // The stalled requests must still be delivered.
                Err(_) if self.stalled.load(SeqCst) => 0,
                Err(_) => return Err(End::Reset),
            };
            if read == 0 {
                return Ok(());
            }
            let (came, delay) = (Instant::now(), self.switch.borrow().delay[direction as usize]);
            if direction == Direction::Requests {
                self.turn.store(self.shared.round_trips.load(SeqCst) + 1, SeqCst);
            }
            let turn = self.turn.load(SeqCst);
            let chunk = Chunk { came, delay, turn, bytes: buffer[..read].to_vec() };
            if chunks.send(chunk).await.is_err() {
                return Err(End::Reset);
            }
        }
    }

    async fn stand_still(&self, direction: Direction) {
        if direction == Direction::Requests && self.shared.takes_stall() {
            self.stalled.store(true, SeqCst);
        }
        if self.stalled.load(SeqCst) {
            let _ = self.shared.stall.subscribe().wait_for(|stall| *stall != Stall::Standing).await;
            self.stalled.store(false, SeqCst);
        }
    }

    async fn write(
        &self,
        direction: Direction,
        mut to: WriteHalf<'_>,
        mut chunks: mpsc::Receiver<Chunk>,
    ) -> Result<(), End> {
        let mut switch = self.switch.clone();
        while let Some(Chunk { came, delay, turn, bytes: chunk }) = chunks.recv().await {
            hold_back(came, delay).await;
            self.stand_still(direction).await;
            let held = switch.wait_for(|switch| switch.mode != Mode::Hold).await;
            let Switch { mode, forgets, .. } = *held.map_err(|_| End::Reset)?;
            if forgets != self.forgets {
                continue;
            }
            if mode == Mode::BlackHole {
                self.holed.store(true, SeqCst);
                continue;
            }
            // `broken` also notices this, but no buffered bytes may be sent before then.
            if self.holed.load(SeqCst) {
                return Err(End::Reset);
            }
            match direction {
                Direction::Requests if self.shared.takes_doomed(&chunk) => {
                    self.doomed.store(true, SeqCst);
                }
                Direction::Replies if mode == Mode::DropReplies || self.doomed.load(SeqCst) => {
                    return Err(End::Dropped);
                }
                _ => {}
            }
            // Count before writing, because the receiver may read the counts immediately.
            let bytes = u64::try_from(chunk.len()).expect("a chunk is small");
            self.shared.bytes[direction as usize].fetch_add(bytes, SeqCst);
            if direction == Direction::Replies {
                self.shared.round_trips.fetch_max(turn, SeqCst);
            }
            to.write_all(&chunk).await.map_err(|_| End::Reset)?;
        }
        // EOF is held back like data.
        let passes = |switch: &Switch| {
            !matches!(switch.mode, Mode::Hold | Mode::BlackHole) && switch.forgets == self.forgets
        };
        let held = switch.wait_for(passes).await;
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
async fn hold_back(came: Instant, delay: Duration) {
    let due = came + delay;
    if delay.is_zero() || delay > Duration::from_millis(2) {
        sleep_until(due).await;
    } else if Instant::now() < due {
        let sleep = move || std::thread::sleep(due.saturating_duration_since(Instant::now()));
        let _ = tokio::task::spawn_blocking(sleep).await;
    }
}
