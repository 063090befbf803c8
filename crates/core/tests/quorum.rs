//! Attempts, renewals and reservations over servers that vote, and the turns of their waiters.

mod exhaustive;
mod quarantine;
mod server;
mod simulation;
mod sweep;
mod turns;
