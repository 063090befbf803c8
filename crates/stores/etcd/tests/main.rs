//! Tests of the etcd store against a real `etcd`. The suite in `leasehold-contract` runs on it as
//! well.

mod access;
mod amend;
mod cluster;
mod contract;
mod cost;
mod earlier;
mod elections;
mod examine;
mod expiry;
mod faults;
mod full;
mod interoperation;
mod line;
mod outage;
mod passes;
mod records;
mod resource;
mod returned;

leasehold_contract::suite!(etcd, contract::start);
leasehold_contract::worker!(leasehold::stores::connect);
