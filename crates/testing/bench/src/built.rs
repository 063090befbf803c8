//! Locates the binaries and engines that Cargo built alongside the benchmark.

use std::env;
use std::path::{Path, PathBuf};

use tempfile::TempDir;

/// The repository root. Cargo runs a benchmark in its crate's directory.
pub(crate) fn root() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR")).ancestors().nth(3).unwrap()
}

/// Returns a build artifact of the same profile, from the benchmark's parent directory.
pub(crate) fn built(name: &str) -> PathBuf {
    let file = env::current_exe().unwrap().ancestors().nth(2).unwrap().join(name);
    let what_to_do = "run the build that docs/performance/README.md names";
    assert!(file.exists(), "there is no {}: {what_to_do}", file.display());
    file
}

/// A copy of the `leasehold` binary, as users would install it. The linker writes the original
/// through a memory map, so the kernel caches it in small pages and it starts milliseconds slower.
pub(crate) struct Installed(TempDir);

impl Installed {
    pub(crate) fn copy() -> Self {
        // Use a directory on disk, because the temp directory is often in memory.
        let installed = Self(tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).unwrap());
        std::fs::copy(built("leasehold"), installed.program()).unwrap();
        installed
    }

    pub(crate) fn program(&self) -> PathBuf {
        self.0.path().join("leasehold")
    }
}
