//! Rejects leasehold clients that would misread this gateway's responses to a claim.

use axum::extract::FromRequestParts;
use axum::http::header;
use axum::http::request::Parts;
use leasehold_operations::version::is_at_least;

use crate::problem::{Kind, Problem};

/// Earlier clients expect 202 after a wait, and 200 for work that they must skip.
const MIN_CLIENT_VERSION: &str = "0.3.0";

/// An extractor for the routes that grant holds. An older client can still use the other routes, so
/// it can finish the work that it has started. It comes before authentication, because such a client
/// cannot find a generated token.
pub(crate) struct SupportedClient;

impl<S: Sync> FromRequestParts<S> for SupportedClient {
    type Rejection = Problem;

    async fn from_request_parts(parts: &mut Parts, _: &S) -> Result<Self, Problem> {
        let agent = parts.headers.get(header::USER_AGENT).and_then(|it| it.to_str().ok());
        let product = agent.and_then(|agent| agent.split(' ').next()?.split_once('/'));
        match product {
            Some(("leasehold" | "leasehold-client", version))
                if is_at_least(version, MIN_CLIENT_VERSION) == Some(false) =>
            {
                let detail = format!(
                    "the client is leasehold {version}, but this gateway needs \
                     {MIN_CLIENT_VERSION} or later. Upgrade the client"
                );
                Err(Problem::new(Kind::Invalid, detail))
            }
            _ => Ok(Self),
        }
    }
}
