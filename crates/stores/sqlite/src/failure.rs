//! The store's failure type, and the classification of filesystem errors.

use std::io;
use std::path::Path;

use leasehold_store::error::ErrorKind;

/// A failure that can be reported to every command of a batch.
pub(super) type Failure = leasehold_store::failure::Failure;

pub(super) const REPAIR_ADVICE: &str = "Do not delete it, because it records which jobs are done \
                                 and which keys are held. Stop all processes that use it, and \
                                 follow \"A damaged file\" on leasehold's SQLite page";

#[easy_ext::ext(FailureExt)]
pub(crate) impl Failure {
    /// Classifies a failed system call on `path`. `doing` completes "could not …".
    fn io(doing: &str, path: &Path, error: io::Error) -> Self {
        let (kind, advice) = match error.kind() {
            io::ErrorKind::PermissionDenied => {
                (ErrorKind::Denied, "this user has no permission. Fix the owner or the mode")
            }
            io::ErrorKind::ReadOnlyFilesystem => {
                (ErrorKind::Denied, "the filesystem is mounted read-only. Remount it as writable")
            }
            io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded => {
                (ErrorKind::Full, "no space is left. Free some disk space")
            }
            io::ErrorKind::NotADirectory
            | io::ErrorKind::IsADirectory
            | io::ErrorKind::InvalidInput
            | io::ErrorKind::Unsupported
            | io::ErrorKind::InvalidFilename => {
                (ErrorKind::Invalid, "the path is invalid. Correct it")
            }
            _ if leasehold_system::files::is_link_loop(&error) => {
                (ErrorKind::Invalid, "its symbolic links form a loop. Correct them")
            }
            _ => (ErrorKind::Unavailable, "an I/O error occurred"),
        };
        Self::new(kind, format!("could not {doing} {}: {advice}", path.display())).because(error)
    }
}
