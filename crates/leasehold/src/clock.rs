//! The clock used for leases and deadlines.

pub use leasehold_store::clock::now;
pub(crate) use leasehold_store::clock::{is_simulated, sleep_until, wall};
#[cfg(feature = "simulation")]
pub use leasehold_store::clock::{simulate, simulate_from};
