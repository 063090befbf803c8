//! Defines the schema and opens the file. Opening uses as few statements as possible, because a
//! short-lived program pays for them on every run.

use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::thread;
use std::time::Duration;

use leasehold_core::Moment;
use leasehold_store::clock;
use leasehold_store::error::ErrorKind;
use rusqlite::config::DbConfig;
use rusqlite::{Connection, ErrorCode};

use super::failure::{damaged, failure_of, open_failure, stale_files_error};
use super::migration::migrate;
use super::wal::{BUSY_TIMEOUT, SETTINGS, connect};
use crate::aux_files::FilesInUse;
use crate::database_file::DatabaseFile;
use crate::failure::Failure;

/// Pages are small, because a commit writes whole pages and each row needs little space.
pub(super) const PAGE_SIZE: u64 = 1024;

/// How long a transaction that must not sleep spins for the lock. Another process's transaction
/// finishes faster than a switch to a thread that can sleep.
const SPIN_TIMEOUT: Duration = Duration::from_micros(250);

/// "lhld" in ASCII.
const APPLICATION_ID: i32 = 0x6c68_6c64;

/// The current layout version. Numbers are never reused. See `migration.rs` for earlier ones.
const VERSION: i32 = 4;

/// The counter's times are in microseconds, like fencing tokens. The last column is unused, but
/// belongs to layout 4.
const COUNTER_SCHEMA: &str = "
CREATE TABLE counter (
    one INTEGER PRIMARY KEY CHECK (one = 1),
    origin INTEGER NOT NULL,
    last INTEGER NOT NULL,
    reserved INTEGER NOT NULL,
    boot TEXT NOT NULL,
    exact_in TEXT NOT NULL
);
";

/// Claims are stored by key and ticket, which is queue order. There is no index by session, because
/// every grant and release would have to update it. Only closing a dead session, or one with many
/// claims, needs such a search.
///
/// Times are nanoseconds since boot. A record's expiry is stored twice: `until` for this boot, and
/// `lasts` as Unix time in microseconds for the next one.
const LAYOUT: &str = "
CREATE TABLE sessions (
    id TEXT PRIMARY KEY,
    expires INTEGER NOT NULL,
    ttl INTEGER NOT NULL,
    owner TEXT NOT NULL,
    peer TEXT NOT NULL,
    detached INTEGER NOT NULL
) WITHOUT ROWID;
CREATE TABLE claims (
    key TEXT NOT NULL,
    ticket INTEGER NOT NULL,
    id BLOB NOT NULL,
    session TEXT NOT NULL,
    units INTEGER NOT NULL,
    \"limit\" INTEGER NOT NULL,
    note TEXT NOT NULL,
    entered INTEGER NOT NULL,
    fence INTEGER,
    granted INTEGER,
    PRIMARY KEY (key, ticket)
) WITHOUT ROWID;
CREATE TABLE records (
    key TEXT PRIMARY KEY,
    value BLOB NOT NULL,
    version INTEGER NOT NULL,
    until INTEGER NOT NULL,
    lasts INTEGER NOT NULL
);
CREATE INDEX records_until ON records (until);
INSERT INTO counter VALUES (1, 0, 0, 0, '', '');
";

/// Opens the database, creating or migrating its tables if necessary. See `Wire` for `max_backoff`.
pub(super) fn open(
    database: &DatabaseFile,
    max_backoff: &Arc<AtomicU64>,
) -> Result<Connection, Failure> {
    let mut conn = connect(&database.path)?;
    let (mut since, max_backoff) = (clock::now(), Arc::clone(max_backoff));
    let wait = move |calls| on_busy(calls, &mut since, max_backoff.load(Ordering::Relaxed));
    conn.busy_handler(Some(wait)).map_err(failure_of)?;
    conn.set_prepared_statement_cache_capacity(64);
    // Keep query plans stable. Otherwise SQLite recompiles some statements on every use, in case
    // other values allow a better plan, which takes longer than the rest of acquiring a lock.
    conn.set_db_config(DbConfig::SQLITE_DBCONFIG_ENABLE_QPSG, true).map_err(failure_of)?;
    // Skip the checkpoint on close. Otherwise the last process to exit would sync, and the next
    // would have to start a new log.
    conn.set_db_config(DbConfig::SQLITE_DBCONFIG_NO_CKPT_ON_CLOSE, true).map_err(failure_of)?;
    reject_read_only(&conn, &database.path)?;
    let is_ready = layout_of(&conn, &database.path)? == (VERSION, true);
    // The next steps may write to the log or checkpoint it, which is unsafe if this process still
    // has a replaced file's shared memory open.
    if FilesInUse::are_replaced_at(&database.path) {
        return Err(stale_files_error(&database.path));
    }
    if !is_ready {
        init_schema(&mut conn, &database.path)?;
    }
    conn.execute_batch(SETTINGS).map_err(failure_of)?;
    super::wal::checkpoint_if_long(&conn)?;
    Ok(conn)
}

