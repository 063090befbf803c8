//! Fences writes to a file, using a sidecar file for the token.
//!
//! `FILE.fence` stores the highest fencing token seen. [`write()`] checks and updates it and
//! replaces `FILE`, all while locking `FILE.fence.lock`. [`guarded`] runs other work under that
//! lock.
//!
//! - The token is synced to disk before the write starts, and the new file before it is renamed. A
//!   crash at any point leaves the complete old or new file, and no older holder is accepted.
//! - The file lock (`flock`, `LockFileEx`) is released when its process exits. A *stopped* process
//!   keeps it, so other writers wait until that process resumes or is killed.
//! - All writers must run on one machine, and use this module or `leasehold fence write`. There is
//!   no protection on file systems that do not propagate `flock`, such as some network file systems
//!   and Docker Desktop host mounts.
//! - If `FILE` is a symbolic link, its target is written, and all links to it share one token. A
//!   replaced file keeps its permissions but gets a new inode, so hard links keep the old contents.
//! - A corrupt `FILE.fence` rejects all writers. Deleting it forgets the highest token.
//! - If `FILE.fence.lock` is deleted during a write, the next writer does not wait, and the first
//!   gets an error. Keep `FILE` out of directories that are cleaned automatically, such as `/tmp`.
//! - Windows cannot replace an open file. [`write()`] waits ten seconds for readers, and then
//!   fails, leaving the new token and the old file.
//!
//! ```
//! use leasehold::Fence;
//! use leasehold::fence::file;
//!
//! # let directory = tempfile::tempdir().unwrap();
//! # let path = directory.path().join("report.txt");
//! file::write(&path, Fence::new(34), b"new")?; // guard.fence()
//! let error = file::write(&path, Fence::new(33), b"old").unwrap_err();
//! assert_eq!(error.stale_fence().unwrap().greatest, Fence::new(34));
//! assert_eq!(std::fs::read(&path).unwrap(), b"new");
//! # Ok::<(), leasehold::Error>(())
//! ```

use std::ffi::OsString;
use std::fs::{self, File};
use std::io::{self, Read};
use std::path::{Path, PathBuf};

use leasehold_core::Fence;
use leasehold_store::error::{Error, ErrorKind, Result};
use leasehold_system::files::{self, Facts};

const ATTEMPT: &str = "perform a fenced write";

/// `FILE.fence` contains a decimal number and a newline. Future formats start with this prefix and
/// their version, from 2.
const NEWER_FORMAT_PREFIX: &[u8] = b"leasehold-fence/";

/// Replaces the contents of `path`, unless it has seen a higher token. This call blocks.
///
/// # Errors
///
/// [`ErrorKind::Stale`] for a stale token, in which case nothing changed. Other errors may leave
/// the new token with the old file.
pub fn write(path: &Path, token: Fence, contents: &[u8]) -> Result<()> {
    write_from(path, token, contents)
}

/// Like [`write()`], but streams the contents. Other writers wait until `contents` has been read.
///
/// # Errors
///
/// The same as [`write()`]. If reading fails, the old file stays.
pub fn write_from(path: &Path, token: Fence, contents: impl Read) -> Result<()> {
    guarded(path, token, |path| replace(path, &with_suffix(path, ".fence.data"), contents))
}

