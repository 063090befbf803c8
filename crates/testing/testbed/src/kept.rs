//! Caches files that are slow to build and identical for every test.

use std::fs;
use std::hash::{DefaultHasher, Hash, Hasher as _};
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use rustix::process::geteuid;
use tempfile::TempDir;

/// Returns the path of a cached file or directory, which `make` builds once per machine, user and
/// `source`. `source` must include everything that determines the content.
pub(crate) fn kept(name: &str, source: impl Hash, make: impl FnOnce(&Path)) -> PathBuf {
    let mut hasher = DefaultHasher::new();
    source.hash(&mut hasher);
    let all = home();
    let kept = all.join(format!("{name}-{:016x}", hasher.finish()));
    if kept.exists() {
        return kept;
    }
    let making = TempDir::with_prefix_in("making-", &all).expect("cannot make a directory");
    let new = making.path().join(name);
    make(&new);
    // Concurrent tests build identical content, so it does not matter which rename wins.
    if fs::rename(&new, &kept).is_err() {
        assert!(kept.exists(), "cannot keep {}", kept.display());
    }
    kept
}

/// A directory that only this user can write to. Servers run programs from it.
pub(crate) fn home() -> PathBuf {
    let user = geteuid().as_raw();
    // `$TMPDIR` would not persist, because each `./test` run creates and removes its own.
    let home = Path::new("/var/tmp").join(format!("leasehold-kept-{user}"));
    // Another test may have made it.
    let _ = fs::create_dir(&home);
    let found = fs::symlink_metadata(&home).expect("there is a directory /var/tmp");
    assert!(
        found.is_dir() && found.uid() == user && found.mode() & 0o022 == 0,
        "{} belongs to somebody else: delete it",
        home.display()
    );
    home
}
