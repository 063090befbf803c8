//! Fences HTTP requests with a header and a Tower layer.
//!
//! The holder sends its fencing token with each write request:
//!
//! ```text
//! PUT /jobs/42 HTTP/1.1
//! Leasehold-Fence: 34
//! ```
//!
//! The value is a decimal number from 0 to 2^64 − 1. It is not an RFC 9651 structured field, whose
//! integers have at most 15 digits. [`FenceLayer`] compares it with the resource's highest token,
//! records it, and only then forwards the request with the [`Fence`] in its extensions. Rejections
//! are RFC 9457 problem documents:
//!
//! | status | when |
//! |---|---|
//! | 412 Precondition Failed | the resource has seen a higher token. Do not retry |
//! | 428 Precondition Required | the token is missing |
//! | 400 Bad Request | there are several tokens, or the token is not a number |
//! | 503 Service Unavailable | the ledger failed or is full, so the request is not forwarded |
//!
//! The status is 412 rather than 409 because the token is a failed precondition (RFC 9110,
//! 15.5.13), it pairs with 428, and clients do not retry it.
//!
//! ```
//! use std::sync::Arc;
//!
//! use axum::Router;
//! use axum::routing::put;
//! use leasehold::fence::MemoryLedger;
//! use leasehold::fence::http::FenceLayer;
//!
//! // `SqliteLedger::open(path)` instead of memory survives a restart.
//! let ledger = Arc::new(MemoryLedger::new(100_000));
//! let app: Router = Router::new()
//!     .route("/jobs/{id}", put(async || "written"))
//!     .layer(FenceLayer::new(ledger));
//! ```
//!
//! # Limits
//!
//! **The layer checks a request when it arrives, not when it writes.** A request with token 33 that
//! passes just before one with token 34 may still finish later and write last. The layer only
//! rejects requests that *arrive* late, such as those from a paused holder. To reject every stale
//! write, the write itself must compare the token, so pass it on to a [database](super::sql) or
//! [file](super::file).
//!
//! All servers for a resource must share one ledger. On a single machine, a `SQLite` file is
//! enough.
//!
//! By default, the resource is the exact request path, and safe methods (GET, HEAD, OPTIONS, TRACE)
//! are not checked. [`FenceLayer::resource`] changes both.

use std::fmt;
use std::sync::Arc;
use std::task::{Context, Poll};

use futures::future::BoxFuture;
use http::header::CONTENT_TYPE;
use http::request::Parts;
use http::{HeaderMap, HeaderName, HeaderValue, Request, Response, StatusCode};
use leasehold_core::{Fence, StaleFence};
use leasehold_store::error::{Error, ErrorKind};
use serde_json::json;
use tower_layer::Layer;
use tower_service::Service;

use super::Ledger;

/// The `Leasehold-Fence` header, which carries the writer's fencing token.
pub const HEADER: HeaderName = HeaderName::from_static("leasehold-fence");

/// A problem's `type` is a URN rather than a URL, because the application's server does not host
/// the manual.
const PROBLEM_TYPE_PREFIX: &str = "urn:leasehold:docs/fences.md";

/// Why a request has no usable fencing token.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum HeaderError {
    /// The header is missing.
    Missing,
    /// The header is repeated or is not a number.
    Garbled,
}

/// Extracts the fencing token from request headers.
///
/// # Errors
///
/// Fails unless there is exactly one valid token.
pub fn fence_of(headers: &HeaderMap) -> Result<Fence, HeaderError> {
    let mut values = headers.get_all(HEADER).iter();
    match (values.next(), values.next()) {
        (None, _) => Err(HeaderError::Missing),
        (Some(value), None) => {
            let text = value.to_str().map_err(|_| HeaderError::Garbled)?;
            text.parse().map_err(|_| HeaderError::Garbled)
        }
        (Some(_), Some(_)) => Err(HeaderError::Garbled),
    }
}

type Resource = dyn Fn(&Parts) -> Option<String> + Send + Sync;

/// A layer that rejects requests whose fencing token is lower than one their resource has seen. See
/// the [module documentation](self).
#[derive(Clone)]
pub struct FenceLayer {
    ledger: Arc<dyn Ledger>,
    resource: Arc<Resource>,
}

impl FenceLayer {
    /// Creates a layer that records tokens in `ledger`.
    #[must_use]
    pub fn new(ledger: Arc<dyn Ledger>) -> Self {
        Self { ledger, resource: Arc::new(path_of_writes) }
    }

    /// Sets the function that maps a request to its resource. Returning `None` skips the check. All
    /// requests protected by one lock must map to the same resource.
    #[must_use]
    pub fn resource(
        mut self,
        resource: impl Fn(&Parts) -> Option<String> + Send + Sync + 'static,
    ) -> Self {
        self.resource = Arc::new(resource);
        self
    }

    async fn check(&self, resource: &str, headers: &HeaderMap) -> Result<Fence, Problem> {
        let token = fence_of(headers).map_err(Problem::Header)?;
        self.ledger.advance(resource, token).await.map_err(|error| Problem::of(&error))?;
        Ok(token)
    }
}

