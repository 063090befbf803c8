//! The store over a register in memory: the contract suite, and the promises beyond it.

mod contention;
mod doctor;
mod expiry;
mod faults;
mod faulty;
mod format;
mod overtaken;
mod process;
mod progress;
mod remote;
mod requests;
mod services;
mod suite;

leasehold_contract::worker!(suite::connect);
