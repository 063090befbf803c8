//! Detects a failover, after which the table may lack the latest grants.
//!
//! One row, the *marker*, has the `server_id` of the server that grants the locks and the time at
//! which it took over. A promoted replica has its source's marker, so the first client to notice
//! rewrites it, which starts the quarantine. A client reads the marker again whenever it has opened
//! a connection. Until then, its statements require the `server_id` that it saw.

use std::time::Duration;

use leasehold_core::Moment;
use leasehold_store::{ErrorKind, clock};
use tokio::sync::Mutex;

use crate::sql::{NOW, literal};
use crate::wire::{Rejection, SqlFailure, Wire};

/// Outlasts a lease with the default TTL. The holder of a longer lease reads its key every 15 s,
/// and so learns of a loss in time.
const QUARANTINE: Duration = Duration::from_secs(30);

/// The marker's name. A key cannot contain NUL, and every release's listings skip such a row.
const NAME: &str = "X'00'";

/// The end of the quarantine, and the wire's epoch when it was read.
#[derive(Default)]
pub(crate) struct Marker(Mutex<Option<(u64, Moment)>>);

/// The table that contains the marker.
pub(crate) struct MarkedTable<'a> {
    pub(crate) wire: &'a Wire,
    pub(crate) name: &'a str,
    /// The SQL condition that the server may grant locks.
    pub(crate) writable: &'a str,
    /// SQL that must precede a write, and the write's form of `writable`.
    pub(crate) guard: (String, &'a str),
}

impl Marker {
    /// Returns the remaining quarantine.
    pub(crate) async fn quarantine<'a>(
        &self,
        wire: &Wire,
        table: impl FnOnce() -> MarkedTable<'a>,
    ) -> Result<Option<Duration>, SqlFailure> {
        let needed = wire.epoch();
        let mut known = self.0.lock().await;
        let end = match *known {
            Some((epoch, end)) if epoch >= needed => end,
            _ => {
                let epoch = wire.epoch();
                let (left, is_final) = Box::pin(table().read_or_start()).await?;
                let end = clock::now() + left;
                *known = is_final.then_some((epoch, end));
                end
            }
        };
        Ok(Some(end.since(clock::now())).filter(|left| !left.is_zero()))
    }
}

impl MarkedTable<'_> {
    /// Returns the remaining quarantine, and whether the marker now names this server.
    async fn read_or_start(&self) -> Result<(Duration, bool), SqlFailure> {
        let Self { wire, name: table, writable, guard: (before, may_write) } = self;
        let sql = format!(
            "SELECT IF({writable}, {NOW}, NULL) - COALESCE(written, 0), @@global.server_id, value \
             FROM (SELECT 1) AS one LEFT JOIN {table} ON name = {NAME}"
        );
        let rows = match wire.read_at_primary(&sql).await {
            Err(failure) if failure.sign == Rejection::NoTable => {
                return Ok((Duration::ZERO, false));
            }
            rows => rows?,
        };
        let [age, here, marked] = [0, 1, 2].map(|at| String::from_utf8_lossy(&rows[0][at]));
        wire.pin(here.parse().ok());
        // The age is negative if the clock was set back, which restarts the quarantine.
        if let Ok(age) = age.parse()
            && here == marked
        {
            return Ok((QUARANTINE.saturating_sub(Duration::from_micros(age)), true));
        }
        let here = literal(&here);
        let (left, write) = if marked.is_empty() {
            let never = i64::MAX;
            let insert = format!(
                "{before}INSERT INTO {table} SET name = IF({may_write}, {NAME}, NULL), \
                 version = '', value = {here}, written = 0, needed_until = {never} \
                 ON DUPLICATE KEY UPDATE name = name"
            );
            (Duration::ZERO, insert)
        } else {
            let update = format!(
                "{before}UPDATE {table} SET value = {here}, written = {NOW} \
                 WHERE name = {NAME} AND value = {} AND {may_write}",
                literal(&marked)
            );
            (QUARANTINE, update)
        };
        match wire.write(&write).await {
            Ok(_) => Ok((left, true)),
            // A user that may only inspect leaves the marker to the next client.
            Err(failure) if failure.kind == ErrorKind::Denied => Ok((left, false)),
            Err(failure) => Err(failure),
        }
    }
}
