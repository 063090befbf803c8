//! Fences for files and SQL. These functions need no runtime.

use std::path::Path;

use leasehold::Fence;
use leasehold::fence::file;
pub use leasehold_operations::fence_sql as sql;

use crate::problem::Result;

/// Replaces a file as a whole. The problem is `stale` if the file has seen a greater fence. Blocks.
pub fn write(path: &Path, fence: u64, contents: &[u8]) -> Result<()> {
    Ok(file::write(path, Fence::new(fence), contents)?)
}
