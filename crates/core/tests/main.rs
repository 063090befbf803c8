//! The property tests, models and simulations of the core, in one binary.

mod advice;
mod doorbell;
mod fleet;
mod job;
mod model;
mod quorum;
mod rate_simulation;
mod rate_turns;
mod recipes;
mod register;
mod sole;
mod transaction;
mod waiter;
