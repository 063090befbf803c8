//! The store over a register in memory: the contract suite, and the promises beyond it.

mod faulty;
mod suite;

leasehold_contract::worker!(suite::connect);
