//! Posts notices for deadlock detection. A notice lists the locks that a waiting task already
//! holds, and is stored as claims (lock requests) on a reserved key.
//!
//! These claims are renewed like waiting claims, and are excluded from hold metrics and warnings.

use std::sync::Arc;

use futures::future::select_all;
use leasehold_core::{Claim, ClaimId, Enter, Place};
use leasehold_store::error::{Effect, ErrorKind, Result};
use leasehold_store::store::{LeaseScope, Store};
use tokio::sync::Semaphore;

use super::{Entry, Handle, ReleaseMode};
use crate::clock;

const ATTEMPT: &str = "request the lock on";

/// How many of a client's waits inside other holds run deadlock detection at once. Further waits
/// queue for a permit.
const MAX_WATCHES_IN_SCOPES: usize = 256;

/// The limit for waits whose only outer hold is a `leasehold run`. Each of them reads every queue
/// that has waiters.
const MAX_WATCHES_IN_RUN: usize = 4;

#[derive(Debug)]
pub(crate) struct WatchSettings {
    /// The whole store, including all shards.
    pub(crate) store: Arc<dyn Store>,
    /// Whether the client's owner name identifies a process inside a `leasehold run`.
    pub(crate) is_inner: bool,
    pub(crate) in_scopes: Semaphore,
    pub(crate) in_run: Semaphore,
}

impl WatchSettings {
    pub(crate) fn new(store: Arc<dyn Store>, is_inner: bool) -> Self {
        let [in_scopes, in_run] = [MAX_WATCHES_IN_SCOPES, MAX_WATCHES_IN_RUN].map(Semaphore::new);
        Self { store, is_inner, in_scopes, in_run }
    }
}

/// The claims that make up one notice. They are released on drop.
#[derive(Debug)]
pub(crate) struct Notices<'a> {
    handle: &'a Handle,
    entries: Vec<Arc<Entry>>,
}

impl<'a> Notices<'a> {
    /// Submits the claims that `claims` builds for a new ID, and returns that ID.
    pub(crate) async fn post(
        handle: &'a Handle,
        claims: impl FnOnce(ClaimId) -> Vec<Claim>,
    ) -> Result<(ClaimId, Self)> {
        let (id, open) = (handle.shared.ids.next()?, handle.open().await?);
        let mut notices = Self { handle, entries: Vec::new() };
        let has_own_lease = handle.store().guarantees().lease == LeaseScope::Claim;
        for claim in claims(id) {
            let (entry, sent) = (handle.register(claim, &open), clock::now());
            notices.entries.push(Arc::clone(&entry));
            entry.set_suspect(true);
            entry.record_first_request(sent);
            let entering = handle.store().enter(&open.id, &entry.claim, Enter::Try);
            let rejection = match handle.shared.with_ttl_timeout(ATTEMPT, entering).await {
                Ok(Place::Held(_)) => {
                    entry.set_suspect(false);
                    entry.set_entered(clock::now(), has_own_lease.then_some(sent));
                    continue;
                }
                Ok(_) => handle.error(ErrorKind::Unavailable, ATTEMPT, "it is not free"),
                Err(error) if error.effect() == Effect::Unknown => return Err(error),
                Err(error) => error,
            };
            // The store did not keep this claim, so there is nothing to release.
            notices.entries.pop();
            handle.shared.state.lock().entries.remove(&entry.claim.id);
            if rejection.is_transient() {
                return Err(rejection);
            }
            tracing::debug!(error = %rejection, "could not publish a waiter's outer holds for \
                                               deadlock detection");
            break;
        }
        Ok((id, notices))
    }

    /// Resolves when one of the claims may have been lost.
    pub(crate) async fn lost(&self) {
        if self.entries.is_empty() {
            return std::future::pending().await;
        }
        select_all(self.entries.iter().map(|entry| Box::pin(entry.lost().cancelled_owned()))).await;
    }
}

impl Drop for Notices<'_> {
    fn drop(&mut self) {
        for entry in &self.entries {
            self.handle.abandon(entry, ReleaseMode::Now);
        }
    }
}
