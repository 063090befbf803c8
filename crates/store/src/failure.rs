//! Low-level errors between a store and its server, before the request's context is attached.

use std::error::Error as StdError;
use std::fmt;
use std::io;
use std::sync::Arc;
use std::time::Duration;

use leasehold_core::Key;

use crate::error::{self, Effect, Error, ErrorKind};

/// The message for a connection that failed or was closed during the handshake.
pub const NO_CONNECTION: &str = "connection failed. Check the address, that the server is \
                                 running, and that the network allows the connection";

/// Returns whether a server's error message says that a feature is unsupported.
///
/// Proxies, and servers that emulate another one, often have no error code for this. Waiting does
/// not fix such an error.
#[must_use]
pub fn names_missing_feature(text: &str) -> bool {
    let signs = ["unsupported", "not support", "unimplemented", "not implemented"];
    let text = text.to_ascii_lowercase();
    signs.into_iter().any(|sign| text.contains(sign))
}

/// An error that can be shared with all callers of one connection.
///
/// `S` is a store-specific *sign*, such as a server error code, that tells the store how to react.
#[derive(Debug, Clone)]
pub struct Failure<S = ()> {
    /// How a caller should react.
    pub kind: ErrorKind,
    /// Whether the request took effect.
    pub effect: Effect,
    /// The problem and how to solve it, without a final period.
    pub detail: String,
    /// The driver's error, if any.
    pub source: Option<Arc<dyn StdError + Send + Sync>>,
    /// How the store should react.
    pub sign: S,
}

/// Marks a store's sign type, so that `?` converts a plain `Failure` to a `Failure<S>`.
pub trait Sign: Default {}

impl<S: Default> Failure<S> {
    /// Creates a failure for a request that certainly had no effect.
    pub fn new(kind: ErrorKind, detail: impl Into<String>) -> Self {
        let (detail, sign) = (detail.into(), S::default());
        Self { kind, effect: Effect::None, detail, source: None, sign }
    }

    /// Creates a failure for a server that did not respond within `limit`.
    #[must_use]
    pub fn unanswered(limit: Duration) -> Self {
        let detail = format!(
            "no response within {limit:.1?}. Check whether the server is overloaded or blocked by \
             a firewall"
        );
        Self::new(ErrorKind::Unavailable, detail)
    }
}

impl<S> Failure<S> {
    /// Sets the sign.
    #[must_use]
    pub fn with(self, sign: S) -> Self {
        Self { sign, ..self }
    }

    /// Marks the request as one that may have taken effect.
    #[must_use]
    pub fn outcome_unknown(self) -> Self {
        Self { effect: Effect::Unknown, ..self }
    }

    /// Sets the underlying cause.
    #[must_use]
    pub fn because(self, source: impl Into<Box<dyn StdError + Send + Sync>>) -> Self {
        Self { source: Some(Arc::from(source.into())), ..self }
    }

    /// Returns whether the request certainly had no effect.
    pub fn had_no_effect(&self) -> bool {
        self.effect == Effect::None
    }

    /// Returns whether nothing is listening at the address, in which case the attempt put no load
    /// on any server.
    pub fn is_nobody_there(&self) -> bool {
        let error = self.source.as_ref().and_then(|source| source.downcast_ref::<io::Error>());
        let kinds = [io::ErrorKind::ConnectionRefused, io::ErrorKind::NotFound];
        error.is_some_and(|error| kinds.contains(&error.kind()))
    }

    /// Formats the failure with its causes.
    pub fn in_full(&self) -> String {
        match &self.source {
            Some(source) => {
                let link = error::before_cause(&self.detail);
                format!("{}{link}{}", self.detail, error::in_full(source))
            }
            None => self.detail.clone(),
        }
    }

    /// Converts this to the error that a caller sees. `attempt` is a verb phrase.
    pub fn into_error(self, attempt: &'static str) -> Error {
        let mut error = Error::new(self.kind, attempt, self.detail);
        if self.effect == Effect::Unknown {
            error = error.outcome_unknown();
        }
        match self.source {
            Some(source) => error.because(source),
            None => error,
        }
    }

    /// Like [`Failure::into_error`], but also sets the store and key.
    pub fn during(
        self,
        attempt: &'static str,
        store: &impl fmt::Display,
        key: Option<&Key>,
    ) -> Error {
        let error = self.into_error(attempt).at(store);
        match key {
            Some(key) => error.about(key),
            None => error,
        }
    }
}

impl<S: Sign> From<Failure> for Failure<S> {
    fn from(Failure { kind, effect, detail, source, sign: () }: Failure) -> Self {
        Self { kind, effect, detail, source, sign: S::default() }
    }
}

impl<S> fmt::Display for Failure<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.detail)
    }
}
