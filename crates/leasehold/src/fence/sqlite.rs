//! A persistent ledger in a `SQLite` file, shared by the processes on one machine.

use std::fmt;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use leasehold_core::Fence;
use leasehold_store::error::{Error, ErrorKind, Result};
use leasehold_system::files::{self, Facts};
use leasehold_system::sqlite;
use parking_lot::Mutex;
use rusqlite::{Connection, ErrorCode, OptionalExtension as _, TransactionBehavior};

use super::ledger::Ledger;
use super::sql;
use crate::stores::sqlite::file_checks::{
    FileIdentity, FilesInUse, check_place, prepare_directory, refuse_fork, refuse_share,
};

const ATTEMPT: &str = "record a fencing token";

/// How long to wait for other writers, each of which locks the file for one disk write.
const BUSY_TIMEOUT: Duration = Duration::from_secs(10);

/// The ledger's format version. The file may be the user's own database, so `user_version` is not
/// available. Future formats store their version in `leasehold_fences_format.format`.
const FORMAT: i64 = 1;

const RETRY_INTERVAL: Duration = Duration::from_millis(10);

/// A ledger in a file, using the tables from [`sql::SQLITE`]. An accepted token is on disk before
/// the call returns, so it survives a power failure.
///
/// Applications in other languages can share the file by using that SQL. The file grows by one row
/// per resource. Delete a resource's row only when no old holder can remain.
#[derive(Clone)]
pub struct SqliteLedger {
    path: Arc<Path>,
    connection: Arc<Mutex<Connection>>,
    /// The database and its sidecar files, which all users must share.
    files: Arc<FilesInUse>,
}

impl SqliteLedger {
    /// Opens the ledger at `path`, creating the file and its directory if needed.
    ///
    /// # Errors
    ///
    /// - The file cannot be opened.
    /// - [`ErrorKind::Corrupt`] if it is not a database.
    /// - [`ErrorKind::Unsupported`] on a network file system, or in a forked child of a process
    ///   that used a `SQLite` file.
    pub fn open(path: &Path) -> Result<Self> {
        refuse_fork().map_err(|failure| failure.into_error(ATTEMPT))?;
        let path = std::path::absolute(path).map(files::plain_name).map_err(|error| {
            Error::new(ErrorKind::Invalid, ATTEMPT, "the path is empty").because(error)
        })?;
        refuse_share(&path).map_err(|failure| failure.into_error(ATTEMPT))?;
        if !path.exists() {
            prepare_directory(&path).map_err(|failure| failure.into_error(ATTEMPT))?;
        }
        // If `path` is a link, the write-ahead log is next to its target.
        let path = files::real_path(&path).unwrap_or(path);
        check_place(&path).map_err(|failure| failure.into_error(ATTEMPT))?;
        Self::of(&path, connect_with_retries)
    }

    fn of(path: &Path, connect: impl Fn(&Path) -> rusqlite::Result<Connection>) -> Result<Self> {
        let inode = || Facts::at(path).map(|found| found.id).ok();
        // `None` if the file does not exist yet.
        let before = inode();
        let connection = connect(path).map_err(|error| failed(path, error))?;
        let files = FilesInUse::by_connection(FileIdentity::at(path));
        let files = files.filter(|_| before.is_none() || before == inode());
        let files = Arc::new(files.ok_or_else(|| replaced(path))?);
        Ok(Self { path: path.into(), connection: Arc::new(Mutex::new(connection)), files })
    }

    /// Returns the path of the user's default ledger, `fences.db` in leasehold's state directory.
    ///
    /// # Errors
    ///
    /// [`ErrorKind::Invalid`] if there is no state directory.
    pub fn default_path() -> Result<PathBuf> {
        let store = crate::stores::Sqlite::new("sqlite:")?;
        Ok(store.path().with_file_name("fences.db"))
    }

    /// The blocking version of [`Ledger::advance`].
    ///
    /// # Errors
    ///
    /// Do not write after any error.
    ///
    /// - [`ErrorKind::Stale`] for a lower token.
    /// - [`ErrorKind::Invalid`] for a token above 2^63 − 1.
    /// - [`ErrorKind::Corrupt`] if the ledger is corrupt or has a newer format.
    pub fn advance_blocking(&self, resource: &str, token: Fence) -> Result<()> {
        refuse_fork().map_err(|failure| failure.into_error(ATTEMPT))?;
        let mut connection = self.connection.lock();
        let number = i64::try_from(token.get()).map_err(|_| {
            let detail = format!("{token} is larger than 2^63 - 1, so no store can have issued it");
            Error::new(ErrorKind::Invalid, ATTEMPT, detail)
        })?;
        let greatest = advance(&mut connection, resource, number);
        let greatest = greatest.map_err(|error| failed(&self.path, error))?;
        let greatest = greatest.map_err(|format| newer(&self.path, format))?;
        // Check last, to also detect a replacement while waiting for other writers.
        if !self.files.are_still_at(&self.path) {
            return Err(replaced(&self.path));
        }
        token
            .check(resource, greatest.and_then(|seen| seen.try_into().ok()).map(Fence::new))
            .map_err(Error::from)
    }
}

#[async_trait]
impl Ledger for SqliteLedger {
    async fn advance(&self, resource: &str, token: Fence) -> Result<()> {
        let (ledger, resource) = (self.clone(), resource.to_owned());
        let runtime = tokio::runtime::Handle::try_current().map_err(|error| {
            let detail = "no tokio runtime is running. Use `advance_blocking` outside a runtime";
            Error::new(ErrorKind::Invalid, ATTEMPT, detail).because(error)
        })?;
        let advanced = runtime.spawn_blocking(move || ledger.advance_blocking(&resource, token));
        advanced.await.unwrap_or_else(|error| {
            let detail = "the ledger's writer thread has stopped";
            Err(Error::new(ErrorKind::Unavailable, ATTEMPT, detail).because(error))
        })
    }
}

