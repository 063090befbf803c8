//! Refuses a stale writer at the resource that the lock protects.
//!
//! A process may be paused for longer than its lease. It wakes up, does not know that it lost the
//! lock, and writes. No lock can prevent this, but the resource can. Every grant has a
//! [`Fence`](crate::Fence), and there is one rule:
//!
//! *A resource keeps the greatest fence that it has seen and refuses a smaller one. An equal fence
//! is the same holder, which writes again. The comparison, the update of the greatest fence and the
//! write are one atomic step.*
//!
//! **Check first, then read.** Until the new holder's first fenced step, the resource accepts the
//! old holder. So check the fence first, and read what you will change after that, in the same
//! transaction. A resource in the same etcd or ZooKeeper as the lock can compare the hold itself.
//! It then refuses the old holder from the beginning, because the old hold ends before anybody else
//! is granted.
//!
//! | resource | how it refuses | in one step with the write |
//! |---|---|---|
//! | PostgreSQL, MySQL, `SQLite` | [`sql`]: a function, or a trigger | the transaction |
//! | Redis | [`redis`](mod@redis): a script around the command | the script |
//! | etcd | `etcd::hold`: the transaction compares the hold itself | the transaction |
//! | ZooKeeper | `zookeeper::hold_node`: the transaction checks the hold's node | the transaction |
//! | a service over HTTP | `http`: a header and a tower layer | no: see the module |
//! | a file | [`file`](mod@file): a second file with the fence | yes, under a lock of the kernel |
//! | anything else | a [`Ledger`], or `leasehold fence check` | no: as for HTTP |
//!
//! [`Fence::check`](crate::Fence::check) is the rule for resources that keep the number themselves.
//! A refusal is always a [`StaleFence`]. As an error of this library it has the kind
//! [`ErrorKind::Stale`](crate::ErrorKind::Stale), and
//! [`Error::stale_fence`](crate::Error::stale_fence) returns it.
//!
//! A fence does not protect against:
//!
//! - writers that do not send a fence;
//! - two locks for one resource, because the fences of different keys or stores are not comparable;
//! - a resource that forgets the greatest fence, for example after it was restored from a backup.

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
