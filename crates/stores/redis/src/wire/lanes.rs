//! A connection pool for requests that wait for replicas. `WAIT` blocks every request on its
//! connection until the replicas respond, and only covers that connection's writes.

use std::time::Duration;

use leasehold_core::Moment;
use leasehold_store::clock;
use leasehold_store::error::ErrorKind;
use leasehold_store::pace::Pace;
use parking_lot::Mutex;
use tokio::sync::{Semaphore, SemaphorePermit};

use super::failure::{Failure, FailureExt as _};
use super::link::Wire;

const LANES: usize = 8;

/// A firewall may have dropped a connection that was idle for this long.
const IDLE: Duration = Duration::from_secs(10);

#[derive(Debug)]
pub(super) struct Lanes {
    /// The most recently used connection is last.
    idle: Mutex<Vec<(Moment, Wire)>>,
    free: Semaphore,
    pace: Pace,
}

/// Dropping this closes the connection and aborts its request.
#[derive(Debug)]
pub(super) struct Lane<'a> {
    pub(super) wire: Wire,
    lanes: &'a Lanes,
    _turn: SemaphorePermit<'a>,
}

impl Lanes {
    pub(super) fn new(pace: Pace) -> Self {
        Self { idle: Mutex::default(), free: Semaphore::new(LANES), pace }
    }

    /// Takes an idle connection or opens one, backing off first if connecting has been failing.
    pub(super) async fn take(
        &self,
        patience: Duration,
        connect: impl Future<Output = Result<Wire, Failure>>,
    ) -> Result<Lane<'_>, Failure> {
        let turn = self.free.acquire().await;
        let turn =
            turn.map_err(|_| Failure::new(ErrorKind::Unavailable, "no connection is available"))?;
        let wire = match self.idle() {
            Some(wire) => wire,
            None if self.pace.turn(patience).await => connect.await?,
            None => return Err(Failure::paused()),
        };
        Ok(Lane { wire, lanes: self, _turn: turn })
    }

    fn idle(&self) -> Option<Wire> {
        let now = clock::now();
        let mut idle = self.idle.lock();
        idle.retain(|(used, wire)| now.since(*used) < IDLE && !wire.has_ended());
        idle.pop().map(|(_, wire)| wire)
    }
}

impl Lane<'_> {
    /// Resets the backoff after the server has run a script on this connection.
    pub(super) fn served(&self) {
        self.lanes.pace.reset();
    }

    /// The connection must have no request in flight.
    pub(super) fn give_back(self) {
        self.lanes.idle.lock().push((clock::now(), self.wire));
    }
}
