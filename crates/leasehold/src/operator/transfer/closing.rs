//! Closes and reopens a store, by writing the records that its clients' gates read.

use std::sync::Arc;

use leasehold_core::{Key, Record};
use leasehold_store::error::{ErrorKind, Result};

use crate::client::Client;
use crate::clock;
use crate::records;
use crate::session::Handle;
use crate::stores::gate::{self, CLOSED, CLOSED_KIND, Closed};

/// The closing records of some fleets on each of a store's shards, as they were when read.
pub(super) struct Closures(Vec<Place>);

struct Place {
    shard: usize,
    handle: Arc<Handle>,
    key: Key,
    before: Option<Closed>,
}

impl Closures {
    /// `prefixes` are those of other fleets, relative to the client's own.
    pub(super) async fn read(client: &Client, prefixes: &[String]) -> Result<Self> {
        let mut keys = vec![client.key(CLOSED)?];
        for prefix in prefixes {
            keys.push(client.key(format!("{prefix}{CLOSED}"))?);
        }
        let mut places = Vec::new();
        for (shard, handle) in client.handles().iter().enumerate() {
            if !gate::can_close(handle.store().as_ref()) {
                continue;
            }
            for key in &keys {
                let (before, _) = records::read(handle, key, CLOSED_KIND).await?;
                places.push(Place { shard, handle: Arc::clone(handle), key: key.clone(), before });
            }
        }
        Ok(Self(places))
    }

    /// Closes the store, waits until no client can still believe that it is open, and runs `work`.
    /// If anything fails, the records are restored.
    pub(super) async fn close_for<T>(
        &self,
        new: &Client,
        work: impl Future<Output = Result<T>>,
    ) -> Result<T> {
        let closed = Closed { to: new.store().to_string(), open_to: None };
        let mut outcome = Ok(());
        for place in &self.0 {
            outcome = place.set(Some(&closed)).await;
            if outcome.is_err() {
                break;
            }
        }
        let outcome = match outcome {
            Ok(()) => {
                clock::sleep_until(clock::now() + gate::DRAIN_TIME).await;
                work.await
            }
            Err(error) => Err(error),
        };
        if outcome.is_ok() {
            return outcome;
        }
        for place in &self.0 {
            if let Err(error) = place.set(place.before.as_ref()).await {
                tracing::warn!(
                    %error,
                    "the old store may still be closed. Repeat the command, or run `leasehold move \
                     --reopen`"
                );
            }
        }
        outcome
    }

    /// Opens the store of `new`, whose records these are. The `shared` shards stay closed to clients
    /// with any other shard list.
    pub(super) async fn open(&self, new: &Client, shared: &[usize]) -> Result<()> {
        let open_to = Some(gate::layout(new.store().as_ref()));
        let closed = Closed { to: new.store().to_string(), open_to };
        for place in &self.0 {
            place.set(shared.contains(&place.shard).then_some(&closed)).await?;
        }
        Ok(())
    }
}

impl Place {
    async fn set(&self, wanted: Option<&Closed>) -> Result<()> {
        let error = |kind, detail| self.handle.error(kind, "close or reopen the store", detail);
        let record = match wanted {
            Some(closed) => {
                records::record(CLOSED_KIND, closed, Record::MAX_KEEP).ok_or_else(|| {
                    error(
                        ErrorKind::Invalid,
                        "the new store's URL is too long. Use shorter host names",
                    )
                })?
            }
            None => Record::empty(),
        };
        let change = |known: Option<Closed>| (known.as_ref() != wanted).then(|| record.clone());
        if records::change(&self.handle, &self.key, CLOSED_KIND, change).await? {
            return Ok(());
        }
        Err(error(ErrorKind::InProgress, "another move is changing it. Wait for that to finish"))
    }
}

impl Client {
    /// Reopens a store that a [final move](crate::TransferOptions::is_final) has closed, without
    /// copying anything. Returns whether it was closed.
    ///
    /// Use this if the move was interrupted or the new store is lost. **Stop the new store's clients
    /// first.** Work that they have completed will run again, and the fencing tokens are not raised.
    ///
    /// # Errors
    ///
    /// Fails if a store request fails. The call can be repeated.
    pub async fn reopen(&self) -> Result<bool> {
        let (closures, layout) =
            (Closures::read(self, &[]).await?, gate::layout(self.store().as_ref()));
        let mut was_closed = false;
        for place in &closures.0 {
            if place.before.as_ref().is_some_and(|it| it.excludes(&layout)) {
                place.set(None).await?;
                was_closed = true;
            }
        }
        Ok(was_closed)
    }
}
