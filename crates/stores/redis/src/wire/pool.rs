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

const MAX_CONNECTIONS: usize = 8;

/// A firewall may have dropped a connection that was idle for this long.
const MAX_IDLE_TIME: Duration = Duration::from_secs(10);

#[derive(Debug)]
pub(super) struct ConnectionPool {
    /// The most recently used connection is last.
    idle: Mutex<Vec<(Moment, Wire)>>,
    free: Semaphore,
    pace: Pace,
}

/// A borrowed connection. Dropping it instead of returning it closes it and aborts its request.
#[derive(Debug)]
pub(super) struct PooledConnection<'a> {
    pub(super) wire: Wire,
    pool: &'a ConnectionPool,
    _turn: SemaphorePermit<'a>,
}

impl ConnectionPool {
    pub(super) fn new(pace: Pace) -> Self {
        Self { idle: Mutex::default(), free: Semaphore::new(MAX_CONNECTIONS), pace }
    }

    /// Takes an idle connection or opens one, backing off first if connecting has been failing.
    pub(super) async fn take(
        &self,
        max_backoff: Duration,
        connect: impl Future<Output = Result<Wire, Failure>>,
    ) -> Result<PooledConnection<'_>, Failure> {
        let turn = self.free.acquire().await;
        let turn =
            turn.map_err(|_| Failure::new(ErrorKind::Unavailable, "no connection is available"))?;
        let wire = match self.idle() {
            Some(wire) => wire,
            None if self.pace.turn(max_backoff).await => connect.await?,
            None => return Err(Failure::paused()),
        };
        Ok(PooledConnection { wire, pool: self, _turn: turn })
    }

    fn idle(&self) -> Option<Wire> {
        let now = clock::now();
        let mut idle = self.idle.lock();
        idle.retain(|(used, wire)| now.since(*used) < MAX_IDLE_TIME && !wire.has_ended());
        idle.pop().map(|(_, wire)| wire)
    }
}

impl PooledConnection<'_> {
    /// Resets the backoff after the server has run a script on this connection.
    pub(super) fn served(&self) {
        self.pool.pace.reset();
    }

    /// The connection must have no request in flight.
    pub(super) fn return_to_pool(self) {
        self.pool.idle.lock().push((clock::now(), self.wire));
    }
}
