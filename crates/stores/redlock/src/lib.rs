#![doc = include_str!("../README.md")]

mod attempt;
mod config;
mod examine;
mod in_flight;
mod inbox;
mod quorum;
mod renew;
mod restart;
mod store;
mod view;
mod votes;
mod wire;

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use leasehold_store::Descriptor;
use leasehold_store::credentials::CredentialsProvider;
use leasehold_store::error::Result;
use leasehold_store::property::{Properties, Property};
use leasehold_store::store::{Guarantees, LeaseScope};

use self::config::Config;
use self::quorum::Quorum;
pub use votes::{Vote, Votes};

/// The README explains the conditions for these properties.
const PROPERTIES: Properties =
    Properties::of(&[Property::Processes, Property::Machines, Property::ForeignClients]);

const GUARANTEES: Guarantees = {
    // The slowest server of a majority must be able to respond within a fraction of the TTL.
    let mut guarantees = Guarantees::new(Duration::from_millis(250), LeaseScope::Claim);
    guarantees.properties = PROPERTIES;
    // Renewing this many claims takes each server about a millisecond.
    guarantees.renew_batch = 256;
    guarantees.reserves = true;
    guarantees.tells_time_left = true;
    guarantees
};

/// Describes the Redlock store's URL schemes and options, and how to open it.
pub const DESCRIPTOR: Descriptor = {
    let mut kind = Descriptor::new("Redlock", &["redlock", "redlocks"], |url| {
        Ok(Arc::new(Redlock::new(url)?))
    });
    kind.open_with_credentials =
        Some(|url, provider| Ok(Arc::new(Redlock::with_credentials(url, provider)?)));
    kind.properties = PROPERTIES;
    kind.help = &[("redlock://HOST,HOST,HOST", "a quorum of independent Redis servers")];
    kind.options = config::OPTIONS;
    kind.examples = &["redlock://a,b,c", "redlocks://a,b,c"];
    kind.proxied = &[("redlock", 6379)];
    kind
};

/// A lock store that acquires each lock on a majority of independent Redis servers.
///
/// Clones share one connection to each server.
///
/// ```no_run
/// # async fn example() -> leasehold::Result<()> {
/// use leasehold::{Client, stores::Redlock};
/// let store = Redlock::new("redlock://a.internal,b.internal,c.internal,d.internal,e.internal")?;
/// let client = Client::builder().store(store).build()?;
/// let guard = client.mutex("jobs/42")?.lock().await?;
/// # Ok(()) }
/// ```
#[derive(Clone)]
pub struct Redlock {
    quorum: Arc<Quorum>,
}

impl Redlock {
    /// Creates a store from a URL, without connecting to the servers.
    ///
    /// See the module documentation for the URL format. No I/O happens until the store is used.
    ///
    /// # Errors
    ///
    /// Returns [`ErrorKind::Invalid`](leasehold_store::ErrorKind::Invalid) if the URL is invalid or
    /// its servers cannot form a quorum.
    pub fn new(url: &str) -> Result<Self> {
        Config::parse(url).map(Self::of)
    }

    /// Like [`Redlock::new`], but gets the credentials from `provider` instead of the URL.
    pub fn with_credentials(url: &str, provider: &CredentialsProvider) -> Result<Self> {
        Config::parse_with(url, Some(provider)).map(Self::of)
    }

    fn of(config: Config) -> Self {
        Self { quorum: Arc::new(Quorum::new(config)) }
    }
}

impl fmt::Display for Redlock {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.quorum.config.fmt(f)
    }
}

impl fmt::Debug for Redlock {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Redlock({self})")
    }
}
