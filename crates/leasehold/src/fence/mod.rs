//! Fencing: rejecting stale writers at the resource that a lock protects.
//!
//! A process that is paused for longer than its lease may resume and write without knowing that it
//! lost the lock. No lock can prevent this, but the resource can. Every grant has a [fencing
//! token](crate::Fence), and the rule is:
//!
//! *The resource stores the highest token it has seen, and rejects lower ones. An equal token is
//! the same holder writing again. The comparison, the token update and the write must be one atomic
//! step.*
//!
//! **Check the token before you read.** A resource accepts the old holder until the new holder's
//! first fenced operation. Check the token first, and then read the data you will change in the
//! same transaction. A resource in the same etcd or ZooKeeper as the lock can check the hold itself
//! instead. That rejects the old holder immediately, because its hold is removed before the next
//! grant.
//!
//! | resource | mechanism | atomic with the write |
//! |---|---|---|
//! | PostgreSQL, MySQL, `SQLite` | [`sql`]: a function or trigger | yes, in the transaction |
//! | Redis | [`redis`](mod@redis): a script that wraps the command | yes, in the script |
//! | etcd | `etcd::hold`: compares the hold's key | yes, in the transaction |
//! | ZooKeeper | `zookeeper::hold_node`: checks the hold's node | yes, in the transaction |
//! | an HTTP service | `http`: a header and a Tower layer | no, see the module |
//! | a file | [`file`](mod@file): a sidecar file | yes, under a file lock |
//! | anything else | a [`Ledger`], or `leasehold fence check` | no, as for HTTP |
//!
//! If your resource stores the token itself, apply the rule with
//! [`Fence::check`](crate::Fence::check). Every rejection is a [`StaleFence`]. Library errors
//! report it as [`ErrorKind::Stale`](crate::ErrorKind::Stale), with details in
//! [`Error::stale_fence`](crate::Error::stale_fence).
//!
//! Fencing does not protect against:
//! - writers that send no token;
//! - two locks for one resource, because tokens from different keys or stores are not comparable;
//! - a resource that forgets its highest token, for example when restored from a backup.

#[cfg(feature = "etcd")]
pub mod etcd;
pub mod file;
#[cfg(feature = "tower")]
pub mod http;
mod ledger;
pub mod redis;
pub mod sql;
#[cfg(feature = "sqlite")]
mod sqlite;
#[cfg(feature = "zookeeper")]
pub mod zookeeper;

pub use leasehold_core::StaleFence;
pub use ledger::{Ledger, MemoryLedger};
#[cfg(feature = "sqlite")]
pub use sqlite::SqliteLedger;
