//! The kinds of requests. The server authorizes and throttles each kind separately.

use http::Method;

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) enum Verb {
    Get,
    Create,
    Update,
    List,
    Watch,
    Delete,
    /// A query about the server itself.
    Status,
    /// A query about the user.
    Review,
}

impl Verb {
    /// The verbs in the README's Role.
    pub(crate) const ON_LEASES: [Self; 6] =
        [Self::Get, Self::Create, Self::Update, Self::List, Self::Watch, Self::Delete];

    pub(crate) const fn name(self) -> &'static str {
        match self {
            Self::Get | Self::Status => "get",
            Self::Create | Self::Review => "create",
            Self::Update => "update",
            Self::List => "list",
            Self::Watch => "watch",
            Self::Delete => "delete",
        }
    }

    pub(super) const fn method(self) -> Method {
        match self {
            Self::Get | Self::List | Self::Watch | Self::Status => Method::GET,
            Self::Create | Self::Review => Method::POST,
            Self::Update => Method::PUT,
            Self::Delete => Method::DELETE,
        }
    }

    pub(super) const fn writes(self) -> bool {
        matches!(self, Self::Create | Self::Update | Self::Delete)
    }
}
