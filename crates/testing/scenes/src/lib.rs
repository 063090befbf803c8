//! Test scenarios shared by several stores. This crate's own tests need several stores at once.

#![expect(
    missing_docs,
    missing_debug_implementations,
    clippy::missing_panics_doc,
    clippy::must_use_candidate,
    reason = "only tests use this crate, and everything in it panics when it fails"
)]

pub mod batches;
pub mod fences;
pub mod load;
pub mod node;
pub mod pace;
pub mod redis;
pub mod registers;
pub mod service;
pub mod slew;
pub mod stalls;
pub mod turns;
pub mod writers;
