//! Logs in and caches the user's auth token.

use std::time::Duration;

use leasehold_store::credentials::Account;
use leasehold_store::error::{Effect, in_full};
use tonic::Request;
use tonic::client::Grpc;
use tonic::transport::Channel;

use super::failure::FailureExt as _;
use super::{Failure, LoginToken, Sign, Wire};
use crate::procedure::AUTHENTICATE;
use crate::proto::AuthenticateRequest;

const LOGIN_TIMEOUT: Duration = Duration::from_secs(10);

impl Wire {
    pub(super) async fn token(&self, at: usize) -> Result<LoginToken, Failure> {
        let known = self.token.lock().clone();
        if !matches!(known, LoginToken::Unknown) {
            return Ok(known);
        }
        let grpc = self.connection(at).await?;
        let attempt = || {
            let (login, grpc, store) =
                (self.config.login.clone(), grpc.clone(), self.config.to_string());
            async move {
                login.log_in(move |account| log_in(grpc.clone(), account, store.clone())).await
            }
        };
        let token = self.logins.join(&(at, self.preferred().turn), attempt).await?;
        *self.token.lock() = token.clone();
        // Return our own copy, because another request may already have cleared the shared one.
        Ok(token)
    }

    pub(crate) fn forget_token(&self) {
        if self.config.login.has_password() {
            *self.token.lock() = LoginToken::Unknown;
        }
    }
}

/// The login has a long timeout, because hashing the password takes the server a tenth of a second
/// and many clients may log in at once.
async fn log_in(
    mut grpc: Grpc<Channel>,
    account: Account,
    store: String,
) -> Result<LoginToken, Failure> {
    let password = account.expose_password().to_owned();
    let request = AuthenticateRequest { name: account.user.clone().unwrap_or_default(), password };
    // A cloned channel is not ready, even if the original is.
    grpc.ready().await.map_err(|error| Failure::member_unavailable(in_full(&error)))?;
    let exchange = Wire::exchange(&mut grpc, &AUTHENTICATE, Request::new(request));
    let Ok(response) = tokio::time::timeout(LOGIN_TIMEOUT, exchange).await else {
        return Err(Failure::member_unavailable("it did not respond to the login"));
    };
    match response {
        Ok(response) => {
            let token =
                response.token.parse().map(|token| LoginToken::Known(token, account.into()));
            token.map_err(|_| {
                Failure::member_unavailable("the auth token contains invalid characters")
            })
        }
        Err(failure) if failure.sign == Sign::NoUsers => {
            tracing::warn!(store, "the cluster has no users, so the user in the URL is ignored");
            Ok(LoginToken::Unneeded)
        }
        // The request that needed the token was not sent.
        Err(failure) => Err(Failure { effect: Effect::None, ..failure }),
    }
}
