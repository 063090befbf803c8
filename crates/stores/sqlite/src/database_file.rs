//! Creates the database file, and checks that its directory, mode and filesystem are safe for
//! locks.

use std::io;
use std::path::{Path, PathBuf};

use leasehold_store::error::ErrorKind;
use leasehold_store::random;
use leasehold_system::files::{self, Facts, Users};
use leasehold_system::filesystem::{self, Filesystem};
use leasehold_system::sqlite::OPEN_FILES_CAN_GO;

use super::aux_files::{self, FileIdentity};
use super::config;
use super::failure::{Failure, FailureExt as _};

/// An existing database file, with its real path and enough data to detect its replacement.
#[derive(Debug, Clone)]
pub(super) struct DatabaseFile {
    pub(super) path: PathBuf,
    /// The users who can write to the database. Only they may access the auxiliary files.
    ///
    /// Anyone who can read a file can lock it. A lock on the shared memory would block everyone,
    /// and a lock on a dead peer's file would make the peer look alive.
    pub(super) users: Users,
    /// The caller's path if it contains a symlink, which could be repointed later.
    link: Option<PathBuf>,
    pub(super) identity: FileIdentity,
}

impl DatabaseFile {
    /// Creates the file (mode 0600) if necessary, and rejects a location where locks do not work.
    pub(super) fn prepare(named: &Path) -> Result<Self, Failure> {
        refuse_share(named)?;
        let found = std::fs::metadata(named);
        if matches!(&found, Err(error) if error.kind() == io::ErrorKind::NotFound) {
            reject_dangling_symlink(named)?;
            create(named)?;
        }
        // All names for a file must lead to the same peer directory and log.
        let path =
            files::real_path(named).map_err(|error| Failure::io("find the file", named, error))?;
        let found =
            Facts::at(&path).map_err(|error| Failure::io("inspect the file", &path, error))?;
        check_file(&path, &found)?;
        check_place(&path)?;
        Ok(Self {
            users: found.users,
            link: (named != path).then(|| named.to_owned()),
            identity: FileIdentity::at(&path),
            path,
        })
    }

    /// Records the auxiliary files that SQLite created while opening the database.
    pub(super) fn adopt(&mut self) {
        // If the file was replaced while being opened, it is not the one that was checked.
        if self.is_at(&self.path) {
            self.identity = FileIdentity::at(&self.path);
        }
    }

    fn is_at(&self, path: &Path) -> bool {
        Facts::at(path).is_ok_and(|found| self.identity.is_database(found.id))
    }

    /// Whether the path still leads to this file, with the same log and shared memory. If any was
    /// replaced, other processes use the new one and are no longer excluded.
    pub(super) fn is_still_there(&self) -> bool {
        // This runs in every transaction, and each check is a system call.
        (!OPEN_FILES_CAN_GO || FileIdentity::at(&self.path) == self.identity)
            && self.link.as_ref().is_none_or(|link| self.is_at(link))
    }
}

/// Rejects a broken symlink instead of creating its target, which may be on a missing mount.
fn reject_dangling_symlink(path: &Path) -> Result<(), Failure> {
    if !path.is_symlink() {
        return Ok(());
    }
    Err(Failure::new(
        ErrorKind::Invalid,
        format!("{} is a broken symbolic link. Mount or create its target", path.display()),
    ))
}

fn create(path: &Path) -> Result<(), Failure> {
    let directory = path.parent().unwrap_or(Path::new("/"));
    prepare_directory(path)?;
    let unique = random::token().map_err(|error| {
        Failure::new(ErrorKind::Unavailable, "could not generate a name").because(error)
    })?;
    files::create_empty(path, &directory.join(format!(".leasehold-{unique}")))
        .map_err(|error| creation_failure("create a file in", directory, error))
}

/// Creates the default directory (mode 0700) for a file that does not exist yet.
///
/// Any other directory must exist, because a typo or a missing mount would otherwise lead to a
/// separate store.
pub fn prepare_directory(file: &Path) -> Result<(), Failure> {
    let directory = file.parent().unwrap_or(Path::new("/"));
    let is_default = config::path_of("sqlite:").is_ok_and(|it| it.parent() == Some(directory));
    if is_default {
        reject_other_users_home(directory)?;
    }
    if !matches!(directory.try_exists(), Ok(false)) {
        return Ok(());
    }
    if !is_default {
        let detail = format!(
            "the directory {} does not exist. Correct the path, or mount or create the directory",
            directory.display()
        );
        return Err(Failure::new(ErrorKind::Invalid, detail));
    }
    files::create_private_directory(directory)
        .map_err(|error| creation_failure("create the directory", directory, error))
}

