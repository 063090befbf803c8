#![doc = include_str!("../README.md")]
// Makes docs.rs show which feature each item needs.
#![cfg_attr(docsrs, feature(doc_cfg))]

pub mod batch;
pub mod block;
pub mod clock;
pub mod credentials;
mod descriptor;
#[cfg(feature = "tls")]
pub mod dial;
pub mod error;
pub mod failure;
pub mod findings;
pub mod flight;
pub mod input;
pub mod mailbox;
pub mod majority;
pub mod metrics;
pub mod pace;
pub mod property;
pub mod random;
pub mod reach;
pub mod store;
pub mod text;
#[cfg(feature = "tls")]
pub mod tls;
pub mod url;

pub use descriptor::{CredentialsOpener, Descriptor, Opener};
pub use error::{Effect, Error, ErrorKind, Result};
