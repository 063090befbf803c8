//! The background task that drives a connection and dispatches its notifications.

use std::sync::Arc;

use leasehold_core::{Fence, Place};
use leasehold_store::mailbox::Mailbox;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio_postgres::{AsyncMessage, Connection, Notification};
use tokio_util::sync::CancellationToken;

use super::responses::uuid;
use crate::holds::SessionUuid;

/// Signals that shut down a connection and its link (all of a store handle's connections to the
/// same server).
#[derive(Debug, Clone)]
pub(super) struct ShutdownSignals {
    /// The link accepts no new requests, but those in flight continue.
    pub(super) retired: CancellationToken,
    /// The connection is unusable, even for requests in flight.
    pub(super) dead: CancellationToken,
}

impl ShutdownSignals {
    pub(super) fn shut_down(&self) {
        self.retired.cancel();
        self.dead.cancel();
    }
}

#[derive(Debug)]
pub(super) struct NotificationInbox {
    pub(super) mailbox: Arc<Mailbox>,
    /// The unguessable channel that this handle listens on.
    pub(super) channel: String,
}

impl NotificationInbox {
    /// Dispatches `granted CLAIM FENCE`, `soon CLAIM` or `revoked CLAIM SESSION`.
    ///
    /// On a retired connection, a notification only prompts the claim to query the server. It may
    /// be stale: the server may have crashed since, and the claim may be queued again through
    /// another connection.
    fn dispatch(&self, message: &Notification, is_retired: bool) {
        if message.channel() != self.channel {
            return;
        }
        let words: Vec<&str> = message.payload().split(' ').collect();
        match words[..] {
            ["granted", claim, fence] => {
                if let (Some(claim), Ok(fence)) = (uuid(claim), fence.parse()) {
                    let place = (!is_retired).then(|| Place::Held(Fence::new(fence)));
                    self.mailbox.tell(claim, place);
                }
            }
            ["soon", claim] => {
                if let Some(claim) = uuid(claim).filter(|_| !is_retired) {
                    self.mailbox.nudge(claim);
                }
            }
            ["revoked", claim, session] => {
                if let (Some(claim), Some(session)) = (uuid(claim), uuid(session)) {
                    self.mailbox.disturb(&SessionUuid(session).session());
                    self.mailbox.tell(claim, None);
                }
            }
            // A newer version may send other notifications.
            _ => {}
        }
    }
}

/// Polls a connection until it closes. When it closes or its link is retired, notifications may be
/// lost, so all waiters are woken and retry on another connection.
pub(super) async fn drive<S, T>(
    mut connection: Connection<S, T>,
    inbox: Arc<NotificationInbox>,
    shutdown: ShutdownSignals,
) where
    S: AsyncRead + AsyncWrite + Unpin,
    T: AsyncRead + AsyncWrite + Unpin,
{
    let mut is_retired = false;
    loop {
        let message = tokio::select! {
            biased;
            () = shutdown.dead.cancelled() => break,
            () = shutdown.retired.cancelled(), if !is_retired => {
                is_retired = true;
                inbox.mailbox.tell_all();
                continue;
            }
            message = std::future::poll_fn(|context| connection.poll_message(context)) => message,
        };
        match message {
            Some(Ok(AsyncMessage::Notification(message))) => inbox.dispatch(&message, is_retired),
            Some(Ok(_)) => {}
            Some(Err(error)) => {
                tracing::debug!(%error, "a connection to PostgreSQL was closed");
                break;
            }
            None => break,
        }
    }
    // Retire the link first, so that woken waiters do not retry on the dead connection.
    shutdown.retired.cancel();
    drop(connection);
    inbox.mailbox.tell_all();
}

#[cfg(test)]
mod tests {
    use futures::FutureExt as _;
    use leasehold_core::ClaimId;
    use leasehold_testbed::Postgres;
    use tokio_postgres::NoTls;

    use super::*;

    /// After a crash, a waiter that trusted a stale grant would only be queued on the server. Its
    /// renewals would succeed while another claim was granted the same lock.
    #[tokio::test]
    async fn a_late_grant_on_a_retired_connection_is_a_hint() {
        let server = Postgres::start();
        let (client, connection) = tokio_postgres::connect(&server.url(), NoTls).await.unwrap();
        let mailbox = Arc::new(Mailbox::default());
        let inbox = NotificationInbox { mailbox: Arc::clone(&mailbox), channel: "own".to_owned() };
        let shutdown =
            ShutdownSignals { retired: CancellationToken::new(), dead: CancellationToken::new() };
        tokio::spawn(drive(connection, Arc::new(inbox), shutdown.clone()));
        client.batch_execute("LISTEN own").await.unwrap();
        let claim = ClaimId::from_random([7; 16]);
        let grant = format!("NOTIFY own, 'granted {} 7'", claim.to_hex());
        // A client receives its own notifications before the response completes.
        let told = async || {
            mailbox.expect(claim);
            client.batch_execute(&grant).await.unwrap();
            mailbox.told(claim).now_or_never()
        };
        assert_eq!(told().await, Some(Some(Place::Held(Fence::new(7)))));
        shutdown.retired.cancel();
        // All waiters are woken before this response arrives.
        client.batch_execute("SELECT 1").await.unwrap();
        assert_eq!(told().await, Some(None));
    }
}