impl fmt::Debug for SqliteLedger {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("SqliteLedger").field(&self.path).finish()
    }
}

/// `SQLite`'s busy timeout does not cover a journal mode change, so this retries while another
/// process is creating the file.
fn connect_with_retries(path: &Path) -> rusqlite::Result<Connection> {
    for _ in 0..BUSY_TIMEOUT.as_millis() / RETRY_INTERVAL.as_millis() {
        match connect(path) {
            Err(error) if error.sqlite_error_code() == Some(ErrorCode::DatabaseBusy) => {
                std::thread::sleep(RETRY_INTERVAL);
            }
            connected => return connected,
        }
    }
    connect(path)
}

fn connect(path: &Path) -> rusqlite::Result<Connection> {
    let connection = Connection::open(sqlite::prepare(path))?;
    connection.execute_batch(sqlite::SYNC_SETTINGS)?;
    connection.busy_timeout(BUSY_TIMEOUT)?;
    connection.pragma_update_and_check(None, "journal_mode", "wal", |_| Ok(()))?;
    connection.pragma_update(None, "synchronous", "full")?;
    if format_of(&connection)? <= FORMAT {
        connection.execute_batch(sql::SQLITE)?;
    }
    Ok(connection)
}

fn format_of(connection: &Connection) -> rusqlite::Result<i64> {
    let is_marked = "SELECT 1 FROM sqlite_schema WHERE name = 'leasehold_fences_format'";
    if !connection.prepare_cached(is_marked)?.exists([])? {
        return Ok(FORMAT);
    }
    connection.query_row("SELECT format FROM leasehold_fences_format", [], |row| row.get(0))
}

/// Records `token`, or returns the higher token already seen. The inner error is a newer format's
/// version.
fn advance(
    connection: &mut Connection,
    resource: &str,
    token: i64,
) -> rusqlite::Result<Result<Option<i64>, i64>> {
    let transaction = connection.transaction_with_behavior(TransactionBehavior::Immediate)?;
    let format = format_of(&transaction)?;
    if format > FORMAT {
        return Ok(Err(format));
    }
    let greatest: Option<i64> = transaction
        .prepare_cached("SELECT fence FROM leasehold_fences WHERE resource = ?1")?
        .query_row([resource], |row| row.get(0))
        .optional()?;
    if greatest.is_some_and(|greatest| greatest > token) {
        return Ok(Ok(greatest));
    }
    // The view would also reject a stale token, but without reporting the highest one.
    transaction
        .prepare_cached("INSERT INTO leasehold_fence (resource, token) VALUES (?1, ?2)")?
        .execute((resource, token))?;
    transaction.commit()?;
    Ok(Ok(None))
}

fn newer(path: &Path, format: i64) -> Error {
    let detail = format!(
        "the ledger {} has format {format}, but this version only supports format {FORMAT}. \
         Upgrade leasehold",
        path.display()
    );
    Error::new(ErrorKind::Corrupt, ATTEMPT, detail)
}

fn replaced(path: &Path) -> Error {
    let detail = format!(
        "the ledger {}, or its -wal or -shm file, was removed or replaced while in use, so writes \
         by other processes are no longer visible. Drop all its handles in this process, and \
         reopen it",
        path.display()
    );
    Error::new(ErrorKind::Unavailable, ATTEMPT, detail)
}

fn failed(path: &Path, error: rusqlite::Error) -> Error {
    let kind = match error.sqlite_error_code() {
        // No error code means that a stored value is not a valid token.
        None | Some(ErrorCode::NotADatabase | ErrorCode::DatabaseCorrupt) => ErrorKind::Corrupt,
        Some(ErrorCode::DiskFull) => ErrorKind::Full,
        Some(ErrorCode::PermissionDenied | ErrorCode::ReadOnly | ErrorCode::CannotOpen) => {
            ErrorKind::Denied
        }
        _ => ErrorKind::Unavailable,
    };
    let shown = path.display();
    let detail = if kind == ErrorKind::Corrupt {
        format!(
            "the ledger {shown} is corrupt, or the path is wrong. Repair the file instead of \
             replacing it, because a new ledger would accept stale writers"
        )
    } else {
        format!("the ledger {shown} cannot be used")
    };
    Error::new(kind, ATTEMPT, detail).because(error)
}

#[cfg(test)]
#[cfg(unix)]
mod tests {
    use super::*;

    /// Its connection would write to a file that no other process reads.
    #[test]
    fn open_fails_if_the_file_is_replaced_while_opening() {
        let directory = tempfile::tempdir().unwrap();
        let [path, other] = ["one.db", "other.db"].map(|name| directory.path().join(name));
        for path in [&path, &other] {
            drop(connect(path).unwrap());
        }
        let opened = SqliteLedger::of(&path, |path| {
            let connection = connect(path)?;
            std::fs::rename(&other, path).unwrap();
            Ok(connection)
        });
        assert_eq!(opened.unwrap_err().kind(), ErrorKind::Unavailable);
    }

    /// `SQLite` gives both connections the same shared memory, so the second would accept tokens
    /// that other processes reject.
    #[test]
    fn open_fails_while_another_ledger_uses_deleted_files() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("fences.db");
        let old = SqliteLedger::open(&path).unwrap();
        std::fs::remove_file(directory.path().join("fences.db-shm")).unwrap();
        assert_eq!(SqliteLedger::open(&path).unwrap_err().kind(), ErrorKind::Unavailable);
        drop(old);
        SqliteLedger::open(&path).unwrap();
    }
}
