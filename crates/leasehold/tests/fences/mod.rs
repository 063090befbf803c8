//! The resources that need no server refuse a stale writer.

mod file;
#[cfg(all(feature = "tower", feature = "sqlite"))]
mod http;