/// Runs `work` with exclusive access to `path`, unless it has seen a higher token. Lower tokens are
/// rejected from then on. This call blocks.
///
/// `path` need not exist, and may stand for another resource. `work` receives it with symbolic
/// links resolved, and is responsible for its own crash safety.
///
/// # Errors
///
/// - [`ErrorKind::Stale`] for a stale token, in which case `work` did not run.
/// - Any error from `work`. The new token stays recorded.
/// - [`ErrorKind::Unavailable`] if the lock file was deleted, so that other writers may have run
///   concurrently.
pub fn guarded<T>(
    path: &Path,
    token: Fence,
    work: impl FnOnce(&Path) -> io::Result<T>,
) -> Result<T> {
    let path = &resolve(path).map_err(|error| failed(path, error))?;
    let named = |error| failed(path, error);
    let mut lock = wait_for_lock(path).map_err(named)?;
    if is_deleted(&lock).map_err(named)? {
        // The file was deleted while we waited, so other processes are locking a new one.
        lock = wait_for_lock(path).map_err(named)?;
    }
    let kept = with_suffix(path, ".fence");
    let greatest = read(&kept)?;
    token.check(&path.display().to_string(), greatest)?;
    // Record the token first. Otherwise, after a crash, an older holder could overwrite the work.
    if greatest != Some(token) {
        replace(&kept, &with_suffix(path, ".fence.next"), format!("{token}\n").as_bytes())
            .map_err(named)?;
    }
    let done = work(path).map_err(named)?;
    if is_deleted(&lock).map_err(named)? {
        let detail = format!(
            "{}.fence.lock was deleted during the write, so another process may have written at \
             the same time. Check the file, and write it again",
            path.display()
        );
        return Err(Error::new(ErrorKind::Unavailable, ATTEMPT, detail).outcome_unknown());
    }
    Ok(done)
    // Closing the file releases the lock.
}

fn wait_for_lock(path: &Path) -> io::Result<File> {
    let file = files::open_lock_file(&with_suffix(path, ".fence.lock"))?;
    file.lock()?;
    Ok(file)
}

fn is_deleted(file: &File) -> io::Result<bool> {
    Ok(Facts::of(file)?.links == 0)
}

/// Returns the highest token that `path` has seen, without locking.
///
/// # Errors
///
/// [`ErrorKind::Corrupt`] if `FILE.fence` is corrupt.
pub fn greatest(path: &Path) -> Result<Option<Fence>> {
    let path = resolve(path).map_err(|error| failed(path, error))?;
    read(&with_suffix(&path, ".fence"))
}

fn read(kept: &Path) -> Result<Option<Fence>> {
    let text = match fs::read(kept) {
        Ok(text) => text,
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
        Err(error) => return Err(failed(kept, error)),
    };
    // Without its newline, the number may be truncated.
    let fence = text.strip_suffix(b"\n").and_then(|text| str::from_utf8(text).ok()?.parse().ok());
    fence.map(Some).ok_or_else(|| {
        let kept = kept.display();
        let detail = if text.starts_with(NEWER_FORMAT_PREFIX) {
            format!("{kept} was written by a newer version of leasehold. Upgrade leasehold")
        } else {
            format!(
                "{kept} is corrupt. Acquire the lock, and write its fencing token and a newline \
                 to this file. Do not delete the file, or stale writers would be accepted"
            )
        };
        Error::new(ErrorKind::Corrupt, ATTEMPT, detail)
    })
}

/// Atomically replaces `path`.
fn replace(path: &Path, temp_path: &Path, mut contents: impl Read) -> io::Result<()> {
    let exists = match fs::metadata(path) {
        Ok(old) if old.is_file() => true,
        Ok(_) => {
            let detail = "it is not a regular file, so it cannot be replaced";
            return Err(io::Error::new(io::ErrorKind::InvalidInput, detail));
        }
        Err(error) if error.kind() == io::ErrorKind::NotFound => false,
        Err(error) => return Err(error),
    };
    // Overwrites any leftover from a crash.
    let mut file = File::create(temp_path)?;
    let write = move || {
        if exists {
            files::copy_rights(path, &file, temp_path)?;
        }
        io::copy(&mut contents, &mut file)?;
        file.sync_all()?;
        drop(file);
        files::replace(temp_path, path)
    };
    write().inspect_err(|_| {
        // A partial file would keep a full disk full.
        let _ = fs::remove_file(temp_path);
    })
}

