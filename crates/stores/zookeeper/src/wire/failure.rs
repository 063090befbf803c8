//! The reasons why a request has no answer.

use leasehold_store::error::ErrorKind;
use leasehold_store::failure;

use super::message::Code;

/// The reason why a request has no answer.
pub(in super::super) type Failure = failure::Failure<Sign>;

/// How far the request came.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(in super::super) enum Sign {
    /// The request was never sent.
    #[default]
    Unsent,
    /// The server refused the request, so the request had no effect.
    Answered(Code),
    /// The session is over.
    Ended,
    /// The connection broke after the request was sent, or the answer cannot be used. So the
    /// request may have been carried out.
    Cut,
}

impl failure::Sign for Sign {}

#[easy_ext::ext(FailureExt)]
pub(crate) impl Failure {
    /// No member answers.
    fn unreachable(detail: impl Into<String>) -> Self {
        Self::new(ErrorKind::Unavailable, detail)
    }

    /// The answer is not from a ZooKeeper server.
    fn foreign() -> Self {
        Self::unreachable("the server at this address does not speak ZooKeeper's protocol")
    }

    fn ended() -> Self {
        Self::new(ErrorKind::SessionEnded, "the session is over; open a new session")
            .with(Sign::Ended)
    }

    fn cut() -> Self {
        let detail = "the connection broke before the answer came; ask again";
        Self::new(ErrorKind::Unavailable, detail).outcome_unknown().with(Sign::Cut)
    }

    /// The answer belongs to another kind of request.
    fn strange_answer() -> Self {
        let detail = "the server's answer does not fit the request";
        Self::new(ErrorKind::Corrupt, detail).outcome_unknown().with(Sign::Cut)
    }

    fn answered(code: Code) -> Self {
        let failure = if let Some((kind, detail)) = meaning(code) {
            Self::new(kind, detail)
        } else {
            let detail = format!("the server answered with error {}", code.0);
            Self::new(ErrorKind::Unavailable, detail).outcome_unknown()
        };
        failure.with(Sign::Answered(code))
    }

    /// Whether trying another member may help.
    fn is_passing(&self) -> bool {
        self.kind == ErrorKind::Unavailable && matches!(self.sign, Sign::Unsent | Sign::Cut)
    }

    fn is(&self, code: Code) -> bool {
        self.sign == Sign::Answered(code)
    }
}

/// The meaning of an answer, and what the user can do.
fn meaning(code: Code) -> Option<(ErrorKind, &'static str)> {
    Some(match code {
        Code::NO_AUTH | Code::AUTH_FAILED => (
            ErrorKind::Denied,
            "the server does not permit the request; name a user by zookeeper://USER:PASSWORD@…, \
             or change the access control list of the node",
        ),
        Code::LOGIN_REQUIRED => (
            ErrorKind::Denied,
            "the servers serve only clients that log in; name a user by \
             zookeeper://USER:PASSWORD@… (its scheme is digest, and enforce.auth.schemes must \
             contain it)",
        ),
        Code::INVALID_ACL => (
            ErrorKind::Denied,
            "the server does not accept the access control list; check that it supports digest \
             authentication",
        ),
        Code::PARENT_IS_EPHEMERAL => (
            ErrorKind::Invalid,
            "an ephemeral node of another client has the path of the key's node; end that \
             client, or give all users of the lock another key at the same time",
        ),
        Code::EPHEMERAL_ON_LOCAL_SESSION => (
            ErrorKind::Unsupported,
            "the servers keep sessions to themselves, and such a session cannot lock; set \
             localSessionsUpgradingEnabled=true in zoo.cfg, on each member",
        ),
        Code::QUOTA_EXCEEDED => {
            (ErrorKind::Full, "the quota of the node is used up; raise the quota")
        }
        Code::UNIMPLEMENTED => (
            ErrorKind::Unsupported,
            "the server does not know the request; ZooKeeper 3.6 or newer is needed",
        ),
        Code::THROTTLED | Code::NOT_READ_ONLY => {
            (ErrorKind::Unavailable, "the server accepts no requests now; ask again")
        }
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    /// These answers depend on the configuration of the servers. Once, a client waited for ever.
    #[test]
    fn a_setting_of_the_servers_does_not_change_by_waiting() {
        for code in [Code::LOGIN_REQUIRED, Code::EPHEMERAL_ON_LOCAL_SESSION] {
            assert_ne!(Failure::answered(code).kind, ErrorKind::Unavailable, "{code:?}");
        }
    }
}
