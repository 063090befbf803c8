//! Rate limiting: how many permits a fleet may use, and how a process takes them in batches.
//!
//! - [`Meter`] is the shared state. It is a sliding window, or for a quota with a burst, a token
//!   bucket: the generic cell rate algorithm (GCRA, ITU-T I.371) in integers.
//! - [`Order`] is a request to the meter.
//! - [`Batch`] holds the permits that a process has taken.
//! - [`Crowd`] makes a process back off under contention.
//! - [`Turn`] reserves permits for a waiter that others keep overtaking.
//!
//! These types never read a clock.

mod batch;
mod crowd;
mod meter;
mod order;
mod quota;
mod text;
mod turn;
mod window;

pub use batch::{Batch, RECHECK};
pub use crowd::Crowd;
pub use meter::{Decision, Meter, Now, Parts};
pub use order::{Drawn, Numbers, Offer, Order, Taken, WindowNumbers};
pub use quota::{ANSWER, Quota, Rate, RateError, WINDOW};
pub use text::KINDS;
pub use turn::{Booking, Reservation, Turn};
pub use window::COUNTERS;