/// Resolves symbolic links, so that each file has one token.
fn resolve(path: &Path) -> io::Result<PathBuf> {
    match files::real_path(path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => {
            if path.is_symlink() {
                return Err(io::Error::new(
                    error.kind(),
                    "the symbolic link's target does not exist",
                ));
            }
            // On Windows, this also strips insignificant dots and spaces.
            let path = std::path::absolute(path)?;
            let name = path.file_name().ok_or(io::ErrorKind::InvalidInput)?;
            Ok(files::real_path(path.parent().unwrap_or(Path::new("/")))?.join(name))
        }
        found => found,
    }
}

fn with_suffix(path: &Path, ending: &str) -> PathBuf {
    let mut name = OsString::from(path);
    name.push(ending);
    name.into()
}

fn failed(path: &Path, error: io::Error) -> Error {
    let kind = match error.kind() {
        io::ErrorKind::PermissionDenied | io::ErrorKind::ReadOnlyFilesystem => ErrorKind::Denied,
        io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded | io::ErrorKind::FileTooLarge => {
            ErrorKind::Full
        }
        io::ErrorKind::NotFound
        | io::ErrorKind::NotADirectory
        | io::ErrorKind::IsADirectory
        | io::ErrorKind::InvalidFilename
        | io::ErrorKind::InvalidInput => ErrorKind::Invalid,
        _ => ErrorKind::Unavailable,
    };
    let detail = format!("cannot write {}, or its .fence or .fence.lock file", path.display());
    Error::new(kind, ATTEMPT, detail).because(error)
}

#[cfg(test)]
#[cfg(unix)]
mod tests {
    use std::os::unix::fs::{MetadataExt as _, PermissionsExt as _, symlink};

    use proptest::prelude::*;
    use proptest::sample::select;

    use super::*;

