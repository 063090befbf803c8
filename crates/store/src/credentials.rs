//! Store credentials that may change while the process runs.
//!
//! The application supplies a [`CredentialsProvider`], or the URL names a file. A store performs
//! every login through its [`Authenticator`].

mod authenticator;
mod output;
mod provider;
mod schedule;
mod source;

pub use self::authenticator::{Account, Authenticator};
pub use self::output::Credentials;
pub use self::provider::CredentialsProvider;
