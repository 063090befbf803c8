//! Fetches the store's credentials from a callback in the application.
//!
//! No engine thread may run Python or JavaScript code, so the engine never calls the callback.
//! Instead, the language client waits in a `credentials_wanted` request, runs the callback, and
//! sends the result in a `credentials` request.

use std::sync::Arc;
use std::time::Duration;

use leasehold::{Credentials, CredentialsProvider};
use parking_lot::Mutex;
use serde::Deserialize;
use serde_json::Value;
use tokio::sync::{Notify, oneshot};

use crate::problem::{Problem, Result};

type Outcome = std::result::Result<Credentials, String>;

/// Sources of credentials other than the URL.
#[derive(Debug, Clone, Default)]
pub struct CredentialsOptions {
    /// Whether the client handles `credentials_wanted`.
    pub has_callback: bool,
    /// A command that prints the credentials, with its arguments.
    pub command: Option<Vec<String>>,
    /// The source from the configuration, used only if neither of the others is set.
    pub configured: Option<CredentialsProvider>,
}

impl CredentialsOptions {
    pub(crate) fn provider(&self, callback: &Arc<Callback>) -> Result<Option<CredentialsProvider>> {
        match (self.has_callback, &self.command) {
            (true, Some(_)) => Err(Problem::invalid(
                "both a credentials callback and a credentials command are set. Use only one",
            )),
            (_, Some(words)) if words.is_empty() => {
                Err(Problem::invalid("the credentials command is empty. Specify a program to run"))
            }
            (_, Some(words)) => Ok(Some(CredentialsProvider::command(words))),
            (true, None) => {
                let callback = Arc::clone(callback);
                Ok(Some(CredentialsProvider::callback(move || Arc::clone(&callback).fetch())))
            }
            (false, None) => Ok(self.configured.clone()),
        }
    }
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct CallbackAnswer {
    ticket: u64,
    /// Accepts any JSON type, because serde's type error would quote the password.
    password: Option<Value>,
    user: Option<String>,
    /// Negative if the credentials have already expired.
    expires_in_ms: Option<i64>,
    error: Option<String>,
}

impl CallbackAnswer {
    fn outcome(self) -> Outcome {
        let mut credentials = match (self.error, self.password) {
            (Some(error), _) => return Err(error),
            (None, Some(Value::String(password))) => Credentials::new(password),
            (None, _) => return Err("it returned no password. Return a string".to_owned()),
        };
        if let Some(user) = self.user {
            credentials = credentials.user(user);
        }
        if let Some(left) = self.expires_in_ms {
            credentials = credentials.expires_in(Duration::from_millis(left.max(0).unsigned_abs()));
        }
        Ok(credentials)
    }
}

/// The link to the application's callback. The library makes one request at a time.
#[derive(Debug, Default)]
pub(crate) struct Callback {
    pending: Mutex<PendingRequest>,
    requested: Arc<Notify>,
}

impl Drop for Callback {
    fn drop(&mut self) {
        self.requested.notify_one();
    }
}

#[derive(Debug, Default)]
struct PendingRequest {
    ticket: u64,
    reply: Option<oneshot::Sender<Outcome>>,
}

impl Callback {
    async fn fetch(
        self: Arc<Self>,
    ) -> std::result::Result<Credentials, Box<dyn std::error::Error + Send + Sync>> {
        let (reply, receiver) = oneshot::channel();
        {
            let mut pending = self.pending.lock();
            *pending = PendingRequest { ticket: pending.ticket + 1, reply: Some(reply) };
        }
        self.requested.notify_one();
        Ok(receiver.await??)
    }

    /// Waits until credentials are needed, and returns the request's ticket. Returns `None` once
    /// the engine and its store have been dropped. Cancel safe.
    pub(crate) fn next_request(self: &Arc<Self>) -> impl Future<Output = Option<u64>> + use<> {
        let (callback, requested) = (Arc::downgrade(self), Arc::clone(&self.requested));
        async move {
            requested.notified().await;
            callback.upgrade().map(|callback| callback.pending.lock().ticket)
        }
    }

    /// Completes the pending request. A response to an earlier ticket is ignored, because its
    /// credentials may be outdated.
    pub(crate) fn respond(&self, reply: CallbackAnswer) {
        let mut pending = self.pending.lock();
        let is_current = pending.ticket == reply.ticket;
        if let Some(sender) = pending.reply.take_if(|_| is_current) {
            let _ = sender.send(reply.outcome());
        }
    }
}
