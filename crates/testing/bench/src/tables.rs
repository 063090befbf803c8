//! The benchmark tables, each of which answers one user question.

pub(crate) mod durable;
pub(crate) mod load;
pub(crate) mod one_key;
mod program;
pub(crate) mod rivals;
mod server_time;
mod stores;
mod transfers;

use crate::table::Table;

/// All tables, in page order.
pub(crate) const ALL: [&Table; 8] = [
    &load::TABLE,
    &durable::TABLE,
    &transfers::TABLE,
    &stores::TABLE,
    &one_key::TABLE,
    &rivals::TABLE,
    &program::TABLE,
    &server_time::TABLE,
];
