//! The files beside the database that belong to it: `SQLite`'s log and shared memory, and the
//! directory of the peers. Processes share locks only if they share all of these files. So each
//! handle knows which files it uses, and the name of its peer tells the other processes.

use std::ffi::OsString;
use std::fmt;
#[cfg(target_os = "linux")]
use std::fs::OpenOptions;
use std::fs::{Metadata, Permissions};
use std::io;
#[cfg(target_os = "linux")]
use std::os::fd::OwnedFd;
use std::os::unix::fs::{MetadataExt as _, PermissionsExt as _, lchown};
use std::path::{Path, PathBuf};
use std::time::Duration;

use leasehold_store::error::ErrorKind;
use parking_lot::Mutex;
use rustix::fs::{Access, AtFlags, CWD, accessat};
use rustix::io::Errno;

use super::failure::Failure;

const LOG: &str = "-wal";
const SHARED: &str = "-shm";
const PEERS: &str = "-peers";

/// The database, its log and its shared memory, by their inode numbers, with 0 for a missing file.
/// An inode number is not used again while a process has the file open.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct FileIdentity {
    device: u64,
    file: u64,
    log: u64,
    shared: u64,
}

impl FileIdentity {
    /// The files that are at `path` and beside it now.
    #[must_use]
    pub fn at(path: &Path) -> Self {
        let [log, shared] = [LOG, SHARED].map(|suffix| inode_beside(path, suffix));
        let found = std::fs::metadata(path);
        let (device, file) = found.map_or((0, 0), |found| (found.dev(), found.ino()));
        Self { device, file, log, shared }
    }

    /// Whether one of the `others` is the same database with other files beside it.
    fn replace_any_of(self, others: &[Self]) -> bool {
        let is_same = |other: &&Self| (other.device, other.file) == (self.device, self.file);
        others.iter().filter(is_same).any(|other| *other != self)
    }

    /// Whether `found` is the database itself. The files beside it do not matter.
    pub(super) fn is_of(self, found: &Metadata) -> bool {
        (self.device, self.file) == (found.dev(), found.ino())
    }
}

/// The files that the connections of this process use.
static IN_USE: Mutex<Vec<FileIdentity>> = Mutex::new(Vec::new());

/// Says which files a connection uses. It must be dropped after the connection.
///
/// In a process, all connections to a database have the same shared memory: `SQLite` finds it by
/// the inode of the database (`unixShmNode`). So if the shared memory was replaced, a new
/// connection still gets the old one as long as an old connection is open. It would not see the
/// locks of other processes.
#[derive(Debug)]
pub struct FilesInUse(FileIdentity);

impl FilesInUse {
    /// `None` if an older connection uses the same database with other files beside it.
    pub fn by_connection(files: FileIdentity) -> Option<Self> {
        let mut all = IN_USE.lock();
        if files.replace_any_of(&all) {
            return None;
        }
        all.push(files);
        Some(Self(files))
    }

    /// Whether a connection uses the database at `path` with other files than those beside it now.
    pub(super) fn are_replaced_at(path: &Path) -> bool {
        let all = IN_USE.lock();
        // The files are looked at under the lock, because another thread may be making them.
        FileIdentity::at(path).replace_any_of(&all)
    }

    /// Whether these files are still at `path` and beside it.
    #[must_use]
    pub fn are_still_at(&self, path: &Path) -> bool {
        FileIdentity::at(path) == self.0
    }
}

impl Drop for FilesInUse {
    fn drop(&mut self) {
        let mut all = IN_USE.lock();
        if let Some(at) = all.iter().position(|files| *files == self.0) {
            all.swap_remove(at);
        }
    }
}

fn inode_beside(path: &Path, suffix: &str) -> u64 {
    std::fs::symlink_metadata(with_suffix(path, suffix)).map_or(0, |found| found.ino())
}

/// The form at the end of the names of peers.
impl fmt::Display for FileIdentity {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "-{:x}-{:x}-{:x}", self.file, self.log, self.shared)
    }
}

/// The directory of the peers of the database at `path`.
pub(super) fn peers(path: &Path) -> PathBuf {
    with_suffix(path, PEERS)
}

/// The file beside `path` with this suffix.
pub(super) fn with_suffix(path: &Path, suffix: &str) -> PathBuf {
    let mut name = OsString::from(path);
    name.push(suffix);
    name.into()
}

/// A file beside the database that is older than this has its final owner and mode.
const FINAL: Duration = Duration::from_secs(10);