    proptest! {
        #![proptest_config(ProptestConfig {
            failure_persistence: None,
            ..ProptestConfig::default()
        })]

        /// Only the exact format that this module writes is accepted.
        #[test]
        fn any_fence_file_parses_exactly_or_is_corrupt(
            text in proptest::collection::vec(select(b"0123456789\n -\xff".to_vec()), 0..22),
        ) {
            let directory = tempfile::tempdir().unwrap();
            let path = directory.path().join("f");
            fs::write(with_suffix(&path, ".fence"), &text).unwrap();
            match greatest(&path) {
                Ok(seen) => assert_eq!(format!("{}\n", seen.unwrap()).as_bytes(), text),
                Err(error) => assert_eq!(error.kind(), ErrorKind::Corrupt),
            }
        }
    }

    #[test]
    fn a_corrupt_fence_file_rejects_all_writers() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("f");
        for garbled in ["", "3", "x\n", "-1\n", "99999999999999999999999\n"] {
            fs::write(with_suffix(&path, ".fence"), garbled).unwrap();
            let error = write(&path, Fence::new(u64::MAX), b"new").unwrap_err();
            assert_eq!(error.kind(), ErrorKind::Corrupt, "{garbled:?}");
            assert!(!path.exists());
        }
        // An unreadable file must also reject writers.
        fs::remove_file(with_suffix(&path, ".fence")).unwrap();
        fs::create_dir(with_suffix(&path, ".fence")).unwrap();
        write(&path, Fence::new(u64::MAX), b"new").unwrap_err();
        assert!(!path.exists());
        assert!(greatest(&path).is_err());
    }

    #[test]
    fn a_symlink_shares_its_targets_fence() {
        let directory = tempfile::tempdir().unwrap();
        let [path, link] = ["f", "link"].map(|name| directory.path().join(name));
        write(&path, Fence::new(5), b"five").unwrap();
        symlink(&path, &link).unwrap();
        fs::set_permissions(&path, fs::Permissions::from_mode(0o640)).unwrap();
        let error = write(&link, Fence::new(4), b"four").unwrap_err();
        assert_eq!(error.stale_fence().unwrap().greatest, Fence::new(5));
        write(&link, Fence::new(6), b"six").unwrap();
        assert!(link.is_symlink());
        assert_eq!(fs::read(&path).unwrap(), b"six");
        assert_eq!(fs::metadata(&path).unwrap().permissions().mode() & 0o777, 0o640);
        assert_eq!(greatest(&path).unwrap(), Some(Fence::new(6)));
    }

    /// Only root can change a file's owner, so the owner check is trivial for other users.
    #[test]
    fn a_write_keeps_the_owner_and_rejects_a_pipe() {
        let directory = tempfile::tempdir().unwrap();
        let [path, pipe] = ["f", "pipe"].map(|name| directory.path().join(name));
        write(&path, Fence::new(5), b"five").unwrap();
        let _ = std::os::unix::fs::chown(&path, Some(1234), Some(1234));
        let owner = |path: &Path| fs::metadata(path).map(|data| (data.uid(), data.gid())).unwrap();
        let before = owner(&path);
        write(&path, Fence::new(6), b"six").unwrap();
        assert_eq!(owner(&path), before);
        let status = std::process::Command::new("mkfifo").arg(&pipe).status().unwrap();
        assert!(status.success());
        assert_eq!(write(&pipe, Fence::new(7), b"").unwrap_err().kind(), ErrorKind::Invalid);
        assert!(!fs::metadata(&pipe).unwrap().is_file(), "the pipe was replaced");
    }

    #[test]
    fn temporary_files_left_by_a_crash_are_harmless() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("f");
        for suffix in [".fence.next", ".fence.data"] {
            fs::write(with_suffix(&path, suffix), "half of something much longer").unwrap();
        }
        write(&path, Fence::new(7), b"seven").unwrap();
        assert_eq!(fs::read(&path).unwrap(), b"seven");
        assert_eq!(greatest(&path).unwrap(), Some(Fence::new(7)));
    }

    #[test]
    fn a_write_replaces_the_file_atomically() {
        let directory = tempfile::tempdir().unwrap();
        let [path, before] = ["f", "before"].map(|name| directory.path().join(name));
        write(&path, Fence::new(7), b"seven").unwrap();
        // The link stands in for a reader that has the old file open.
        fs::hard_link(&path, &before).unwrap();
        write(&path, Fence::new(8), b"8").unwrap();
        assert_eq!(fs::read(&before).unwrap(), b"seven");
        assert_eq!(fs::read(&path).unwrap(), b"8");
    }

    #[test]
    fn a_failed_write_still_advances_the_fence() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("f");
        let failing = guarded(&path, Fence::new(7), |_| Err::<(), _>(io::ErrorKind::Other.into()));
        assert!(failing.is_err());
        assert_eq!(write(&path, Fence::new(6), b"").unwrap_err().kind(), ErrorKind::Stale);
        // Another process would create its own lock file and not wait.
        let unlocked =
            guarded(&path, Fence::new(8), |path| fs::remove_file(with_suffix(path, ".fence.lock")));
        assert_eq!(unlocked.unwrap_err().kind(), ErrorKind::Unavailable);
        let missing = directory.path().join("no/such/directory");
        assert_eq!(write(&missing, Fence::new(1), b"").unwrap_err().kind(), ErrorKind::Invalid);
    }

    /// Otherwise it would run concurrently with the next writer, and then fail.
    #[cfg(target_os = "linux")]
    #[test]
    fn a_writer_waiting_on_a_deleted_lock_file_reopens_it() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("f");
        let is_waiting = || {
            let pid = format!(" {} ", std::process::id());
            let locks = fs::read_to_string("/proc/locks").unwrap();
            locks.lines().any(|lock| lock.contains("-> FLOCK") && lock.contains(&pid))
        };
        let mut next = None;
        let first = guarded(&path, Fence::new(7), |path| {
            let path = path.to_owned();
            let lock = with_suffix(&path, ".fence.lock");
            next = Some(std::thread::spawn(move || write(&path, Fence::new(8), b"eight")));
            while !is_waiting() {
                std::thread::yield_now();
            }
            fs::remove_file(lock)
        });
        assert_eq!(first.unwrap_err().kind(), ErrorKind::Unavailable);
        next.unwrap().join().unwrap().unwrap();
    }
}
