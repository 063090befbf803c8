//! The property tests, models and simulations of the core, in one binary.

mod advice;
mod doorbell;
mod fleet;
mod job;
mod model;
mod partitions;
mod quorum;
mod rate_reservations;
mod rate_simulation;
mod rate_turns;
mod rate_window;
mod recipes;
mod register;
mod sole;
mod transaction;
mod waiter;
