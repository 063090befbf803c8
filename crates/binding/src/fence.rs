//! Fencing for files and SQL. These functions need no runtime.

use std::path::{Path, PathBuf};

use leasehold::Fence;
use leasehold::fence::file;
pub use leasehold_operations::fence_sql as sql;
use serde::Deserialize;

use crate::problem::{Problem, Result};

/// Replaces a file's contents, or fails with `stale` if it has seen a higher fencing token. Blocks.
pub fn write(path: &Path, fence: u64, contents: &[u8]) -> Result<()> {
    Ok(file::write(path, Fence::new(fence), contents)?)
}

/// Makes a file reject lower fencing tokens from now on, so that the holder can safely read it.
/// Fails with `stale` if it has seen a higher one. Blocks.
pub fn check(path: &Path, fence: u64) -> Result<()> {
    Ok(file::guarded(path, Fence::new(fence), |_| Ok(()))?)
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct FileRequest {
    path: PathBuf,
    fence: u64,
    from: Option<PathBuf>,
}

impl FileRequest {
    pub(crate) fn execute(&self, writes: bool) -> Result<()> {
        match &self.from {
            None if !writes => check(&self.path, self.fence),
            Some(from) if writes => {
                let contents = std::fs::read(from).map_err(|error| {
                    Problem::invalid(format!("could not read {}: {error}", from.display()))
                })?;
                write(&self.path, self.fence, &contents)
            }
            _ => Err(Problem::invalid(
                "`fence_write` requires `from`, and `fence_check` does not accept it",
            )),
        }
    }
}
