//! Makes a ZooKeeper transaction conditional on holding the lock.
//!
//! A resource in the same ensemble as the lock needs no fencing token, because the claim's node
//! *is* the hold. ZooKeeper deletes that node when the session closes or expires, before the next
//! grant, and never reuses its name. A `multi` that checks the node commits while the lock is held
//! or not at all, regardless of the writer's clock.
//!
//! ```no_run
//! # leasehold::doc_test(async {
//! use leasehold::Client;
//! use leasehold::fence::zookeeper;
//! use leasehold::stores::ZooKeeper;
//!
//! let store = ZooKeeper::new("zookeeper://localhost")?;
//! let client = Client::builder().store(store.clone()).build()?;
//! let guard = client.mutex("jobs/42")?.lock().await?;
//! let node = zookeeper::hold_node(&store, &guard)?;
//! // With any ZooKeeper client, such as kazoo:
//! //     transaction = client.transaction()
//! //     transaction.check(node, -1)
//! //     transaction.set_data("/results/42", b"done")
//! //     transaction.commit()     # [NoNodeError, …] when the hold is over
//! # drop(node);
//! # Ok(()) });
//! ```
//!
//! Use this check in every transaction that writes the resource. It needs permission to read the
//! node.

use leasehold_store::error::{Error, ErrorKind, Result};

use crate::guard::Guard;
use crate::stores::zookeeper::ZooKeeper;

/// Returns the path of the node that exists while the lock is held, including the chroot. The path
/// stays the same after a downgrade. Check it with version −1 (any). Performs no I/O.
///
/// # Errors
///
/// [`ErrorKind::Lost`] if the lock is known to be lost, or [`ErrorKind::Invalid`] if the guard
/// belongs to another store handle.
pub fn hold_node(store: &ZooKeeper, guard: &Guard) -> Result<String> {
    guard.check()?;
    let (session, claim) = guard.claim();
    store.node_of_claim(session, claim).ok_or_else(|| {
        let detail = "the guard belongs to a client that does not use this store handle, or its \
                      session has just ended";
        Error::new(ErrorKind::Invalid, "identify the hold on", detail).about(guard.key())
    })
}
