//! Makes an etcd transaction conditional on holding the lock.
//!
//! A resource in the same etcd cluster as the lock needs no fencing token, because the claim's key
//! *is* the hold. etcd deletes that key atomically on release, expiry or revocation, before it
//! grants the lock again. A transaction that compares the key commits while the lock is held or not
//! at all, regardless of the writer's clock.
//!
//! ```no_run
//! # leasehold::doc_test(async {
//! use std::sync::Arc;
//!
//! use leasehold::Client;
//! use leasehold::fence::etcd;
//! use leasehold::stores::Etcd;
//!
//! let store = Arc::new(Etcd::new("etcd://localhost")?);
//! let client = Client::builder().shared_store(store.clone()).build()?;
//! let guard = client.mutex("jobs/42")?.lock().await?;
//! let hold = etcd::hold(&store, &guard)?;
//! // With any etcd client, as in `etcdctl txn`:
//! //     create("jobs/42/694d…-07f3…") > "0"      hold.key, hold.after
//! //     create("jobs/42/694d…-07f3…") < "1235"   hold.key, hold.before
//! //
//! //     put results/42 done
//! # drop(hold);
//! # Ok(()) });
//! ```
//!
//! Compare the creation revision, because leasehold changes the value during a hold. Use these
//! comparisons in every transaction that writes the resource. Writers need permission to read the
//! key.

use leasehold_core::Fence;
use leasehold_store::error::{Error, ErrorKind, Result};

use crate::guard::Guard;
use crate::stores::etcd::Etcd;

/// A transaction's conditions: the `create_revision` of `key` must be strictly between `after` and
/// `before`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Hold {
    /// The claim's key, which exists as long as the lock is held.
    pub key: String,
    /// Always 0, which checks that the key exists.
    pub after: i64,
    /// The grant's revision plus one, which checks that the key was not recreated later.
    pub before: i64,
    /// The grant's fencing token.
    pub fence: Fence,
}

/// Returns the comparisons for `guard`. Call it once, after acquiring the lock. Performs no I/O.
///
/// # Errors
///
/// [`ErrorKind::Lost`] if the lock is known to be lost, or [`ErrorKind::Invalid`] if the guard
/// belongs to another store handle.
pub fn hold(store: &Etcd, guard: &Guard) -> Result<Hold> {
    guard.check()?;
    let (session, claim) = guard.claim();
    let fence = guard.fence();
    if let Some((key, revision)) = store.key_and_revision(session, claim, fence) {
        return Ok(Hold { key, after: 0, before: revision.saturating_add(1), fence });
    }
    let detail = "the guard belongs to a client that does not use this store handle";
    Err(Error::new(ErrorKind::Invalid, "identify the hold on", detail).about(guard.key()))
}
