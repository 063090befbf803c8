//! Checkpoints the write-ahead log into the database.
//!
//! A commit appends to the log without syncing, whereas a checkpoint syncs twice and takes
//! milliseconds. A long-lived handle runs checkpoints on its worker thread with a separate
//! connection, so commands only wait for them under continuous load. A short-lived program exits
//! before that happens, so a process that opens the file and finds a long log checkpoints it first.

use std::path::Path;
use std::time::Duration;

use leasehold_system::sqlite;
use rusqlite::config::DbConfig;
use rusqlite::{Connection, OpenFlags};

use super::failure::failure_of;
use crate::failure::Failure;

pub(super) const BUSY_TIMEOUT: Duration = Duration::from_secs(5);

/// Applied to every connection, so that by default only checkpoints sync. All of them need the size
/// limit, because whichever one restarts the log truncates it to its own limit.
pub(super) const SETTINGS: &str = "
PRAGMA synchronous = NORMAL;
PRAGMA wal_autocheckpoint = 0;
PRAGMA journal_size_limit = 1048576;
";

/// A no-op write that syncs a new log's header. Otherwise the next lock request would do that on
/// its caller's thread.
const PRIME_WAL: &str = "
BEGIN IMMEDIATE;
UPDATE counter SET last = last + 1;
UPDATE counter SET last = last - 1;
COMMIT;
";

/// How long a checkpoint waits for readers before restarting the log. It blocks all writers while
/// it waits, and someone may have left a transaction open in a shell.
const READER_TIMEOUT: Duration = Duration::from_millis(20);

/// A log this long is checkpointed on open. It must stay short, because a process that opens an
/// otherwise unused file has to read the whole log.
const CHECKPOINT_ON_OPEN_PAGES: i64 = 256;

/// Opens a connection without reading anything yet.
pub(super) fn connect(path: &Path) -> Result<Connection, Failure> {
    let flags = OpenFlags::SQLITE_OPEN_READ_WRITE | OpenFlags::SQLITE_OPEN_NO_MUTEX;
    let conn = Connection::open_with_flags(sqlite::prepare(path), flags).map_err(failure_of)?;
    conn.execute_batch(sqlite::SYNC_SETTINGS).map_err(failure_of)?;
    Ok(conn)
}

pub(super) fn checkpoint_if_long(conn: &Connection) -> Result<(), Failure> {
    let (_, pages, done) = checkpoint(conn, "NOOP")?;
    if pages - done >= CHECKPOINT_ON_OPEN_PAGES {
        checkpoint(conn, "PASSIVE")?;
    }
    Ok(())
}

/// Checkpoints and restarts the log, which keeps it within its preallocated space.
///
/// SQLite only allows the restart once the whole log is in the database. Other processes are only
/// blocked while the last pages are copied.
pub(in super::super) fn checkpoint_and_restart(path: &Path) -> Result<(), Failure> {
    let conn = connect(path)?;
    conn.busy_timeout(READER_TIMEOUT).map_err(failure_of)?;
    conn.set_db_config(DbConfig::SQLITE_DBCONFIG_NO_CKPT_ON_CLOSE, true).map_err(failure_of)?;
    conn.execute_batch(SETTINGS).map_err(failure_of)?;
    checkpoint(&conn, "PASSIVE")?;
    let (is_blocked, ..) = checkpoint(&conn, "RESTART")?;
    if is_blocked { Ok(()) } else { conn.execute_batch(PRIME_WAL).map_err(failure_of) }
}

/// Returns whether the checkpoint was blocked, the log's page count, and how many of those pages
/// are now in the database.
fn checkpoint(conn: &Connection, mode: &str) -> Result<(bool, i64, i64), Failure> {
    let sql = format!("PRAGMA wal_checkpoint({mode})");
    conn.query_row(&sql, [], |row| Ok((row.get(0)?, row.get(1)?, row.get(2)?))).map_err(failure_of)
}