/// Waits for the write lock, and returns whether to try again. SQLite's default busy handler sleeps
/// for up to 100 ms, but our transactions take microseconds.
fn on_busy(calls: i32, since: &mut Moment, max_backoff_micros: u64) -> bool {
    if calls == 0 {
        *since = clock::now();
    }
    if clock::now().since(*since)
        > if max_backoff_micros == 0 { SPIN_TIMEOUT } else { BUSY_TIMEOUT }
    {
        return false;
    }
    if max_backoff_micros == 0 {
        thread::yield_now();
        return true;
    }
    let micros = 50_u64 << calls.clamp(0, 6);
    thread::sleep(Duration::from_micros(micros.min(max_backoff_micros)));
    true
}

fn reject_read_only(conn: &Connection, path: &Path) -> Result<(), Failure> {
    if !conn.is_readonly("main").map_err(failure_of)? {
        return Ok(());
    }
    let shown = path.display();
    Err(if leasehold_system::filesystem::is_read_only(path) {
        Failure::new(
            ErrorKind::Denied,
            format!("{shown} is on a filesystem that is mounted read-only. Remount it as writable"),
        )
    } else {
        Failure::new(
            ErrorKind::Denied,
            format!("this user cannot write to {shown}. Fix its owner or mode"),
        )
    })
}

/// Returns the layout version (0 for an empty file) and whether the file is in WAL mode, which
/// someone may have changed while it was unused. Rejects files that this version cannot use.
pub(super) fn layout_of(conn: &Connection, path: &Path) -> Result<(i32, bool), Failure> {
    let (application, version, tables, journal): (i32, i32, i64, String) = conn
        .query_row(
            "SELECT application_id, user_version, (SELECT count(*) FROM sqlite_schema), journal_mode
             FROM pragma_application_id, pragma_user_version, pragma_journal_mode",
            [],
            |row| Ok((row.get(0)?, row.get(1)?, row.get(2)?, row.get(3)?)),
        )
        .map_err(open_failure)?;
    let shown = path.display();
    match (application, version) {
        (APPLICATION_ID, 1..=VERSION) => Ok((version, journal == "wal")),
        (APPLICATION_ID, ..1) => Err(damaged(&format!("it has the layout {version}"))),
        (APPLICATION_ID, _) => Err(Failure::new(
            ErrorKind::Corrupt,
            format!(
                "{shown} has layout {version} from a newer leasehold, but this version only \
                 supports layouts up to {VERSION}. Upgrade leasehold"
            ),
        )),
        (0, 0) if tables == 0 => Ok((0, false)),
        _ => Err(Failure::new(
            ErrorKind::Corrupt,
            format!(
                "{shown} is another application's database, and was not modified. Correct the path"
            ),
        )),
    }
}

/// Sets the journal mode, and creates or migrates the tables in one transaction. If several
/// processes race, the first changes the tables and the others find them ready.
fn init_schema(conn: &mut Connection, path: &Path) -> Result<(), Failure> {
    // SQLite does not always call the busy handler when the journal mode changes.
    let since = clock::now();
    loop {
        match try_init_schema(conn, path) {
            Err(error) if is_busy(&error) && clock::now().since(since) < BUSY_TIMEOUT => {
                thread::sleep(Duration::from_millis(1));
            }
            Err(error) => return Err(open_failure(error)),
            Ok(Err(refused)) => return Err(refused),
            // Grow the database to its full size now, so that it stays writable on a full disk.
            Ok(Ok(())) => return conn.execute_batch("PRAGMA wal_checkpoint").map_err(failure_of),
        }
    }
}

/// The outer error may be a busy file, which the caller retries. The inner error is permanent.
fn try_init_schema(conn: &mut Connection, path: &Path) -> rusqlite::Result<Result<(), Failure>> {
    conn.execute_batch(&format!("PRAGMA page_size = {PAGE_SIZE}"))?;
    let mode: String = conn.query_row("PRAGMA journal_mode = WAL", [], |row| row.get(0))?;
    if mode != "wal" {
        return Ok(Err(Failure::new(
            ErrorKind::Unsupported,
            format!(
                "the filesystem of {} does not support the shared memory that SQLite's WAL needs. \
                 Use a local directory",
                path.display()
            ),
        )));
    }
    conn.execute_batch("PRAGMA synchronous = FULL")?;
    let transaction = conn.transaction_with_behavior(rusqlite::TransactionBehavior::Immediate)?;
    match layout_of(&transaction, path) {
        Err(refused) => return Ok(Err(refused)),
        Ok((VERSION, _)) => return Ok(Ok(())),
        Ok((0, _)) => transaction.execute_batch(&[COUNTER_SCHEMA, LAYOUT].concat())?,
        Ok((earlier, _)) => migrate(&transaction, earlier, COUNTER_SCHEMA)?,
    }
    transaction.execute_batch(&format!(
        "PRAGMA application_id = {APPLICATION_ID}; PRAGMA user_version = {VERSION};"
    ))?;
    transaction.commit()?;
    Ok(Ok(()))
}

fn is_busy(error: &rusqlite::Error) -> bool {
    matches!(error.sqlite_error_code(), Some(ErrorCode::DatabaseBusy | ErrorCode::DatabaseLocked))
}
