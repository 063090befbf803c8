//! The embedded store through its contract, with several handles and processes.

mod contract;
mod cost;
mod earlier;
mod examine;
mod file;
mod locking;
mod names;
mod power;
mod processes;
mod resource;
mod support;
mod users;
mod waits;

leasehold_contract::suite!(sqlite, contract::start);
leasehold_contract::worker!(leasehold::stores::connect);
