//! `Wire` is the database connection and its current transaction. Only this module and its
//! submodules use the SQLite driver.
//!
//! Every operation takes `now` as an argument. It is read while holding the write lock, so
//! transactions make their decisions in timestamp order.

mod failure;
mod fence;
mod handle_state;
mod migration;
pub(super) mod operations;
mod queue;
mod records;
mod reserve;
mod schema;
mod sessions;
mod wal;

#[cfg(test)]
mod tests;

use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use leasehold_core::{ClaimId, Key, SessionId};
use leasehold_store::error::ErrorKind;
use leasehold_store::mailbox::Mailbox;
use rusqlite::types::FromSql;
use rusqlite::{Connection, OptionalExtension as _, Params, Row};

use self::failure::{NO_SPACE, failure_of, stale_files_error};
use self::fence::Counter;
pub(super) use self::handle_state::HandleState;
pub(super) use self::wal::checkpoint_and_restart;
use super::aux_files::{self, FilesInUse};
use super::boot::Boot;
use super::database_file::DatabaseFile;
use super::failure::Failure;
use super::peers::{DeadPeer, Directory, OwnPeer};
use super::wake::OutgoingWake;

#[derive(Debug, Clone)]
pub(super) struct FileStatus {
    pub(super) journal: String,
    /// `ok`, or the first corruption found.
    pub(super) integrity: String,
    pub(super) pages: u64,
    pub(super) page_size: u64,
}

/// The maximum delay between attempts to take the write lock. Renewals and releases use the shorter
/// one, so they also get ahead of other processes' requests.
const MAX_BACKOFF_MICROS: u64 = 3200;
const URGENT_MAX_BACKOFF_MICROS: u64 = 200;

/// The disk space that must be left after the database grows. The file only reaches its new size at
/// a checkpoint, and other programs may use up space before then.
const MIN_FREE_BYTES: u64 = 128 << 10;

const SYNCED: &str = "PRAGMA synchronous = FULL";
const UNSYNCED: &str = "PRAGMA synchronous = NORMAL";

/// What must be synced to disk before a transaction's caller gets a response. Everything else
/// reaches the disk soon afterwards.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Durability {
    /// Nothing is synced, so the transaction may have no reserved fencing tokens to grant a lock.
    ///
    /// A renewal must not wait for the disk, which the program holding the lock may keep busy for
    /// longer than the lease. A claim that waits for hours must not keep syncing either.
    Nothing,
    /// The fencing token reservation is synced before any token is taken.
    Fences,
    /// Both the reservation and the transaction itself are synced.
    All,
}

#[derive(Debug)]
pub(super) struct Wire {
    conn: Connection,
    _files: FilesInUse,
    /// The longest sleep between attempts to take the write lock, in microseconds. With 0, the
    /// connection spins briefly instead of sleeping.
    max_backoff: Arc<AtomicU64>,
    pub(super) database: DatabaseFile,
    boot: Boot,
    /// The wall clock time at boot in microseconds, computed when the file was opened.
    origin: i64,
    /// How many fencing tokens one synced commit reserves.
    block: i64,
    adopted: bool,
    durable: bool,
    /// When this transaction began, in microseconds since boot.
    began: i64,
    counter: Counter,
    written: i64,
    grants: bool,
    pub(super) directory: Arc<Directory>,
    pub(super) state: HandleState,
    mailbox: Arc<Mailbox>,
    /// A lower bound on the database's size on disk, in pages and excluding the log.
    pages: u64,
    /// Until this time, opening a session skips the sweep for dead sessions.
    swept_until: i64,
    long_queues: LongQueues,
    after: AfterCommit,
}

/// The queues in which a claim recently had `MAX_WAITER_COUNT` waiters ahead of it.
#[derive(Debug, Default)]
struct LongQueues {
    since: i64,
    /// For each key, the first ticket known to have that many waiters ahead.
    tickets: HashMap<Key, i64>,
}

/// Work to do after the commit. A rollback discards it.
#[derive(Debug, Default)]
struct AfterCommit {
    outbox: Vec<OutgoingWake>,
    /// The opened sessions, and whether each is detached.
    opened: Vec<(SessionId, bool)>,
    ended: Vec<SessionId>,
    dead: Vec<DeadPeer>,
    left: Vec<(SessionId, ClaimId)>,
}

