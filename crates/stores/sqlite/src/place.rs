//! The place of the file: its directory, its mode, and its filesystem.

use std::fs::{DirBuilder, File, Metadata, OpenOptions, Permissions};
use std::io;
use std::os::unix::fs::{
    DirBuilderExt as _, MetadataExt as _, OpenOptionsExt as _, PermissionsExt as _,
};
use std::path::{Path, PathBuf};

use leasehold_store::error::ErrorKind;
use leasehold_store::random;

use super::beside::{self, DatabaseUsers, FileIdentity};
use super::config;
use super::failure::{Failure, FailureExt as _};

/// A file that exists: its real path, and the data that distinguishes it from another file at this
/// path.
#[derive(Debug, Clone)]
pub(super) struct DatabaseFile {
    pub(super) path: PathBuf,
    pub(super) users: DatabaseUsers,
    /// The path as the caller gave it, if it contains a symbolic link, which can be pointed
    /// elsewhere.
    link: Option<PathBuf>,
    pub(super) identity: FileIdentity,
}

impl DatabaseFile {
    /// Makes the file (0600) if it does not exist. Refuses a place where locks do not work.
    pub(super) fn prepare(named: &Path) -> Result<Self, Failure> {
        let found = std::fs::metadata(named);
        if matches!(&found, Err(error) if error.kind() == io::ErrorKind::NotFound) {
            refuse_dangling(named)?;
            create(named)?;
        }
        // If a file has two names, both must lead to one directory of peers and to one log.
        let path =
            named.canonicalize().map_err(|error| Failure::io("find the file", named, error))?;
        let found = std::fs::metadata(&path)
            .map_err(|error| Failure::io("look at the file", &path, error))?;
        check_file(&path, &found)?;
        check_place(&path)?;
        Ok(Self {
            users: DatabaseUsers::of(&found),
            link: (named != path).then(|| named.to_owned()),
            identity: FileIdentity::at(&path),
            path,
        })
    }

    /// Notes the files that `SQLite` made beside the database when it opened it.
    pub(super) fn adopt(&mut self) {
        // The file may have been replaced during the opening. Then it is not the file that was
        // checked.
        if self.is_at(&self.path) {
            self.identity = FileIdentity::at(&self.path);
        }
    }

    fn is_at(&self, path: &Path) -> bool {
        std::fs::metadata(path).is_ok_and(|found| self.identity.is_of(&found))
    }

    /// Whether the path still leads to this file, with the same log and shared memory beside it. If
    /// a file was replaced, other processes use the new file, and nothing excludes them any more.
    pub(super) fn is_still_there(&self) -> bool {
        // Every transaction calls this, and a look at a file is a system call.
        FileIdentity::at(&self.path) == self.identity
            && self.link.as_ref().is_none_or(|link| self.is_at(link))
    }
}

/// Refuses a link to a file that does not exist. The file is not made there, because its directory
/// may be a mount that is missing at the moment.
fn refuse_dangling(path: &Path) -> Result<(), Failure> {
    if !path.is_symlink() {
        return Ok(());
    }
    Err(Failure::new(
        ErrorKind::Invalid,
        format!(
            "{} is a symbolic link to nothing; mount or make the file that it points to",
            path.display()
        ),
    ))
}

/// Makes an empty file that appears at `path` at once and complete. Its mode is 0600. In a
/// directory that a group shares (with the set-group-ID bit, and the group may write), the mode is
/// 0660.
///
/// The file must not be opened here under its final name. Closing any descriptor of a database
/// drops the POSIX locks that other connections of this process have on it
/// (<https://www.sqlite.org/howtocorrupt.html>, section 2.2).
fn create(path: &Path) -> Result<(), Failure> {
    let directory = path.parent().unwrap_or(Path::new("/"));
    prepare_directory(path)?;
    let unique = random::token().map_err(|error| {
        Failure::new(ErrorKind::Unavailable, "could not draw a name").because(error)
    })?;
    let fresh = directory.join(format!(".leasehold-{unique}"));
    let made = OpenOptions::new().write(true).create_new(true).mode(0o600).open(&fresh);
    let made = made.map_err(|error| cannot_make("make a file in", directory, error))?;
    let shared = share_as(directory, &made);
    drop(made);
    let moved = shared.and_then(|()| move_unless_there(&fresh, path));
    if moved.is_err() {
        // If this fails, the leftover file does no harm.
        let _ = std::fs::remove_file(&fresh);
    }
    match moved {
        Err(error) if error.kind() != io::ErrorKind::AlreadyExists => {
            Err(Failure::io("make the file", path, error))
        }
        _ => Ok(()),
    }
}

