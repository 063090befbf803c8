//! The connections to the server. Only this module knows the driver.

mod connect;
mod failure;

use std::sync::atomic::AtomicBool;
use std::time::Duration;

use futures::FutureExt as _;
use leasehold_core::Moment;
use leasehold_store::failure::Failure;
use leasehold_store::{ErrorKind, clock};
use mysql_async::consts::StatusFlags;
use mysql_async::prelude::Queryable as _;
use mysql_async::{Conn, Value};
use parking_lot::Mutex;
use tokio::sync::Semaphore;
use tokio::time::timeout;

pub(crate) use self::failure::{Refusal, TABLE, Trouble};
use crate::config::Config;

/// The most connections of a handle. A connection carries one statement at a time.
const CONNECTIONS: usize = 8;

/// A firewall may have forgotten a connection that was unused for longer.
const LONGEST_REST: Duration = Duration::from_mins(2);

/// Whether a statement may be sent again.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Access {
    Read,
    Write,
}

/// The columns of a row. NULL is empty.
pub(crate) type Row = Vec<Vec<u8>>;

/// The result of a statement.
pub(crate) struct Answer {
    rows: Vec<Row>,
    pub(crate) changed_rows: u64,
    /// The argument of `LAST_INSERT_ID` in the statement.
    pub(crate) noted: Option<u64>,
}

pub(crate) struct Wire {
    pub(crate) config: Config,
    /// The unused connections with the times of their last use, the latest at the end.
    idle: Mutex<Vec<(Conn, Moment)>>,
    permits: Semaphore,
    /// Whether the last connection found a server without TLS.
    lacks_tls: AtomicBool,
}

impl Wire {
    pub(crate) fn new(config: Config) -> Self {
        let permits = Semaphore::new(CONNECTIONS);
        Self { config, idle: Mutex::default(), permits, lacks_tls: false.into() }
    }

    /// The rows of a statement that changes nothing.
    pub(crate) async fn read(&self, sql: &str) -> Result<Vec<Row>, Trouble> {
        Ok(self.run(sql, Access::Read).await?.rows)
    }

    /// Sends a statement once. An `Ok` means that it is committed.
    pub(crate) async fn write(&self, sql: &str) -> Result<Answer, Trouble> {
        self.run(sql, Access::Write).await
    }

    async fn run(&self, sql: &str, access: Access) -> Result<Answer, Trouble> {
        let limit = self.config.timeout;
        let mut is_sent = false;
        let outcome = timeout(limit, Box::pin(self.attempt(sql, access, &mut is_sent))).await;
        let outcome = outcome.unwrap_or_else(|_| {
            self.close_idle();
            let mut silent = Failure::unanswered(limit);
            // A server of another protocol waits for a request, and the driver for a greeting.
            silent.detail += if is_sent { "" } else { " Is the port that of MySQL?" };
            Err(silent)
        });
        outcome.map_err(|trouble| match trouble.sign {
            Refusal::None if is_sent && access == Access::Write => trouble.outcome_unknown(),
            _ => trouble,
        })
    }

    async fn attempt(&self, sql: &str, access: Access, sent: &mut bool) -> Result<Answer, Trouble> {
        let _permit = self.permits.acquire().await;
        let rested = self.idle.lock().pop();
        if let Some((conn, _)) = rested.filter(|(_, at)| clock::now().since(*at) < LONGEST_REST) {
            *sent = true;
            match self.ask(conn, sql).await {
                // The server may have closed the connection long ago.
                Err(trouble) if access == Access::Read && trouble.sign == Refusal::None => {}
                outcome => return outcome,
            }
        }
        let conn = self.connect().await?;
        *sent = true;
        self.ask(conn, sql).await
    }

    /// If this future is dropped, the connection is closed, because its answer may still come.
    async fn ask(&self, mut conn: Conn, sql: &str) -> Result<Answer, Trouble> {
        let outcome = match conn.query::<mysql_async::Row, _>(sql).await {
            Ok(rows) => answer(&conn, rows),
            Err(error) => Err(failure::of_statement(error, &mut conn, &self.config).await),
        };
        match &outcome {
            // A new connection may reach another server, such as the new primary.
            Err(trouble) if trouble.sign == Refusal::None || trouble.kind == ErrorKind::Full => {
                self.close_idle();
            }
            _ => self.idle.lock().push((conn, clock::now())),
        }
        outcome
    }

    /// The server logs a warning for each connection that ends without a goodbye.
    fn close_idle(&self) {
        let idle = std::mem::take(&mut *self.idle.lock());
        for (conn, _) in idle {
            let _ = conn.disconnect().now_or_never();
        }
    }
}

impl Drop for Wire {
    fn drop(&mut self) {
        self.close_idle();
    }
}

fn answer(conn: &Conn, rows: Vec<mysql_async::Row>) -> Result<Answer, Trouble> {
    let status = conn.last_ok_packet().map(mysql_async::OkPacket::status_flags);
    if status.is_some_and(|status| status.contains(StatusFlags::SERVER_STATUS_IN_TRANS)) {
        let detail = "the statement was not committed, because the server or a proxy keeps a \
                      transaction open; remove it from `init_connect`, or connect directly";
        return Err(Failure::new(ErrorKind::Unsupported, detail));
    }
    let column = |value| if let Value::Bytes(bytes) = value { bytes } else { Vec::new() };
    Ok(Answer {
        rows: rows.into_iter().map(|row| row.unwrap().into_iter().map(column).collect()).collect(),
        changed_rows: conn.affected_rows(),
        noted: conn.last_insert_id(),
    })
}
