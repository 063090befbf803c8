//! Checks that the server is a primary, including on connections that are already open.
//!
//! `REPLICAOF` does not close connections. A replica serves possibly stale reads, and with
//! `replica-read-only no` it even grants locks that its primary does not know about. Scripts need
//! the `+info` permission to check the role, so this uses `HELLO`, which every user may send.

use std::time::Duration;

use ::redis::aio::MultiplexedConnection;
use ::redis::{Value, cmd};
use futures::future::{BoxFuture, FutureExt as _, Shared, ready};
use leasehold_core::Moment;
use leasehold_store::clock;
use leasehold_store::error::ErrorKind;
use parking_lot::Mutex;

use super::failure::{Failure, FailureExt as _};
use super::value::field;

/// Requests within this interval share one `HELLO`, which keeps the check cheap for a busy client.
/// A failover loses such recent grants anyway.
const ROLE_CACHE_TTL: Duration = Duration::from_millis(10);

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Role {
    Primary,
    Replica,
    /// May accept writes alongside another server, like KeyDB's `active-replica`.
    Other(String),
}

impl Role {
    pub(crate) fn named(name: &str) -> Self {
        match name {
            "master" | "primary" => Self::Primary,
            "replica" | "slave" => Self::Replica,
            other => Self::Other(other.escape_debug().take(40).collect()),
        }
    }

    pub(super) fn in_hello(hello: &Value) -> Self {
        Self::named(field(hello, "role").as_deref().unwrap_or("unknown"))
    }

    pub(super) fn rejection(&self) -> Option<Failure> {
        match self {
            Self::Primary => None,
            Self::Replica => Some(Failure::of_replica()),
            Self::Other(name) => {
                let detail = format!(
                    "the server has the role `{name}`, so another server may also accept writes \
                     and grant the same lock. Move all clients to one primary without \
                     active-active replication"
                );
                Some(Failure::new(ErrorKind::Unsupported, detail).at_the_wrong_server())
            }
        }
    }
}

/// `None` if the server did not report its role.
type RoleQuery = Shared<BoxFuture<'static, Option<Role>>>;

/// The latest role query and when it was sent.
#[derive(Debug)]
pub(super) struct RoleCheck(Mutex<(Moment, RoleQuery)>);

impl RoleCheck {
    pub(super) fn new(hello: &Value) -> Self {
        let response = ready(Some(Role::in_hello(hello))).boxed().shared();
        // `peek` only returns a result after a poll.
        response.clone().now_or_never();
        Self(Mutex::new((clock::now(), response)))
    }

    /// Returns a recent role query or starts a new one. Poll it together with a request, so that
    /// they share a round trip. If the connection fails, the request reports why.
    pub(super) fn query(&self, connection: &MultiplexedConnection) -> RoleQuery {
        let (mut last, now) = (self.0.lock(), clock::now());
        // Never recheck a server whose role is `Other`, because it would execute the request that
        // accompanies the check.
        let is_rejected = matches!(last.1.peek(), Some(Some(Role::Other(_))));
        if !is_rejected && now.since(last.0) >= ROLE_CACHE_TTL {
            let mut connection = connection.clone();
            let query = async move {
                let hello = connection.send_packed_command(cmd("HELLO").arg(3)).await;
                hello.and_then(Value::extract_error).ok().as_ref().map(Role::in_hello)
            };
            *last = (now, query.boxed().shared());
        }
        last.1.clone()
    }
}