impl Wire {
    /// `wall` is the wall clock time in microseconds.
    pub(super) fn open(
        mut database: DatabaseFile,
        boot: Boot,
        wall: i64,
        mailbox: Arc<Mailbox>,
    ) -> Result<Self, Failure> {
        Directory::reject_mismatched_peers(&database)?;
        let max_backoff = Arc::new(AtomicU64::new(MAX_BACKOFF_MICROS));
        let conn = schema::open(&database, &max_backoff)?;
        // The log may be new, if this is the database's first use or the log was removed after the
        // check above.
        database.adopt();
        Directory::reject_mismatched_peers(&database)?;
        let files = FilesInUse::by_connection(database.identity);
        let files = files.ok_or_else(|| stale_files_error(&database.path))?;
        aux_files::grant_wal_access(&database.path, database.users);
        aux_files::preallocate_wal(&database.path);
        let directory = Directory::open(&database)?;
        Ok(Self {
            conn,
            _files: files,
            max_backoff,
            database,
            origin: wall.saturating_sub(boot.micros()),
            boot,
            block: fence::RESERVATION_MICROS,
            adopted: false,
            durable: false,
            began: 0,
            counter: Counter::default(),
            written: 0,
            grants: false,
            directory,
            state: HandleState::default(),
            mailbox,
            pages: 0,
            swept_until: 0,
            long_queues: LongQueues::default(),
            after: AfterCommit::default(),
        })
    }

    /// Closes the connection. Keeps the state unless the file was replaced, because this handle
    /// must appear alive for as long as it may believe that it holds a lock.
    pub(super) fn into_state(self) -> HandleState {
        if self.database.is_still_there() { self.state } else { HandleState::default() }
    }

    pub(super) fn now(&self) -> i64 {
        self.boot.now()
    }

    pub(super) fn set_urgent(&self, urgent: bool) {
        self.max_backoff.store(
            if urgent { URGENT_MAX_BACKOFF_MICROS } else { MAX_BACKOFF_MICROS },
            Ordering::Relaxed,
        );
    }

    /// Takes the write lock. If this fails, nothing was changed.
    pub(super) fn begin(&mut self, durability: Durability) -> Result<(), Failure> {
        self.set_durable(durability == Durability::All)?;
        let ready = self.take_write_lock().and_then(|()| self.prepare_counter(durability));
        if ready.is_err() {
            self.roll_back();
        }
        ready
    }

    /// Takes the write lock if it becomes free almost immediately and nothing needs syncing first.
    /// Errors are left for [`Wire::begin`] to report.
    pub(super) fn try_begin(&mut self, durability: Durability) -> bool {
        self.max_backoff.store(0, Ordering::Relaxed);
        let ready = self
            .set_durable(false)
            .and_then(|()| self.take_write_lock())
            .and_then(|()| self.load_counter(durability));
        self.set_urgent(false);
        let ready = matches!(ready, Ok(true));
        if !ready {
            self.roll_back();
        }
        ready
    }

    /// Sets whether commits are synced. SQLite does not allow this change within a transaction.
    fn set_durable(&mut self, durable: bool) -> Result<(), Failure> {
        if durable != self.durable {
            self.batch(if durable { SYNCED } else { UNSYNCED })?;
            self.durable = durable;
        }
        Ok(())
    }

    /// Checks the file after locking, because it may have been replaced during the wait.
    fn take_write_lock(&self) -> Result<(), Failure> {
        self.run("BEGIN IMMEDIATE", [])?;
        if self.database.is_still_there() {
            return Ok(());
        }
        Err(Failure::new(
            ErrorKind::Unavailable,
            "the file, or its -wal or -shm file, was removed or replaced while in use, so its \
             locks no longer block anyone. It will be reopened for the next request",
        ))
    }

    /// Returns whether the transaction grows the database, and fails if the disk is too full for
    /// that.
    ///
    /// On a full disk, the new pages would fit in the preallocated log but could never be
    /// checkpointed. The log would then run out of space, and renewals would fail too.
    pub(super) fn grows(&mut self) -> Result<bool, Failure> {
        let wanted = u64::from(self.value::<u32>("PRAGMA page_count", [])?);
        if wanted <= self.pages {
            return Ok(false);
        }
        let size = std::fs::metadata(&self.database.path).map_or(0, |file| file.len());
        self.pages = size / schema::PAGE_SIZE;
        if wanted <= self.pages {
            return Ok(false);
        }
        let free =
            leasehold_system::filesystem::free_space(&self.database.path).unwrap_or(u64::MAX);
        if free < (wanted - self.pages) * schema::PAGE_SIZE + MIN_FREE_BYTES {
            return Err(Failure::new(ErrorKind::Full, NO_SPACE));
        }
        Ok(true)
    }

