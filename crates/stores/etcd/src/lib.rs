#![doc = include_str!("../README.md")]

mod browse;
mod claims;
mod cluster;
mod compaction;
mod config;
mod examine;
mod fence;
#[cfg(test)]
mod garbage;
mod layout;
mod lease_pool;
mod offsets;
mod procedure;
mod proto;
mod queue;
mod records;
mod revisions;
mod session;
mod sessions;
mod steps;
mod store;
mod txn;
mod watch;
mod wire;

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use leasehold_core::{Claim, Fence, SessionId};
use leasehold_store::Descriptor;
use leasehold_store::block;
use leasehold_store::credentials::CredentialsProvider;
use leasehold_store::error::Result;
use leasehold_store::property::{Properties, Property};
use leasehold_store::store::{Guarantees, LeaseScope};

use self::cluster::EtcdCluster;
use self::config::Config;
use self::layout::LeaseId;
use self::offsets::Offsets;

/// The README explains the conditions for these properties.
const PROPERTIES: Properties = Properties::of(&[
    Property::Processes,
    Property::Machines,
    Property::ForeignClients,
    Property::Line,
    Property::Wakes,
    Property::Counting,
    Property::Records,
    Property::SurvivesCrash,
    Property::SurvivesPowerLoss,
    Property::SurvivesMemberLoss,
    Property::FencesSurviveCrash,
    Property::FencesSurviveFailover,
]);

const GUARANTEES: Guarantees = {
    // The shortest lease that a server with default settings grants.
    let mut guarantees = Guarantees::new(Duration::from_secs(2), LeaseScope::Session);
    guarantees.properties = PROPERTIES;
    // The server checks for expired leases twice a second.
    guarantees.lapse_delay = Duration::from_secs(1);
    guarantees.reserves = true;
    guarantees.enters_together = true;
    guarantees.freezes = true;
    guarantees.tells_time_left = true;
    guarantees
};

/// Describes the etcd store's URL schemes and options, and how to open it.
pub const DESCRIPTOR: Descriptor = {
    let mut kind = Descriptor::new("etcd", &["etcd", "etcds"], |url| Ok(Arc::new(Etcd::new(url)?)));
    kind.open_with_credentials =
        Some(|url, provider| Ok(Arc::new(Etcd::with_credentials(url, provider)?)));
    kind.properties = PROPERTIES;
    kind.help = &[("etcd://HOST,HOST,HOST", "an etcd cluster; etcds:// with TLS")];
    kind.options = config::OPTIONS;
    kind.examples = &["etcd://h", "etcds://h"];
    kind.proxied = &[("etcd", 2379)];
    kind
};

/// A lock store backed by an etcd cluster. See the [module documentation](self).
pub struct Etcd {
    cluster: Arc<EtcdCluster>,
    offsets: Offsets,
}

impl Etcd {
    /// Creates a store from a URL, without connecting to the cluster.
    ///
    /// No I/O happens until the store is used.
    ///
    /// # Errors
    ///
    /// Returns [`ErrorKind::Invalid`](leasehold_store::ErrorKind::Invalid) if the URL is invalid.
    pub fn new(url: &str) -> Result<Self> {
        Config::parse(url).map(Self::of)
    }

    /// Like [`Etcd::new`], but gets the credentials from `provider` instead of the URL.
    pub fn with_credentials(url: &str, provider: &CredentialsProvider) -> Result<Self> {
        Config::parse_with(url, Some(provider)).map(Self::of)
    }

    fn of(config: Config) -> Self {
        Self { cluster: EtcdCluster::new(config), offsets: Offsets::default() }
    }

    /// Returns a hold's etcd key and the revision that proves its grant, if this handle opened its
    /// session. Users call `leasehold::fence::etcd::hold`.
    #[doc(hidden)]
    #[must_use]
    pub fn key_and_revision(
        &self,
        session: &SessionId,
        claim: &Claim,
        fence: Fence,
    ) -> Option<(String, i64)> {
        let lease =
            Some(LeaseId::of(session)).filter(|lease| self.cluster.sessions.is_known(*lease))?;
        let key = String::from_utf8(lease.claim_key(&claim.key, &claim.id)).ok()?;
        let without_offset = Fence::new(fence.get().saturating_sub(self.offsets.of(&claim.key)));
        Some((key, block::commit(without_offset)))
    }
}

impl Drop for Etcd {
    fn drop(&mut self) {
        self.cluster.watches.close();
    }
}

impl fmt::Display for Etcd {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.cluster.wire.config().fmt(f)
    }
}

impl fmt::Debug for Etcd {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Etcd({self})")
    }
}
