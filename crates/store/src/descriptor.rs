//! Static information about a type of store, available before there is a URL.

use std::sync::Arc;

use crate::credentials::CredentialsProvider;
use crate::error::Result;
use crate::property::Properties;
use crate::store::Store;

/// Creates a store from a URL. It only parses and validates, without I/O. The `prefix` option has
/// already been removed from the URL.
pub type Opener = fn(&str) -> Result<Arc<dyn Store>>;

/// An [`Opener`] for a store that logs in with credentials from a provider.
pub type CredentialsOpener = fn(&str, &CredentialsProvider) -> Result<Arc<dyn Store>>;

/// Describes a type of store for `Client::open`, the CLI's help, `leasehold torture` and the tests.
#[derive(Debug, Clone, Copy)]
#[non_exhaustive]
pub struct Descriptor {
    /// The display name, such as `PostgreSQL`.
    pub name: &'static str,
    /// The URL schemes, in lowercase and without the colon.
    pub schemes: &'static [&'static str],
    /// Alternative spellings of the schemes, which are omitted from user-facing lists.
    pub aliases: &'static [&'static str],
    /// Creates a store from a URL with one of the schemes or aliases.
    pub open: Opener,
    /// Like `open`, with a credentials provider. `None` if the store has no password.
    pub open_with_credentials: Option<CredentialsOpener>,
    /// The store's properties with default options. The error for an unmet demand uses them to list
    /// the stores that would meet it.
    pub properties: Properties,
    /// The URL forms for the help text, each with a short description.
    pub help: &'static [(&'static str, &'static str)],
    /// The options that most of its URLs accept.
    pub options: &'static [&'static str],
    /// A valid URL for each scheme, without credentials or options. They are never connected to.
    pub examples: &'static [&'static str],
    /// The schemes whose servers work behind a TCP proxy, each with its default port. This excludes
    /// servers that the client discovers itself or whose names it verifies.
    pub proxied: &'static [(&'static str, u16)],
}

impl Descriptor {
    /// Creates a descriptor with no properties. Set the other fields as needed.
    #[must_use]
    pub const fn new(name: &'static str, schemes: &'static [&'static str], open: Opener) -> Self {
        Self {
            name,
            schemes,
            aliases: &[],
            open,
            open_with_credentials: None,
            properties: Properties::NONE,
            help: &[],
            options: &[],
            examples: &[],
            proxied: &[],
        }
    }

    /// Returns whether `scheme` is one of this store's schemes or aliases.
    #[must_use]
    pub fn has_scheme(&self, scheme: &str) -> bool {
        self.schemes.contains(&scheme) || self.aliases.contains(&scheme)
    }
}
