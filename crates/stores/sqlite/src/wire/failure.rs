//! Classifies the SQLite driver's errors.

use std::path::Path;

use leasehold_store::error::ErrorKind;
use rusqlite::ErrorCode;

use crate::failure::{Failure, REPAIR_ADVICE};

pub(super) const NO_SPACE: &str = "no space is left on the file's filesystem. Free some disk space";

const NO_ROOM_FOR_SHARED_MEMORY: i32 = rusqlite::ffi::SQLITE_IOERR_SHMSIZE;

const NO_SHARED_MEMORY: i32 = rusqlite::ffi::SQLITE_IOERR_SHMMAP;

/// The shared memory lists a page that is not in the log.
const MISSING_IN_THE_LOG: i32 = rusqlite::ffi::SQLITE_IOERR_SHORT_READ;

/// Reports a corrupt file. The file is not replaced automatically, because that would rerun
/// finished jobs and grant keys that are held.
pub(super) fn damaged(how: &str) -> Failure {
    Failure::new(ErrorKind::Corrupt, format!("the file is corrupt: {how}. {REPAIR_ADVICE}"))
}

/// Classifies an error from opening the file.
///
/// Failing to map the shared memory is permanent here, because some FUSE filesystems do not support
/// it. Once the file is open, the same error means a shortage of memory, which may be temporary.
pub(super) fn open_failure(error: rusqlite::Error) -> Failure {
    if error.sqlite_extended_error_code() != Some(NO_SHARED_MEMORY) {
        return failure_of(error);
    }
    let detail = "the file's filesystem does not support the shared memory that SQLite's WAL \
                  needs. Use a local directory";
    Failure::new(ErrorKind::Unsupported, detail).because(error)
}

pub(super) fn failure_of(error: rusqlite::Error) -> Failure {
    let rusqlite::Error::SqliteFailure(rejection, said) = &error else {
        return damaged("it contains data that leasehold did not write").because(error);
    };
    let damage = match rejection.code {
        ErrorCode::NotADatabase => Some("it is not a SQLite database (check the path)"),
        ErrorCode::DatabaseCorrupt => Some("SQLite cannot read it"),
        // SQLite has no code for a missing table or column.
        _ if said.as_ref().is_some_and(|said| said.starts_with("no such ")) => {
            Some("part of its schema is missing")
        }
        _ => None,
    };
    if let Some(how) = damage {
        return damaged(how).because(error);
    }
    let (kind, detail) = match (rejection.code, rejection.extended_code) {
        (_, NO_ROOM_FOR_SHARED_MEMORY) | (ErrorCode::DiskFull, _) => (ErrorKind::Full, NO_SPACE),
        (ErrorCode::DatabaseBusy | ErrorCode::DatabaseLocked, _) => (
            ErrorKind::Unavailable,
            "another process kept the file locked for 5 s. Check for a suspended process or an \
             unresponsive disk",
        ),
        (ErrorCode::ReadOnly, _) => (
            ErrorKind::Denied,
            "the file or its directory is not writable. Fix the mode, and do not share a file in \
             a directory like /tmp",
        ),
        (ErrorCode::PermissionDenied | ErrorCode::CannotOpen, _) => (
            ErrorKind::Denied,
            "cannot open the file, or its -wal or -shm file. Fix the owner or the mode of all \
             three, and of their directory",
        ),
        (_, MISSING_IN_THE_LOG) => (
            ErrorKind::Unavailable,
            "the -wal file was removed or truncated while in use. Stop all processes that have \
             the -shm file open (fuser lists them)",
        ),
        (ErrorCode::SystemIoFailure, _) => {
            (ErrorKind::Unavailable, "reading or writing the file failed. See the system log")
        }
        _ => (ErrorKind::Unavailable, "SQLite returned an error"),
    };
    let failure = Failure::new(kind, detail);
    // A partly failed write may still turn out complete when the file is read again.
    let failure = if rejection.code == ErrorCode::SystemIoFailure && kind != ErrorKind::Full {
        failure.outcome_unknown()
    } else {
        failure
    };
    failure.because(error)
}

pub(super) fn stale_files_error(path: &Path) -> Failure {
    Failure::new(
        ErrorKind::Unavailable,
        format!(
            "the -wal or -shm file of {} was removed or replaced, and another client in this \
             process still has the old one open. Use that client once, or drop it",
            path.display()
        ),
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Otherwise a client would wait forever on such a filesystem.
    #[test]
    fn a_filesystem_without_shared_memory_ends_the_wait() {
        let error = |code| rusqlite::Error::SqliteFailure(rusqlite::ffi::Error::new(code), None);
        let failure = open_failure(error(NO_SHARED_MEMORY));
        assert_eq!(failure.kind, ErrorKind::Unsupported);
        assert_eq!(failure_of(error(NO_SHARED_MEMORY)).kind, ErrorKind::Unavailable);
        let full = open_failure(error(NO_ROOM_FOR_SHARED_MEMORY));
        assert_eq!(full.kind, ErrorKind::Full);
    }
}