/// Makes the directory (0700) of a file that does not exist yet.
///
/// If the path has a typing error, the file is a new one, which nobody else uses. So a new
/// directory causes a warning, unless it is the default directory.
pub fn prepare_directory(file: &Path) -> Result<(), Failure> {
    let directory = file.parent().unwrap_or(Path::new("/"));
    let is_default = config::path_of("sqlite:").is_ok_and(|it| it.parent() == Some(directory));
    if is_default {
        refuse_home_of_another(directory)?;
    }
    if !matches!(directory.try_exists(), Ok(false)) {
        return Ok(());
    }
    let made = DirBuilder::new().recursive(true).mode(0o700).create(directory);
    made.map_err(|error| cannot_make("make the directory", directory, error))?;
    if !is_default {
        tracing::warn!(
            ?directory,
            "made a new directory for the SQLite file, for this user alone; if the path has a \
             typing error or a mount is missing, nobody else uses this file"
        );
    }
    Ok(())
}

/// Refuses to make the default directory if another user owns this home. With `sudo -E`, root has
/// such a home. It would make the directory for root alone, and the user could not lock any more.
fn refuse_home_of_another(directory: &Path) -> Result<(), Failure> {
    // In a container, root often has a home that is mounted from outside, and no other user locks.
    let is_sudo = std::env::var_os("SUDO_UID").is_some();
    if !is_sudo || !rustix::process::geteuid().is_root() {
        return Ok(());
    }
    // The directories below this one would belong to root.
    let existing = directory.ancestors().find_map(|place| std::fs::metadata(place).ok());
    let Some(owner) = existing.map(|found| found.uid()).filter(|uid| *uid != 0) else {
        return Ok(());
    };
    Err(Failure::new(
        ErrorKind::Invalid,
        format!(
            "this process is root, but {} is in the home of the user {owner}, as after `sudo -E`, \
             and this user could not use a store that root makes there; name a store for both \
             (--system, or --store), or set HOME=/root",
            directory.display()
        ),
    ))
}

/// The error for a directory in which no file can be made. In /proc, for example, the system
/// reports "not found".
fn cannot_make(doing: &str, path: &Path, error: io::Error) -> Failure {
    // A symbolic link to nothing is in the way of a directory.
    if !matches!(error.kind(), io::ErrorKind::NotFound | io::ErrorKind::AlreadyExists) {
        return Failure::io(doing, path, error);
    }
    let detail =
        format!("could not {doing} {}: no file can be there; correct the path", path.display());
    Failure::new(ErrorKind::Invalid, detail).because(error)
}

/// Gives the group the same rights on a file as on its directory: a user that may replace the file
/// may also write to it. The umask does not count, as for the files that `SQLite` makes.
fn share_as(directory: &Path, file: &File) -> io::Result<()> {
    const SHARED: u32 = 0o2020;
    if std::fs::metadata(directory)?.mode() & SHARED != SHARED {
        return Ok(());
    }
    file.set_permissions(Permissions::from_mode(0o660))
}

fn move_unless_there(from: &Path, to: &Path) -> io::Result<()> {
    #[cfg(any(target_os = "linux", target_os = "macos"))]
    {
        use rustix::fs::{CWD, RenameFlags, renameat_with};
        match renameat_with(CWD, from, CWD, to, RenameFlags::NOREPLACE) {
            Err(rustix::io::Errno::INVAL | rustix::io::Errno::NOSYS) => {}
            moved => return Ok(moved?),
        }
    }
    // Some filesystems do not know the flag. There the file gets a second name for a moment.
    std::fs::hard_link(from, to)?;
    std::fs::remove_file(from)
}

/// Refuses a place where the users of a database may not see each other's changes: a filesystem
/// that several machines share, and files beside the database that come from elsewhere. The file
/// need not exist.
pub fn check_place(path: &Path) -> Result<(), Failure> {
    check_filesystem(path)?;
    beside::check(path)
}

