#![doc = include_str!("../README.md")]

mod config;
mod examine;
mod lease;
mod names;
mod store;
mod wire;

use std::sync::Arc;

use leasehold_register::RegisterStore;
use leasehold_store::Descriptor;

pub use self::lease::Lease;
pub use self::store::Leases;

/// Describes the Kubernetes store's URL schemes and options, and how to open it.
pub const DESCRIPTOR: Descriptor = {
    let mut kind = Descriptor::new("Kubernetes", &["kubernetes"], |url| {
        Ok(Arc::new(Kubernetes::new(Leases::new(url)?)))
    });
    kind.aliases = &["k8s"];
    kind.properties = store::PROPERTIES;
    kind.help = &[("kubernetes://[NAMESPACE]", "Leases, via the pod's account or a kubeconfig")];
    kind.options = config::OPTIONS;
    kind.examples = &["kubernetes://default"];
    kind
};

/// A lock store backed by the Lease objects in a Kubernetes namespace.
///
/// Create one with `Kubernetes::new(Leases::new(url)?)`. See the [module documentation](self).
pub type Kubernetes = RegisterStore<Leases>;
