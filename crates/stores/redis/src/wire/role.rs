//! Notices that the server of an open connection has become a replica.
//!
//! `REPLICAOF` ends no connection. A replica answers reads from data that may be old, and with
//! `replica-read-only no` it also grants locks that its primary does not know. A script cannot ask
//! for the role without the permission `+info`, but every user may send `HELLO`.

use std::time::Duration;

use ::redis::aio::MultiplexedConnection;
use ::redis::{Value, cmd};
use futures::future::{BoxFuture, FutureExt as _, Shared, ready};
use leasehold_core::Moment;
use leasehold_store::clock;
use parking_lot::Mutex;

use super::value::field;

/// The requests of this time share one `HELLO`, so that a busy client hardly pays for it. A
/// failover loses the grants of such a moment anyway.
const SHARED_FOR: Duration = Duration::from_millis(10);

/// Whether the server is a replica.
type RoleAnswer = Shared<BoxFuture<'static, bool>>;

/// The last question for the role of a server, and when it was asked.
#[derive(Debug)]
pub(super) struct RoleCheck(Mutex<(Moment, RoleAnswer)>);

impl RoleCheck {
    /// `hello` is the answer of the handshake.
    pub(super) fn new(hello: &Value) -> Self {
        Self(Mutex::new((clock::now(), ready(names_a_replica(hello)).boxed().shared())))
    }

    /// Whether the server is a replica. Poll this together with a request, so that both take one
    /// round trip. If the connection fails, the request tells why.
    pub(super) fn is_replica(&self, connection: &MultiplexedConnection) -> RoleAnswer {
        let (mut last, now) = (self.0.lock(), clock::now());
        if now.since(last.0) >= SHARED_FOR {
            let mut connection = connection.clone();
            let asking = async move {
                let hello = connection.send_packed_command(cmd("HELLO").arg(3)).await;
                hello.is_ok_and(|hello| names_a_replica(&hello))
            };
            *last = (now, asking.boxed().shared());
        }
        last.1.clone()
    }
}

fn names_a_replica(hello: &Value) -> bool {
    field(hello, "role").is_some_and(|role| role == "replica")
}