fn check_file(path: &Path, found: &Metadata) -> Result<(), Failure> {
    let shown = path.display();
    if !found.is_file() {
        let detail = if found.is_dir() {
            format!("{shown} is a directory; name a file, as in {shown}/leasehold.db")
        } else {
            format!("{shown} is not a regular file; name another")
        };
        return Err(Failure::new(ErrorKind::Invalid, detail));
    }
    if found.nlink() > 1 {
        // SQLite keeps a log beside each name, and two logs of one file destroy it
        // (<https://www.sqlite.org/howtocorrupt.html>, section 2.5).
        return Err(Failure::new(
            ErrorKind::Invalid,
            format!("{shown} has several hard links, which SQLite cannot share; keep one name"),
        ));
    }
    if found.mode() & 0o002 != 0 {
        tracing::warn!(
            file = %shown,
            "everybody on this machine may write to the lock file, and so end or forge locks; \
             consider chmod 600"
        );
    }
    Ok(())
}

/// Whether locks and shared memory work on a filesystem.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Sound {
    /// Yes: it is a filesystem of this machine.
    Yes,
    /// It depends on the system behind this filesystem.
    Doubtful(&'static str),
    /// No: other machines write to it, and do not see the shared memory of this machine.
    No(&'static str),
}

/// Judges a filesystem by its magic number from `statfs(2)`.
const fn soundness(magic: u64) -> Sound {
    match magic & 0xffff_ffff {
        0x6969 => Sound::No("NFS"),
        0x517b => Sound::No("SMB"),
        0xff53_4d42 => Sound::No("CIFS"),
        0xfe53_4d42 => Sound::No("SMB2"),
        0x0102_1997 => Sound::No("9P"),
        0x5346_414f | 0x6b41_4653 => Sound::No("AFS"),
        0x7375_7245 => Sound::No("Coda"),
        0x564c => Sound::No("NCP"),
        0x00c3_6400 => Sound::No("Ceph"),
        0x0bd0_0bd0 => Sound::No("Lustre"),
        0x0116_1970 => Sound::No("GFS2"),
        0x7461_636f => Sound::No("OCFS2"),
        0x4750_4653 => Sound::No("GPFS"),
        0x1983_0326 => Sound::No("BeeGFS"),
        0xaad7_aaea => Sound::No("PanFS"),
        0xbeef_dead => Sound::No("StorNext"),
        0x2003_0528 => Sound::No("OrangeFS"),
        0x0131_11a8 => Sound::No("IBRIX"),
        0x6163_6673 => Sound::No("ACFS"),
        0x6573_5546 => Sound::Doubtful("FUSE"),
        0x786f_4256 => Sound::Doubtful("VirtualBox shared folder"),
        0xbacb_acbc => Sound::Doubtful("VMware shared folder"),
        0x7c7c_6673 => Sound::Doubtful("Parallels shared folder"),
        0xa501_fcf5 => Sound::Doubtful("VxFS"),
        _ => Sound::Yes,
    }
}

/// The magic numbers of ext4, XFS, btrfs, tmpfs, overlayfs, ZFS and F2FS.
const OF_THIS_MACHINE: [u64; 7] =
    [0xef53, 0x5846_5342, 0x9123_683e, 0x0102_1994, 0x794c_7630, 0x2fc1_2fc1, 0xf2f5_2010];

/// Types of filesystems that several machines share, and that have no magic number of their own.
///
/// `virtiofs` and `fakeowner` show a directory of the host in a virtual machine, as Docker Desktop
/// does for a bind mount. Two containers can have the same lock there
/// (<https://github.com/docker/for-mac/issues/7004>).
const SHARED_BY_MACHINES: [&str; 9] = [
    "virtiofs",
    "fakeowner",
    "fuse.sshfs",
    "fuse.glusterfs",
    "fuse.ceph-fuse",
    "fuse.juicefs",
    "fuse.mfs",
    "fuse.s3fs",
    "fuse.gcsfuse",
];

/// Judges a filesystem by its magic number, and by its type if the number does not say enough.
fn judge(magic: u64, find_type: impl FnOnce() -> Option<String>) -> Sound {
    let sound = soundness(magic);
    if matches!(sound, Sound::No(_)) || OF_THIS_MACHINE.contains(&magic) {
        return sound;
    }
    let found = find_type();
    let shared = SHARED_BY_MACHINES.into_iter().find(|name| found.as_deref() == Some(*name));
    shared.map_or(sound, Sound::No)
}

/// The type of the filesystem of a file, as `mount(8)` shows it.
fn type_of(path: &Path) -> Option<String> {
    let mount = beside::mount_of(path)?.to_string();
    let mounts = std::fs::read("/proc/self/mountinfo").ok()?;
    let mounts = String::from_utf8_lossy(&mounts);
    let line = mounts.lines().find(|line| line.split(' ').next() == Some(mount.as_str()))?;
    // The type follows a separate dash (`proc_pid_mountinfo(5)`).
    Some(line.split_once(" - ")?.1.split(' ').next()?.to_owned())
}

/// The magic number of the filesystem of a file. `None` if the system does not tell.
#[cfg(target_os = "linux")]
fn magic(path: &Path) -> Result<Option<u64>, Failure> {
    let found = rustix::fs::statfs(path)
        .map_err(|error| Failure::io("ask for the filesystem of", path, error.into()))?;
    #[expect(clippy::cast_sign_loss, reason = "a magic number is a pattern of bits")]
    Ok(Some(found.f_type as u64 & 0xffff_ffff))
}

#[cfg(not(target_os = "linux"))]
fn magic(_path: &Path) -> Result<Option<u64>, Failure> {
    Ok(None)
}

/// Whether the filesystem of a file can be trusted, and its magic number. `None` if the system does
/// not tell.
pub(super) fn filesystem(path: &Path) -> Result<Option<(Sound, u64)>, Failure> {
    Ok(magic(path)?.map(|magic| (judge(magic, || type_of(path)), magic)))
}

fn check_filesystem(path: &Path) -> Result<(), Failure> {
    match filesystem(path.parent().unwrap_or(path))? {
        None | Some((Sound::Yes, _)) => Ok(()),
        Some((Sound::Doubtful(name), _)) => {
            tracing::warn!(
                file = %path.display(),
                filesystem = name,
                "if other machines can write to this filesystem, locks do not hold between them; \
                 use a local directory, or a store with a server"
            );
            Ok(())
        }
        Some((Sound::No(name), _)) => Err(Failure::new(
            ErrorKind::Unsupported,
            format!(
                "{} is on a filesystem that several machines share ({name}), and locks do not work \
                 there; use a local directory (in Docker Desktop, a named volume), or a server \
                 instead of a file",
                path.display()
            ),
        )),
    }
}

/// Whether the filesystem is mounted read-only. This is different from a file that this user may
/// not write to.
pub(super) fn is_mounted_read_only(path: &Path) -> bool {
    rustix::fs::statvfs(path)
        .is_ok_and(|found| found.f_flag.contains(rustix::fs::StatVfsMountFlags::RDONLY))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn network_filesystems_are_refused_and_unknown_ones_warn() {
        // NFS, SMB, CIFS, SMB2, 9P, Ceph, Lustre, BeeGFS.
        for magic in [
            0x6969,
            0x517b,
            0xff53_4d42,
            0xfe53_4d42,
            0x0102_1997,
            0x00c3_6400,
            0x0bd0_0bd0,
            0x1983_0326,
        ] {
            assert!(matches!(soundness(magic), Sound::No(_)), "{magic:x}");
        }
        // On some machines, statfs returns the number of CIFS as a sign-extended 32-bit number.
        assert_eq!(soundness(0xffff_ffff_ff53_4d42), Sound::No("CIFS"));
        assert!(matches!(soundness(0x6573_5546), Sound::Doubtful(_)));
        for magic in OF_THIS_MACHINE {
            assert_eq!(soundness(magic), Sound::Yes, "{magic:x}");
        }
    }

    /// Once, two containers in Docker Desktop both had a lock.
    #[cfg(target_os = "linux")]
    #[test]
    fn a_directory_of_the_host_is_refused_in_a_virtual_machine() {
        let on_fuse = |name: &str| judge(0x6573_5546, || Some(name.to_owned()));
        assert_eq!(on_fuse("virtiofs"), Sound::No("virtiofs"));
        assert!(matches!(on_fuse("fuse.ntfs-3g"), Sound::Doubtful(_)));
        assert_eq!(judge(0x1234, || Some("fakeowner".to_owned())), Sound::No("fakeowner"));
        assert_eq!(type_of(Path::new("/proc/self")).as_deref(), Some("proc"));
    }

    #[test]
    fn a_second_hard_link_and_a_directory_are_refused() {
        let directory = tempfile::tempdir().unwrap();
        let file = directory.path().join("a.db");
        DatabaseFile::prepare(&file).unwrap();
        std::fs::hard_link(&file, directory.path().join("b.db")).unwrap();
        assert_eq!(DatabaseFile::prepare(&file).unwrap_err().kind, ErrorKind::Invalid);
        assert_eq!(DatabaseFile::prepare(directory.path()).unwrap_err().kind, ErrorKind::Invalid);
    }
}
