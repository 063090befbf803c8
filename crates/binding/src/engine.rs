//! A store, and the clients of the library that use it.

use std::collections::{HashMap, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use futures::future::join_all;
use leasehold::store::Store;
use leasehold::{Client, ClientBuilder, Limiter, Properties};
use parking_lot::Mutex;

use crate::problem::Result;

/// How many clients are kept. A program may give each call another owner.
const MOST_CLIENTS: usize = 16;

/// The options that a call has here, and a client has in the library.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Terms {
    /// How long a hold lasts after its last renewal.
    pub ttl: Duration,
    /// The name of the holder. Default: that of this process.
    pub owner: Option<String>,
    /// The longest time that a hold is kept.
    pub max_hold: Option<Duration>,
    /// Whether [`Hold::detach`](crate::Hold::detach) is allowed.
    pub detached: bool,
}

impl Default for Terms {
    fn default() -> Self {
        Self { ttl: ClientBuilder::DEFAULT_TTL, owner: None, max_hold: None, detached: false }
    }
}

/// The options of an [`Engine`], for all its calls.
#[derive(Debug, Clone, Default)]
pub struct EngineOptions {
    /// The properties that the store must have, as in `line,wakes`.
    pub demand: Option<String>,
    /// As [`ClientBuilder::history`].
    pub history: bool,
    /// As [`ClientBuilder::linger`].
    pub linger: Duration,
}

/// The access to one store. All its calls share the connections.
#[derive(Debug)]
pub struct Engine {
    store: Arc<dyn Store>,
    demand: Properties,
    has_history: bool,
    linger: Duration,
    /// For calls that hold nothing. All clients write their history through it.
    pub(crate) reader: Client,
    /// Calls with the same terms share a session, and a queue for each key.
    clients: Mutex<VecDeque<(Terms, Client)>>,
    /// The limiters that were used last, and those before them.
    pub(crate) limiters: Mutex<[HashMap<String, Limiter>; 2]>,
}

impl Engine {
    /// The store at `url`. No IO happens yet.
    pub fn open(url: &str, options: &EngineOptions) -> Result<Self> {
        let (has_history, linger) = (options.history, options.linger);
        let demand =
            options.demand.as_deref().map(str::parse).transpose()?.unwrap_or(Properties::NONE);
        // With the URL, the error can name an option that gives a missing property.
        let reader = Client::builder().url(url).demand(demand).history(has_history).build()?;
        let store = Arc::clone(reader.store());
        let (clients, limiters) = (Mutex::default(), Mutex::default());
        Ok(Self { store, demand, has_history, linger, reader, clients, limiters })
    }

    /// The name of the store, without a password.
    #[must_use]
    pub fn name(&self) -> String {
        self.store.to_string()
    }

    /// The URL by which another process finds the same store. It may have a password.
    #[must_use]
    pub fn url_for_others(&self, url: &str) -> String {
        // The other process may have another directory, or another home.
        if url.starts_with("sqlite:") { self.name() } else { url.to_owned() }
    }

    /// A client that writes the history, even if the engine does not.
    pub(crate) fn historian(&self) -> Result<Client> {
        if self.has_history {
            return Ok(self.reader.clone());
        }
        Ok(Client::builder().shared_store(Arc::clone(&self.store)).history(true).build()?)
    }

    pub(crate) fn client(&self, terms: &Terms) -> Result<Client> {
        // A lease may belong to a session. So a hold that goes to another process needs its own.
        if terms.detached {
            return self.build(terms);
        }
        let mut clients = self.clients.lock();
        if let Some((_, client)) = clients.iter().find(|(known, _)| known == terms) {
            return Ok(client.clone());
        }
        let client = self.build(terms)?;
        // A client that drops out ends with its last hold.
        clients.truncate(MOST_CLIENTS - 1);
        clients.push_front((terms.clone(), client.clone()));
        Ok(client)
    }

    fn build(&self, terms: &Terms) -> Result<Client> {
        let mut builder = Client::builder().shared_store(Arc::clone(&self.store));
        builder = builder.demand(self.demand).ttl(terms.ttl).detached(terms.detached);
        builder = builder.history_of(&self.reader).linger(self.linger);
        if let Some(owner) = &terms.owner {
            builder = builder.owner(owner);
        }
        if let Some(max_hold) = terms.max_hold {
            builder = builder.max_hold(max_hold);
        }
        Ok(builder.build()?)
    }

    /// Ends the sessions, with their holds and waits, within a few seconds. End the holds first, so
    /// that jobs and elections record it. A later call opens a new session.
    pub async fn close(&self) {
        let clients = std::mem::take(&mut *self.clients.lock());
        for closed in join_all(clients.into_iter().map(|(_, client)| client.close())).await {
            if let Err(error) = closed {
                tracing::debug!(%error, "a session ends with its TTL");
            }
        }
        self.reader.flush_history().await;
    }
}
