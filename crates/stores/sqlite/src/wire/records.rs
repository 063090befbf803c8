//! Reads, writes and expires *records*: small versioned values with an expiry, which elections,
//! jobs and rate limiters store under a key.

use std::time::Duration;

use leasehold_core::{Key, Order, Provided, Record, Taken, Version, Written};
use rusqlite::params;

use super::Wire;
use super::queue::key_of;
use crate::failure::Failure;

/// Each new record deletes several expired ones, so that a backlog of them shrinks.
const EXPIRED_DELETES_PER_INSERT: i64 = 4;

impl Wire {
    pub(in super::super) fn read(&self, now: i64, key: &Key) -> Result<Option<Written>, Failure> {
        self.row(
            "SELECT value, version FROM records WHERE key = ?1 AND until > ?2",
            params![key.as_str(), now],
            |row| {
                let value: Vec<u8> = row.get(0)?;
                let version = Version::new(row.get::<_, i64>(1)?.unsigned_abs());
                Ok(Written { value: value.into(), version })
            },
        )
    }

    /// Lists the keys with `prefix` that have a record, with each record's remaining TTL.
    pub(in super::super) fn records(
        &self,
        now: i64,
        prefix: &str,
    ) -> Result<Vec<(Key, Duration)>, Failure> {
        let sql = "SELECT key, until - ?1 FROM records WHERE until > ?1 AND key >= ?2";
        let rows: Vec<(String, i64)> =
            self.rows(sql, params![now, prefix], |row| Ok((row.get(0)?, row.get(1)?)))?;
        let own = rows.into_iter().filter(|(key, _)| key.starts_with(prefix));
        own.map(|(key, left)| Ok((key_of(&key)?, Duration::from_nanos(left.unsigned_abs()))))
            .collect()
    }

    /// Returns whether the `provided` condition held. `wall` is the Unix time.
    pub(in super::super) fn write(
        &mut self,
        now: i64,
        wall: Duration,
        key: &Key,
        provided: Provided<'_>,
        record: &Record,
    ) -> Result<bool, Failure> {
        let stands = match provided {
            Provided::Unchanged(version) => {
                self.read(now, key)?.map(|written| written.version) == version
            }
            Provided::Held(session, claim) => self.held(now, session, key, &claim.id)?.is_some(),
        };
        if stands {
            self.put(now, wall, key, record)?;
        }
        Ok(stands)
    }

    pub(in super::super) fn take(
        &mut self,
        now: i64,
        wall: Duration,
        key: &Key,
        order: &Order,
    ) -> Result<Taken, Failure> {
        let written = self.read(now, key)?;
        let value = written.as_ref().map(|written| &*written.value);
        let Some((drawn, record)) = order.fill(value, wall) else { return Ok(Taken::Apart) };
        if let Some(record) = record {
            self.put(now, wall, key, &record)?;
        }
        Ok(Taken::Drawn(drawn))
    }

    fn put(&mut self, now: i64, wall: Duration, key: &Key, record: &Record) -> Result<(), Failure> {
        let keep = i64::try_from(record.keep().as_nanos()).unwrap_or(i64::MAX);
        let lasts = i64::try_from((wall + record.keep()).as_micros()).unwrap_or(i64::MAX);
        let version = self.next_fence()?;
        let row = params![key.as_str(), record.value(), version, now.saturating_add(keep), lasts];
        let replaced = self.change(
            "UPDATE records SET value = ?2, version = ?3, until = ?4, lasts = ?5 WHERE key = ?1",
            row,
        )?;
        if replaced == 0 {
            self.run("INSERT INTO records VALUES (?1, ?2, ?3, ?4, ?5)", row)?;
            self.sweep_records(now, EXPIRED_DELETES_PER_INSERT)?;
        }
        Ok(())
    }

    pub(super) fn sweep_records(&self, now: i64, limit: i64) -> Result<(), Failure> {
        // Usually nothing has expired. Check first, because the deletion needs a temporary table.
        if self.value("SELECT EXISTS (SELECT 1 FROM records WHERE until <= ?1)", [now])? {
            self.run(
                "DELETE FROM records WHERE rowid IN (
                     SELECT rowid FROM records WHERE until <= ?1 ORDER BY until LIMIT ?2)",
                [now, limit],
            )?;
        }
        Ok(())
    }

    /// Converts the expiry of records from an earlier boot to this boot's clock. Only the wall
    /// clock can tell how much time has passed.
    pub(super) fn carry_records_over(&self) -> Result<(), Failure> {
        self.run(
            "UPDATE records SET until = ?1 + max(0, lasts - ?2) * 1000",
            [self.now(), self.origin.saturating_add(self.began)],
        )
    }
}
