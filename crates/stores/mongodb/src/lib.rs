#![doc = include_str!("../README.md")]

mod config;
mod examine;
mod store;
mod wire;

use std::sync::Arc;

use leasehold_register::RegisterStore;
use leasehold_store::Descriptor;

pub use self::store::Collection;

/// Describes the MongoDB store's URL schemes and options, and how to open it.
pub const DESCRIPTOR: Descriptor = {
    let mut kind = Descriptor::new("MongoDB", &["mongodb", "mongodb+srv"], |url| {
        Ok(Arc::new(Mongodb::new(Collection::new(url)?)))
    });
    kind.open_with_credentials = Some(|url, provider| {
        Ok(Arc::new(Mongodb::new(Collection::with_credentials(url, provider)?)))
    });
    kind.properties = store::PROPERTIES;
    kind.help = &[("mongodb://HOST,HOST/DATABASE", "MongoDB; also mongodb+srv://")];
    kind.options = &[
        "replicaSet",
        "authSource",
        "tls",
        "tlsCAFile",
        "password_file",
        "credentials_file",
        "timeout",
        "skew",
    ];
    kind.examples = &["mongodb://h/db", "mongodb+srv://a.b.test/db"];
    kind
};

/// A lock store backed by a MongoDB deployment.
///
/// Create one with `Mongodb::new(Collection::new(url)?)`. See the [module documentation](self).
pub type Mongodb = RegisterStore<Collection>;
