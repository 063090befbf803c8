//! Request failures, and the classification of ZooKeeper's error codes.

use leasehold_store::error::ErrorKind;
use leasehold_store::failure;

use super::message::Code;

pub(in super::super) type Failure = failure::Failure<Sign>;

/// How far the request got.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(in super::super) enum Sign {
    /// The request was never sent.
    #[default]
    Unsent,
    /// The server rejected the request, which had no effect.
    Answered(Code),
    /// The session has expired or was closed.
    Ended,
    /// The request may have been executed, but the connection broke or the response is unusable.
    Cut,
}

impl failure::Sign for Sign {}

#[easy_ext::ext(FailureExt)]
pub(crate) impl Failure {
    fn unreachable(detail: impl Into<String>) -> Self {
        Self::new(ErrorKind::Unavailable, detail)
    }

    fn foreign() -> Self {
        Self::unreachable("the server at this address does not speak the ZooKeeper protocol")
    }

    fn ended() -> Self {
        Self::new(ErrorKind::SessionEnded, "the session has expired. Open a new session")
            .with(Sign::Ended)
    }

    fn cut() -> Self {
        let detail = "the connection was lost before the response arrived. Try again";
        Self::new(ErrorKind::Unavailable, detail).outcome_unknown().with(Sign::Cut)
    }

    fn unexpected_response() -> Self {
        let detail = "the server's response does not match the request";
        Self::new(ErrorKind::Corrupt, detail).outcome_unknown().with(Sign::Cut)
    }

    fn answered(code: Code) -> Self {
        let failure = if let Some((kind, detail)) = meaning(code) {
            Self::new(kind, detail)
        } else {
            let detail = format!("the server returned error {}", code.0);
            Self::new(ErrorKind::Unavailable, detail).outcome_unknown()
        };
        failure.with(Sign::Answered(code))
    }

    /// Whether trying another member may help.
    fn is_retryable(&self) -> bool {
        self.kind == ErrorKind::Unavailable && matches!(self.sign, Sign::Unsent | Sign::Cut)
    }

    fn has_code(&self, code: Code) -> bool {
        self.sign == Sign::Answered(code)
    }
}

fn meaning(code: Code) -> Option<(ErrorKind, &'static str)> {
    Some(match code {
        Code::NO_AUTH | Code::AUTH_FAILED => (
            ErrorKind::Denied,
            "the server does not permit the request. Log in with zookeeper://USER:PASSWORD@…, or \
             change the node's access control list",
        ),
        Code::LOGIN_REQUIRED => (
            ErrorKind::Denied,
            "the servers require a login. Use zookeeper://USER:PASSWORD@… (this uses the digest \
             scheme, which must be in enforce.auth.schemes)",
        ),
        Code::INVALID_ACL => (
            ErrorKind::Denied,
            "the server rejected the access control list. Check that it supports digest \
             authentication",
        ),
        Code::PARENT_IS_EPHEMERAL => (
            ErrorKind::Invalid,
            "another client's ephemeral node occupies this key's path. Stop that client, or \
             switch all users of the lock to a different key at the same time",
        ),
        Code::EPHEMERAL_ON_LOCAL_SESSION => (
            ErrorKind::Unsupported,
            "the servers use local sessions, which cannot take locks. Set \
             localSessionsUpgradingEnabled=true in zoo.cfg on each member",
        ),
        Code::QUOTA_EXCEEDED => (ErrorKind::Full, "the node's quota is exhausted. Raise the quota"),
        Code::UNIMPLEMENTED => (
            ErrorKind::Unsupported,
            "the server does not support the request. ZooKeeper 3.6 or newer is required",
        ),
        Code::THROTTLED | Code::NOT_READ_ONLY => {
            (ErrorKind::Unavailable, "the server is not accepting requests right now. Try again")
        }
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    /// These depend on the servers' configuration, so a client that retried would wait forever.
    #[test]
    fn a_setting_of_the_servers_does_not_change_by_waiting() {
        for code in [Code::LOGIN_REQUIRED, Code::EPHEMERAL_ON_LOCAL_SESSION] {
            assert_ne!(Failure::answered(code).kind, ErrorKind::Unavailable, "{code:?}");
        }
    }
}