/// Returns the path unless the method is safe (RFC 9110, 9.2.1).
fn path_of_writes(parts: &Parts) -> Option<String> {
    (!parts.method.is_safe()).then(|| parts.uri.path().to_owned())
}

impl<S> Layer<S> for FenceLayer {
    type Service = Fenced<S>;

    fn layer(&self, inner: S) -> Fenced<S> {
        Fenced { layer: self.clone(), inner }
    }
}

/// A service wrapped by [`FenceLayer`].
#[derive(Debug, Clone)]
pub struct Fenced<S> {
    layer: FenceLayer,
    inner: S,
}

impl<S, B, R> Service<Request<B>> for Fenced<S>
where
    S: Service<Request<B>, Response = Response<R>> + Clone + Send + 'static,
    S::Future: Send,
    B: Send + 'static,
    R: From<String>,
{
    type Response = Response<R>;
    type Error = S::Error;
    type Future = BoxFuture<'static, Result<Response<R>, S::Error>>;

    fn poll_ready(&mut self, context: &mut Context<'_>) -> Poll<Result<(), S::Error>> {
        self.inner.poll_ready(context)
    }

    fn call(&mut self, request: Request<B>) -> Self::Future {
        // Only the original service is known to be ready, not its clone.
        let clone = self.inner.clone();
        let mut inner = std::mem::replace(&mut self.inner, clone);
        let layer = self.layer.clone();
        Box::pin(async move {
            let (mut parts, body) = request.into_parts();
            if let Some(resource) = (layer.resource)(&parts) {
                match layer.check(&resource, &parts.headers).await {
                    Ok(token) => {
                        parts.extensions.insert(token);
                    }
                    Err(problem) => return Ok(problem.to_response(&resource)),
                }
            }
            inner.call(Request::from_parts(parts, body)).await
        })
    }
}

impl fmt::Debug for FenceLayer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("FenceLayer").field("ledger", &self.ledger).finish_non_exhaustive()
    }
}

#[derive(Debug)]
enum Problem {
    Header(HeaderError),
    Stale(StaleFence),
    /// The ledger failed. The message is sent to the client.
    Ledger(&'static str),
}

impl Problem {
    fn of(error: &Error) -> Self {
        if let Some(stale) = error.stale_fence() {
            return Self::Stale(stale.clone());
        }
        // The error contains the ledger's location, so log it instead of sending it.
        tracing::error!(%error, "the fencing token ledger failed, so a request was rejected");
        Self::Ledger(if error.kind() == ErrorKind::Full {
            "The limit on tracked resources has been reached."
        } else {
            "The stored fencing tokens cannot be read or written."
        })
    }

    fn to_response<R: From<String>>(&self, resource: &str) -> Response<R> {
        let (status, name, title, detail) = match self {
            Self::Stale(_) => (
                StatusCode::PRECONDITION_FAILED,
                "stale-fence",
                "Stale fencing token",
                "The lock was lost, and another holder has written since. Do not retry.",
            ),
            Self::Header(HeaderError::Missing) => (
                StatusCode::PRECONDITION_REQUIRED,
                "missing-fence",
                "Missing fencing token",
                "Send the lock's fencing token in the Leasehold-Fence header.",
            ),
            Self::Header(HeaderError::Garbled) => (
                StatusCode::BAD_REQUEST,
                "garbled-fence",
                "Invalid fencing token",
                "Leasehold-Fence must be a single unsigned decimal number.",
            ),
            Self::Ledger(detail) => (
                StatusCode::SERVICE_UNAVAILABLE,
                "fences-unavailable",
                "The fencing token could not be checked",
                *detail,
            ),
        };
        let mut document = json!({
            "type": format!("{PROBLEM_TYPE_PREFIX}#{name}"),
            "title": title,
            "status": status.as_u16(),
            "detail": detail,
            "resource": resource,
        });
        if let Self::Stale(stale) = self {
            document["fence"] = stale.fence.get().into();
            // Clients read either field name.
            document["token"] = stale.fence.get().into();
            document["greatest"] = stale.greatest.get().into();
        }
        let mut response = Response::new(R::from(document.to_string()));
        *response.status_mut() = status;
        let problem = HeaderValue::from_static("application/problem+json");
        response.headers_mut().insert(CONTENT_TYPE, problem);
        response
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_header_must_contain_exactly_one_number() {
        let headers = |values: &[&[u8]]| {
            let mut headers = HeaderMap::new();
            for value in values {
                headers.append(HEADER, HeaderValue::from_bytes(value).unwrap());
            }
            fence_of(&headers)
        };
        assert_eq!(headers(&[b"34"]), Ok(Fence::new(34)));
        assert_eq!(headers(&[b"18446744073709551615"]), Ok(Fence::new(u64::MAX)));
        assert_eq!(headers(&[]), Err(HeaderError::Missing));
        for bad in
            [&[&b"34"[..], b"34"][..], &[b""], &[b"34, 35"], &[b"34;x"], &[b"\xff"], &[b"-1"]]
        {
            assert_eq!(headers(bad), Err(HeaderError::Garbled), "{bad:?}");
        }
    }
}
