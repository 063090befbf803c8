//! The clock of leases and deadlines.

pub use leasehold_store::clock::now;
#[cfg(feature = "simulation")]
pub use leasehold_store::clock::{simulate, simulate_from};
pub(crate) use leasehold_store::clock::{sleep_until, wall};