/// Whether a user that was refused may get the permission in a moment. `SQLite` makes the log and
/// the shared memory for their maker alone, who then gives them to the other users. The database
/// itself has its final owner and mode from the beginning.
pub(super) fn are_being_made(path: &Path) -> bool {
    let writes = accessat(CWD, path, Access::WRITE_OK, AtFlags::EACCESS);
    let is_final = matches!(writes, Err(Errno::ACCESS | Errno::ROFS));
    !is_final && [LOG, SHARED, PEERS].iter().any(|suffix| is_new(&with_suffix(path, suffix)))
}

fn is_new(path: &Path) -> bool {
    match std::fs::symlink_metadata(path).and_then(|found| found.created()) {
        Ok(made) => made.elapsed().is_ok_and(|age| age < FINAL),
        // Some filesystems do not keep this time.
        Err(error) => error.kind() != io::ErrorKind::NotFound,
    }
}

/// The users that may write to a database. The files beside it are for them, and for nobody else.
///
/// A user that may read a file can hold locks on it. On the shared memory, such a lock would stop
/// everybody. On the file of a dead peer, it would make the peer look alive.
#[derive(Debug, Clone, Copy)]
pub(super) struct DatabaseUsers {
    pub(super) owner: u32,
    group: u32,
    /// The mode of the files beside the database.
    pub(super) mode: u32,
}

impl DatabaseUsers {
    pub(super) fn of(database: &Metadata) -> Self {
        let mode = for_writers(database.mode());
        Self { owner: database.uid(), group: database.gid(), mode }
    }

    /// Whether the group may write to the database.
    pub(super) const fn are_a_group(self) -> bool {
        self.mode & 0o020 != 0
    }

    /// Whether every user may write to the database.
    pub(super) const fn are_everybody(self) -> bool {
        self.mode & 0o002 != 0
    }

    /// Gives them a file beside the database, with this mode.
    pub(super) fn hand_over(self, path: &Path, mode: u32) -> io::Result<()> {
        let found = std::fs::symlink_metadata(path)?;
        if self.are_a_group()
            && found.gid() != self.group
            && let Err(error) = lchown(path, None, Some(self.group))
        {
            tracing::warn!(
                %error,
                file = %path.display(),
                "others of the group of the database cannot use this file beside it"
            );
        }
        if found.mode() & 0o7777 == mode { Ok(()) } else { set_mode(path, mode) }
    }

    /// Gives them the files that `SQLite` made beside the database at `path`.
    pub(super) fn hand_over_log(self, path: &Path) {
        for part in [LOG, SHARED].map(|suffix| with_suffix(path, suffix)) {
            if let Err(error) = self.hand_over(&part, self.mode) {
                tracing::debug!(%error, file = %part.display(), "its mode stays as it is");
            }
        }
    }
}

/// The mode with all permissions for users that may write, and none for the others.
const fn for_writers(mode: u32) -> u32 {
    let writes = mode & 0o222;
    writes | writes << 1
}

/// Sets the mode of a file beside the database, whatever the umask is.
///
/// A link is not followed. Another user may have put it there, and this process may be root.
pub(super) fn set_mode(path: &Path, mode: u32) -> io::Result<()> {
    #[cfg(target_os = "linux")]
    let (_open, path) = name_by_descriptor(path)?;
    std::fs::set_permissions(path, Permissions::from_mode(mode))
}

/// Opens a file only to name it, and does not follow a link. The descriptor has no part in locks,
/// so closing it drops no lock.
#[cfg(target_os = "linux")]
fn name_by_descriptor(path: &Path) -> io::Result<(OwnedFd, PathBuf)> {
    use std::os::fd::AsRawFd as _;

    use rustix::fs::{Mode, OFlags};
    let flags = OFlags::PATH | OFlags::NOFOLLOW | OFlags::CLOEXEC;
    let open = rustix::fs::open(path, flags, Mode::empty())?;
    let name = Path::new("/proc/self/fd").join(open.as_raw_fd().to_string());
    Ok((open, name))
}

/// The room that the log may need until `SQLite` begins it anew, including one large transaction.
const ROOM: u64 = 512 << 10;

/// Keeps room on the disk for the log, because renewals and releases are written there, and a full
/// disk must not end a hold. Some filesystems cannot keep room for a file. There renewals and
/// releases fail like everything else.
pub(super) fn keep_room(path: &Path) {
    let log = with_suffix(path, LOG);
    if std::fs::metadata(&log).is_ok_and(|found| found.blocks() * 512 >= ROOM) {
        return;
    }
    if let Err(error) = reserve(&log) {
        tracing::debug!(%error, file = %log.display(), "no room can be kept for the log");
    }
}