/// Under `sudo -E`, root could create the default directory in another user's home. Only root could
/// access it, which would lock that user out.
fn reject_other_users_home(directory: &Path) -> Result<(), Failure> {
    // This only applies under `sudo`. In a container, root's home is often mounted from outside and
    // has another owner, but no other user takes locks there.
    let Some(owner) = files::owner_under_sudo(directory) else {
        return Ok(());
    };
    Err(Failure::new(
        ErrorKind::Invalid,
        format!(
            "this process is root, but {} is in the home directory of {owner} (as after `sudo \
             -E`), who could not use a store that root creates there. Choose a store for both \
             users with --system or --store, or set HOME=/root",
            directory.display()
        ),
    ))
}

/// Reports a path where no file can ever be created as invalid. On procfs, for example, the attempt
/// fails with "not found".
fn creation_failure(doing: &str, path: &Path, error: io::Error) -> Failure {
    // "Already exists" means that a dangling symlink is in the way.
    if !matches!(error.kind(), io::ErrorKind::NotFound | io::ErrorKind::AlreadyExists) {
        return Failure::io(doing, path, error);
    }
    let detail = format!(
        "could not {doing} {}: a file cannot exist there. Correct the path",
        path.display()
    );
    Failure::new(ErrorKind::Invalid, detail).because(error)
}

/// Rejects a location where processes might not see each other's changes.
///
/// This covers filesystems shared between machines, and auxiliary files that are links or separate
/// mounts. The file need not exist.
pub fn check_place(path: &Path) -> Result<(), Failure> {
    check_filesystem(path)?;
    reject_private_copy(path)?;
    aux_files::check(path)
}

fn check_file(path: &Path, found: &Facts) -> Result<(), Failure> {
    let shown = path.display();
    if !found.is_file {
        let detail = if found.is_dir {
            let example = path.join("leasehold.db");
            format!("{shown} is a directory. Specify a file, such as {}", example.display())
        } else {
            format!("{shown} is not a regular file. Specify a different path")
        };
        return Err(Failure::new(ErrorKind::Invalid, detail));
    }
    if found.links > 1 {
        // SQLite keeps one log per name, and two logs corrupt the file
        // (<https://www.sqlite.org/howtocorrupt.html>, section 2.5).
        return Err(Failure::new(
            ErrorKind::Invalid,
            format!(
                "{shown} has several hard links, which SQLite does not support. Remove all but one"
            ),
        ));
    }
    if found.users.are_everybody() {
        tracing::warn!(
            file = %shown,
            "every user on this machine can write to the lock file, and can therefore release or \
             forge locks. Consider chmod 600"
        );
    }
    Ok(())
}

/// Rejects a path to a network share without contacting its server.
pub fn refuse_share(path: &Path) -> Result<(), Failure> {
    filesystem::named_by(path).map_or(Ok(()), |share| accept(path, share))
}

/// Rejects a file that Windows keeps private to a packaged app. Other programs cannot see that
/// file, so its locks would not exclude them.
pub(super) fn reject_private_copy(path: &Path) -> Result<(), Failure> {
    let Some(real) = filesystem::private_copy(path) else { return Ok(()) };
    let message = format!(
        "Windows keeps {} private to this app, because it is a packaged app like Python from the \
         Microsoft Store, so its locks would not block other programs. Have all programs use a \
         file outside AppData, such as sqlite:C:\\data\\locks.db",
        real.display()
    );
    Err(Failure::new(ErrorKind::Unsupported, message))
}

fn check_filesystem(path: &Path) -> Result<(), Failure> {
    let directory = path.parent().unwrap_or(path);
    let found = filesystem::of(directory)
        .map_err(|error| Failure::io("determine the filesystem of", directory, error))?;
    accept(path, found)
}

fn accept(path: &Path, found: Filesystem) -> Result<(), Failure> {
    match found {
        Filesystem::Local(_) | Filesystem::InMemory | Filesystem::Overlay => Ok(()),
        Filesystem::Doubtful(name) => {
            tracing::warn!(
                file = %path.display(),
                filesystem = name,
                "if other machines can write to this filesystem, locks do not work between them. \
                 Use a local directory, or a server-based store"
            );
            Ok(())
        }
        Filesystem::Shared(name) => Err(Failure::new(
            ErrorKind::Unsupported,
            format!(
                "{} is on a filesystem shared by several machines ({name}), where locks do not \
                 work. Use a local directory (in Docker Desktop, a named volume), or a \
                 server-based store",
                path.display()
            ),
        )),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_shared_filesystem_is_refused_and_a_doubtful_one_is_not() {
        let path = Path::new("a.db");
        let refusal = accept(path, Filesystem::Shared("NFS".to_owned())).unwrap_err();
        assert_eq!(refusal.kind, ErrorKind::Unsupported);
        accept(path, Filesystem::Doubtful("FUSE".to_owned())).unwrap();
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
