//! The benchmark tables, each of which answers one user question.

pub(crate) mod durable;
mod features;
pub(crate) mod gateway;
pub(crate) mod load;
pub(crate) mod one_key;
mod program;
pub(crate) mod rivals;
mod scripts;
pub(crate) mod server_time;
mod stores;
mod transfers;

use crate::table::Table;

/// All tables, in page order.
pub(crate) const ALL: [&Table; 13] = [
    &load::TABLE,
    &durable::TABLE,
    &transfers::TABLE,
    &stores::TABLE,
    &one_key::TABLE,
    &rivals::TABLE,
    &program::TABLE,
    &gateway::TABLE,
    &server_time::TABLE,
    &scripts::TABLE,
    &features::IDS,
    &features::PARTITIONS,
    &features::METRICS,
];
