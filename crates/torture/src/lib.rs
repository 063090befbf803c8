//! The randomized checker behind `leasehold torture`, with the fault injection that it shares with
//! the contract suite.
//!
//! This crate is internal, and its API changes freely. To test your own store, use
//! `leasehold-contract`.

mod bench;
pub mod chaos;
pub mod fixtures;
pub mod history;
mod links;
pub mod network;
pub mod turmoil;
pub mod worker;

pub use bench::{Bench, Link, Reach, Server, Weather};
pub use links::Proxied;
