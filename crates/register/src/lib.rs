#![doc = include_str!("../README.md")]

mod concurrency;
mod examine;
mod follow;
mod format;
mod hedge;
mod key_context;
mod lost_race;
mod memory;
mod options;
mod outside;
mod pending;
mod register;
mod service;
mod sessions;
mod store;
mod throttle;
mod worker;

pub use examine::{examine, examine_clocks};
pub use format::{key_of, may_have_claims};
pub use leasehold_core::register::{Foreign, Leading};
pub use memory::MemoryRegister;
pub use options::{read_skew, read_timeout};
pub use register::{Listed, Loaded, Profile, Register, ServerTime, Stored, Swapped, Value};
pub use store::RegisterStore;
pub use throttle::throttled;
