#![doc = include_str!("../README.md")]

mod config;
mod description;
mod examine;
mod store;
mod wire;

use std::sync::Arc;

use leasehold_register::RegisterStore;
use leasehold_store::Descriptor;

pub use self::store::Table;

/// Describes this store's URL scheme and how to open it.
pub const DESCRIPTOR: Descriptor = {
    let mut kind = Descriptor::new("DynamoDB", &["dynamodb"], |url| {
        Ok(Arc::new(Dynamodb::new(Table::new(url)?)))
    });
    kind.properties = store::PROPERTIES;
    kind.help = &[("dynamodb://TABLE", "a DynamoDB table")];
    kind.options = config::OPTIONS;
    kind.examples = &["dynamodb://locks"];
    kind
};

/// A handle to the locks in a DynamoDB table: `Dynamodb::new(Table::new(url)?)`. See the
/// [module's documentation](self).
pub type Dynamodb = RegisterStore<Table>;
