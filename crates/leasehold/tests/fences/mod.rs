//! Fenced resources that need no external server must reject stale writers.

mod file;
#[cfg(all(feature = "tower", feature = "sqlite"))]
mod http;
