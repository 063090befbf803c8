//! Credentials that may change while the process runs.
//!
//! The application supplies a [`CredentialsProvider`], or the URL names a file. A store performs
//! every login through its [`Authenticator`].

mod answer;
mod authenticator;
mod provider;
mod schedule;
mod source;

pub use self::answer::Credentials;
pub use self::authenticator::{Account, Authenticator};
pub use self::provider::CredentialsProvider;
