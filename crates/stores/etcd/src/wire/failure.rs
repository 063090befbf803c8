//! Classifies errors from the gRPC client and the server.

use std::error::Error as _;

use leasehold_store::error::ErrorKind;
use leasehold_store::failure;
use leasehold_store::tls;
use tonic::{Code, ConnectError, Status};

pub(crate) type Failure = failure::Failure<Sign>;

/// How to handle a failure.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) enum Sign {
    /// Report it, because the cluster rejected the request or the URL is wrong. The request had no
    /// effect.
    #[default]
    Refused,
    /// Try another member, because this one is unavailable.
    Member,
    /// An existing connection broke, so retry this member once before trying another.
    Break,
    /// Authenticate again, because the token is no longer valid.
    Token,
    /// Do not authenticate, because the server has no users.
    NoUsers,
    /// Use the lease, because a copy of the request already created it.
    Exists,
}

impl failure::Sign for Sign {}

#[easy_ext::ext(FailureExt)]
pub(crate) impl Failure {
    fn member_unavailable(detail: impl Into<String>) -> Self {
        Self::new(ErrorKind::Unavailable, detail).with(Sign::Member)
    }

    /// Whether another member may succeed.
    fn is_member_failure(&self) -> bool {
        matches!(self.sign, Sign::Member | Sign::Break)
    }
}

/// Classifies a gRPC status. etcd uses one code for several errors, so this also matches on the
/// messages, which have not changed since version 3.0 (`api/v3rpc/rpctypes/error.go`).
pub(super) fn classify(status: &Status) -> Failure {
    let text = status.message();
    let says = |part: &str| text.contains(part);
    let (kind, detail) = match status.code() {
        // A proxy returned an HTTP error, perhaps because the member behind it is restarting.
        _ if says("mapped from HTTP status code") => return connection_failure(status),
        Code::Unauthenticated => return token_failure(status),
        // Users or roles have changed since the token was issued.
        Code::InvalidArgument if says("revision of auth store is old") => {
            return token_failure(status);
        }
        // If the URL has a user, authentication was enabled after the first login.
        Code::InvalidArgument if says("user name is empty") => {
            let detail = "the cluster requires a user. Use etcd://user:password@host";
            return Failure::new(ErrorKind::Denied, detail).because(text).with(Sign::Token);
        }
        Code::InvalidArgument if says("authentication failed") => {
            (ErrorKind::Denied, "the cluster rejected the user or the password")
        }
        Code::PermissionDenied => (
            ErrorKind::Denied,
            "the user lacks a permission. It needs a role with readwrite on the lock keys, on the \
             prefix `leasehold:session:` and, for elections, jobs and limiters, on \
             `leasehold:record:`",
        ),
        Code::NotFound if says("lease not found") => {
            (ErrorKind::SessionEnded, "its lease expired. Open a new session")
        }
        Code::ResourceExhausted if says("space exceeded") => (
            ErrorKind::Full,
            "the database reached its quota. Compact and defragment it, then disarm the alarm",
        ),
        Code::ResourceExhausted if says("too many requests") => {
            return Failure::member_unavailable(text);
        }
        Code::DataLoss => (ErrorKind::Corrupt, "the cluster has raised its corruption alarm"),
        Code::Unimplemented => (
            ErrorKind::Unsupported,
            "the server does not support this request. Check that it runs etcd 3.4 or newer",
        ),
        // An etcd-compatible server may report a missing feature without a specific code. An error
        // with a source is a broken connection instead.
        Code::Unknown if status.source().is_none() && failure::names_missing_feature(text) => (
            ErrorKind::Unsupported,
            "the server only implements part of the etcd API. Connect to etcd directly",
        ),
        Code::FailedPrecondition if says("is not enabled") => {
            let detail = "the cluster has no users";
            return Failure::new(ErrorKind::Invalid, detail).because(text).with(Sign::NoUsers);
        }
        Code::FailedPrecondition if says("lease already exists") => {
            return Failure::new(ErrorKind::Invalid, text).with(Sign::Exists);
        }
        // A new member has not caught up yet. Before etcd 3.6, the code was `Unavailable`.
        Code::FailedPrecondition if says("not supported for learner") => {
            return Failure::member_unavailable(text);
        }
        Code::InvalidArgument
        | Code::FailedPrecondition
        | Code::OutOfRange
        | Code::ResourceExhausted
        | Code::NotFound
        | Code::AlreadyExists => (ErrorKind::Invalid, "the server rejected the request as invalid"),
        _ => return connection_failure(status),
    };
    Failure::new(kind, detail).because(text)
}

fn token_failure(status: &Status) -> Failure {
    let detail = "the cluster rejected the auth token that it just issued";
    Failure::new(ErrorKind::Denied, detail).because(status.message()).with(Sign::Token)
}

fn connection_failure(status: &Status) -> Failure {
    let (mut first, mut connected) = (None, true);
    let mut source = status.source();
    while let Some(error) = source {
        connected &= !error.is::<ConnectError>();
        first = Some(error);
        source = error.source();
    }
    // The client's own errors are debug dumps, so report the root cause.
    let words = first.map_or_else(|| status.message().to_owned(), ToString::to_string);
    let failure = match tls::refused_certificate(status, "ca") {
        Some(detail) => Failure::new(ErrorKind::Denied, detail).because(words),
        // In TLS 1.3, the server rejects a client certificate after the handshake, and the HTTP/2
        // client only keeps the message.
        None if connected && words.contains("received fatal alert") => {
            let detail = "the server rejected the client certificate. Set `?cert=` and `?key=`";
            Failure::new(ErrorKind::Denied, detail).because(words)
        }
        None => Failure::new(ErrorKind::Unavailable, words),
    };
    // Errors from the member itself have no source.
    let broke = first.is_some() && connected;
    let failure = failure.with(if broke { Sign::Break } else { Sign::Member });
    if connected { failure.outcome_unknown() } else { failure }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_answer_of_a_proxy_is_no_answer_of_etcd() {
        let text = "grpc-status header missing, mapped from HTTP status code 404";
        for code in [Code::Unimplemented, Code::PermissionDenied, Code::Unauthenticated] {
            assert_eq!(classify(&Status::new(code, text)).kind, ErrorKind::Unavailable);
        }
    }

    #[test]
    fn a_missing_feature_ends_a_wait() {
        assert_eq!(
            classify(&Status::unknown("sortOrder is unsupported")).kind,
            ErrorKind::Unsupported
        );
        assert_eq!(classify(&Status::unknown("raft: stopped")).kind, ErrorKind::Unavailable);
    }

    #[test]
    fn another_member_is_asked_if_a_member_is_a_learner() {
        let text = "etcdserver: rpc not supported for learner";
        for code in [Code::Unavailable, Code::FailedPrecondition] {
            assert!(classify(&Status::new(code, text)).is_member_failure(), "{code:?}");
        }
    }
}