/// `SQLite` has no locks on its log, so closing another descriptor of it drops no lock.
#[cfg(target_os = "linux")]
fn reserve(log: &Path) -> io::Result<()> {
    use rustix::fs::{FallocateFlags, fallocate};
    let log = OpenOptions::new().write(true).open(log)?;
    Ok(fallocate(log, FallocateFlags::KEEP_SIZE, 0, ROOM)?)
}

#[cfg(not(target_os = "linux"))]
fn reserve(_log: &Path) -> io::Result<()> {
    Err(io::ErrorKind::Unsupported.into())
}

/// Refuses a database whose files are on different mounts, or behind links. Another process could
/// use the same database with other files beside it, and neither process would see the locks of the
/// other.
pub(super) fn check(path: &Path) -> Result<(), Failure> {
    let directory = path.parent().unwrap_or(Path::new("/"));
    let home = mount_of(directory);
    for part in ["", LOG, SHARED, PEERS].map(|suffix| with_suffix(path, suffix)) {
        if part.is_symlink() {
            return Err(Failure::new(
                ErrorKind::Invalid,
                format!(
                    "{} is a symbolic link, and must lie beside the database itself; remove the link",
                    part.display()
                ),
            ));
        }
        let mount = mount_of(&part);
        if mount.is_some() && mount != home {
            return Err(Failure::new(
                ErrorKind::Invalid,
                format!(
                    "{} is mounted apart from its directory, so processes that see it elsewhere have \
                     other files beside it, and are not excluded; mount the directory {} as a whole",
                    part.display(),
                    directory.display()
                ),
            ));
        }
    }
    Ok(())
}

/// The mount that a path leads to. `None` if the path does not exist.
#[cfg(target_os = "linux")]
pub(super) fn mount_of(path: &Path) -> Option<u64> {
    use rustix::fs::{StatxFlags, statx};
    let found = statx(CWD, path, AtFlags::SYMLINK_NOFOLLOW, StatxFlags::MNT_ID).ok();
    let told = found.filter(|found| found.stx_mask & StatxFlags::MNT_ID.bits() != 0);
    told.map(|found| found.stx_mnt_id).or_else(|| mount_by_descriptor(path))
}

/// The same for kernels older than Linux 5.8, and for old containers, which refuse statx(2).
#[cfg(target_os = "linux")]
fn mount_by_descriptor(path: &Path) -> Option<u64> {
    let (_open, name) = name_by_descriptor(path).ok()?;
    let info = Path::new("/proc/self/fdinfo").join(name.file_name()?);
    let told = std::fs::read_to_string(info).ok()?;
    told.lines().find_map(|line| line.strip_prefix("mnt_id:")?.trim().parse().ok())
}

#[cfg(not(target_os = "linux"))]
pub(super) fn mount_of(_path: &Path) -> Option<u64> {
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    #[cfg(target_os = "linux")]
    #[test]
    fn an_old_kernel_tells_the_same_mounts() {
        for path in ["/", "/proc", "/dev/null"].map(Path::new) {
            let told = mount_of(path);
            assert!(told.is_some() && mount_by_descriptor(path) == told, "{}", path.display());
        }
        assert_eq!(mount_by_descriptor(Path::new("/nowhere")), None);
    }

    #[test]
    fn users_that_may_only_read_get_no_permissions() {
        for (database, beside) in
            [(0o600, 0o600), (0o644, 0o600), (0o660, 0o660), (0o664, 0o660), (0o666, 0o666)]
        {
            assert_eq!(for_writers(database), beside, "{database:o}");
        }
    }

    /// Root may use the database of another user. This user could put a link there, and root would
    /// change the mode of any file.
    #[cfg(target_os = "linux")]
    #[test]
    fn a_link_beside_the_database_leads_to_no_other_file() {
        let root = tempfile::tempdir().unwrap();
        let [database, other] = ["l.db", "other"].map(|name| root.path().join(name));
        for (path, mode) in [(&database, 0o666), (&other, 0o600)] {
            std::fs::write(path, "").unwrap();
            std::fs::set_permissions(path, Permissions::from_mode(mode)).unwrap();
        }
        std::os::unix::fs::symlink(&other, with_suffix(&database, LOG)).unwrap();
        DatabaseUsers::of(&std::fs::metadata(&database).unwrap()).hand_over_log(&database);
        assert_eq!(std::fs::metadata(&other).unwrap().mode() & 0o777, 0o600);
    }
}
