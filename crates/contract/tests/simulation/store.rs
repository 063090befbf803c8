//! A model of the real stores: their capabilities, their network, and the data they can lose.

mod assumptions;
pub(super) mod kind;
pub(super) mod ledger;
pub(super) mod link;
pub(super) mod network;
pub(super) mod server;
