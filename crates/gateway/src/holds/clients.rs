//! Caches one library client per owner and TTL. They all share the store's connections.

use std::collections::HashMap;
use std::time::Duration;

use leasehold::Client;
use parking_lot::Mutex;

const MAX_CLIENTS: usize = 256;

#[derive(Debug, Default)]
pub(crate) struct RecentClients(Mutex<HashMap<(String, Duration), Client>>);

impl RecentClients {
    pub(crate) fn get(
        &self,
        owner: &str,
        ttl: Duration,
        build: impl FnOnce() -> leasehold::Result<Client>,
    ) -> leasehold::Result<Client> {
        let (terms, mut clients) = ((owner.to_owned(), ttl), self.0.lock());
        if let Some(client) = clients.get(&terms) {
            return Ok(client.clone());
        }
        let client = build()?;
        if clients.len() >= MAX_CLIENTS {
            clients.clear();
        }
        clients.insert(terms, client.clone());
        Ok(client)
    }
}