    pub(super) fn commit(&mut self) -> Result<(), Failure> {
        let committed = self.try_commit();
        if committed.is_err() {
            self.roll_back();
            return committed;
        }
        let wakes = std::mem::take(&mut self.after.outbox);
        let address = |peer: &str| self.directory.address(peer);
        super::wake::send(wakes, self.state.name(), address, &self.mailbox);
        for dead in self.after.dead.drain(..) {
            self.directory.remove(&dead.peer);
        }
        for (session, detached) in self.after.opened.drain(..) {
            self.state.open(session, detached);
        }
        for (session, claim) in self.after.left.drain(..) {
            self.state.forget(&session, claim);
        }
        for session in self.after.ended.drain(..) {
            self.state.close(&session);
        }
        if !self.state.is_in_use() {
            self.state.remove_peer();
        }
        Ok(())
    }

    fn try_commit(&mut self) -> Result<(), Failure> {
        // Skip the write if the clock has already passed this transaction's tokens, because the
        // next transaction takes greater ones anyway.
        if self.counter.last > self.written && self.counter.needs_last(self.boot.micros()) {
            self.write_counter(&self.counter)?;
        }
        self.run("COMMIT", [])
    }

    pub(super) fn roll_back(&mut self) {
        self.after = AfterCommit::default();
        if !self.conn.is_autocommit()
            && let Err(failure) = self.run("ROLLBACK", [])
        {
            tracing::warn!(?failure, "a transaction could not be rolled back");
        }
    }

    pub(super) fn is_usable(&self) -> bool {
        self.conn.is_autocommit() && self.database.is_still_there()
    }

    pub(super) fn ensure_peer(&mut self) -> Result<String, Failure> {
        if let Some(peer) = &self.state.peer {
            return Ok(peer.name().to_owned());
        }
        let peer = match OwnPeer::new(&self.directory) {
            // The directory may have been removed.
            Err(failure) if failure.kind == ErrorKind::Unavailable => {
                self.directory = Directory::open(&self.database)?;
                OwnPeer::new(&self.directory)?
            }
            made => made?,
        };
        Ok(self.state.peer.insert(peer).name().to_owned())
    }

    /// Starts receiving wake-ups if a session may need them. Must be called before the commit that
    /// lets other processes send them.
    pub(super) fn listen(&mut self) -> bool {
        let Some(peer) = &mut self.state.peer else {
            return false;
        };
        let listens = peer.listen(&self.mailbox);
        if let Err(error) = &listens {
            tracing::warn!(%error, "no socket for wake-up notifications, so waiters will poll");
        }
        listens.is_ok()
    }

    pub(super) fn file_status(&self) -> Result<FileStatus, Failure> {
        Ok(FileStatus {
            journal: self.value("PRAGMA journal_mode", [])?,
            integrity: self.value("PRAGMA quick_check(1)", [])?,
            pages: self.value::<u32>("PRAGMA page_count", [])?.into(),
            page_size: self.value::<u32>("PRAGMA page_size", [])?.into(),
        })
    }

    fn run(&self, sql: &str, params: impl Params) -> Result<(), Failure> {
        self.change(sql, params).map(drop)
    }

    fn change(&self, sql: &str, params: impl Params) -> Result<usize, Failure> {
        self.conn
            .prepare_cached(sql)
            .and_then(|mut statement| statement.execute(params))
            .map_err(failure_of)
    }

    /// Returns the first column of the first row, or the default if there is no row.
    fn value<T: FromSql + Default>(&self, sql: &str, params: impl Params) -> Result<T, Failure> {
        self.row(sql, params, |row| row.get(0)).map(Option::unwrap_or_default)
    }

    fn row<T>(
        &self,
        sql: &str,
        params: impl Params,
        read: impl FnOnce(&Row<'_>) -> rusqlite::Result<T>,
    ) -> Result<Option<T>, Failure> {
        self.conn
            .prepare_cached(sql)
            .and_then(|mut statement| statement.query_row(params, read).optional())
            .map_err(failure_of)
    }

    fn rows<T>(
        &self,
        sql: &str,
        params: impl Params,
        read: impl FnMut(&Row<'_>) -> rusqlite::Result<T>,
    ) -> Result<Vec<T>, Failure> {
        self.conn
            .prepare_cached(sql)
            .and_then(|mut statement| statement.query_map(params, read)?.collect())
            .map_err(failure_of)
    }

    fn batch(&self, sql: &str) -> Result<(), Failure> {
        self.conn.execute_batch(sql).map_err(failure_of)
    }
}
