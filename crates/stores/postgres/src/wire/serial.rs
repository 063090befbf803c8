//! Serializes the requests on a connection that goes through a pooler.
//!
//! PgBouncer (1.18) unassigns the backend after each response. If part of the next request has
//! already arrived, the rest goes to another backend, which then executes another client's last
//! statement. Each request therefore waits for the previous response to complete. Requests run as
//! tasks, so that they do this even if their callers cancel.

use std::pin::pin;

use futures::stream::{Stream, StreamExt as _};
use tokio::sync::OwnedMutexGuard;
use tokio_postgres::{Client, Error, SimpleQueryMessage};

use super::drive::ShutdownSignals;

/// Begins a transaction that may hold a key's lock between two client messages. The server aborts
/// it if the client stalls.
const BEGIN: &str = "BEGIN ISOLATION LEVEL READ COMMITTED; \
     SET LOCAL idle_in_transaction_session_timeout = '2s'";

pub(super) struct Response<T> {
    pub(super) outcome: Result<Vec<T>, Error>,
    /// Whether the whole response was read. The server may send an error long before it is ready
    /// for the next request.
    pub(super) is_complete: bool,
}

impl<T> Response<T> {
    pub(super) async fn of(parts: Result<impl Stream<Item = Result<T, Error>>, Error>) -> Self {
        let parts = match parts {
            Ok(parts) => parts,
            Err(error) => return Self { outcome: Err(error), is_complete: false },
        };
        let (mut parts, mut good, mut db_error) = (pin!(parts), Vec::new(), None);
        while let Some(part) = parts.next().await {
            match part {
                Ok(part) => good.push(part),
                Err(error) if error.as_db_error().is_some() => {
                    db_error.get_or_insert(error);
                }
                Err(error) => return Self { outcome: Err(error), is_complete: false },
            }
        }
        Self { outcome: db_error.map_or(Ok(good), Err), is_complete: true }
    }
}

pub(super) async fn send(client: &Client, sql: &str) -> Response<SimpleQueryMessage> {
    Response::of(client.simple_query_raw(sql).await).await
}

/// Runs `first` and then `request` in a READ COMMITTED transaction, overriding the server's
/// default.
pub(super) async fn at_read_committed<T>(
    client: &Client,
    first: &str,
    request: impl Future<Output = Response<T>>,
) -> Response<T> {
    let begun = send(client, &format!("{BEGIN}; {first}")).await;
    let response = match begun.outcome {
        Ok(_) => request.await,
        Err(error) => Response { outcome: Err(error), is_complete: begun.is_complete },
    };
    if !response.is_complete {
        return response;
    }
    // After an error, this rolls back.
    let committed = send(client, "COMMIT").await;
    let outcome = match (response.outcome, committed.outcome) {
        (Ok(_), Err(error)) => Err(error),
        (outcome, _) => outcome,
    };
    Response { outcome, is_complete: committed.is_complete }
}

/// Closes the connection if it is dropped before the response is complete, as when its runtime
/// shuts down. There is then no way to tell when the next request may be sent.
pub(super) struct InFlightGuard {
    shutdown: Option<ShutdownSignals>,
    _turn: OwnedMutexGuard<()>,
}

impl InFlightGuard {
    pub(super) fn new(shutdown: ShutdownSignals, turn: OwnedMutexGuard<()>) -> Self {
        Self { shutdown: Some(shutdown), _turn: turn }
    }

    pub(super) fn ended(mut self) {
        self.shutdown = None;
    }
}

impl Drop for InFlightGuard {
    fn drop(&mut self) {
        if let Some(shutdown) = &self.shutdown {
            shutdown.shut_down();
        }
    }
}
