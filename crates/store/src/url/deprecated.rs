//! Deprecated login types, for stores that were written against earlier releases.
#![allow(deprecated, reason = "these items use each other")]

use std::path::PathBuf;

use secrecy::{ExposeSecret as _, SecretString};

use super::StoreUrl;
use super::options::{Options, doubt_of, read_password};
use crate::error::{ErrorKind, Result};
use crate::failure::Failure;
use crate::text::invalid;

impl StoreUrl<'_> {
    /// Returns the user and password, for a store that needs both or neither.
    #[deprecated(note = "use `credentials::Authenticator`")]
    pub fn login(&self, options: &mut Options) -> Result<Option<Login>> {
        match (&self.user, options.password(self.password.clone(), "password_file")?) {
            (Some(user), Some(password)) => Ok(Some(Login { user: user.clone(), password })),
            (None, None) => Ok(None),
            (Some(user), None) if self.has_colon => {
                Ok(Some(Login { user: user.clone(), password: Password::Given("".into()) }))
            }
            (Some(_), None) => Err(invalid(
                "the URL has a user but no password. Write USER:PASSWORD@, or add \
                 ?password_file=PATH",
            )),
            (None, Some(_)) => {
                Err(invalid("the URL has a password but no user. Write USER:PASSWORD@"))
            }
        }
    }
}

impl Options {
    /// Returns the password from elsewhere in the URL, or the file that the `file` option names.
    #[deprecated(note = "use `credentials::Authenticator`")]
    pub fn password(
        &mut self,
        given: Option<SecretString>,
        file: &str,
    ) -> Result<Option<Password>> {
        match (given, self.text(file)?) {
            (Some(_), Some(_)) => Err(invalid(format!(
                "the URL has both a password and `{file}`. Use only one of them"
            ))),
            (Some(password), None) => Ok(Some(Password::Given(password))),
            // A relative path may really be the password, so the error omits it.
            (None, Some(path)) if !std::path::Path::new(&path).is_absolute() => {
                Err(invalid(format!("`{file}` must be an absolute path")))
            }
            (None, path) => Ok(path.map(|path| Password::File(path.into()))),
        }
    }
}

/// The account used to log in to a store.
#[deprecated(note = "use `credentials::Authenticator`")]
#[derive(Debug, Clone)]
pub struct Login {
    /// The user name.
    pub user: String,
    /// The user's password.
    pub password: Password,
}

/// A password, or the file that contains it.
#[deprecated(note = "use `credentials::Authenticator`")]
#[derive(Debug, Clone)]
pub enum Password {
    /// A password from the URL.
    Given(SecretString),
    /// The path of a password file.
    File(PathBuf),
}

impl Password {
    /// Returns the password. A file is reread each time, so the password can change while the
    /// process runs.
    pub fn read(&self) -> Result<SecretString, Failure> {
        let path = match self {
            Self::Given(password) => return Ok(password.clone()),
            Self::File(path) => path,
        };
        read_password(path).map(SecretString::from)
    }

    /// Returns a [hint](doubt_of) if the password in the file looks malformed.
    #[must_use]
    pub fn doubt(&self) -> Option<String> {
        let Self::File(path) = self else { return None };
        doubt_of(self.read().ok()?.expose_secret(), path)
    }

    /// Appends that [hint](Self::doubt) to a rejected login's message.
    pub fn explain<S>(&self, mut failure: Failure<S>) -> Failure<S> {
        if failure.kind == ErrorKind::Denied
            && let Some(doubt) = self.doubt()
        {
            failure.detail = format!("{} ({doubt})", failure.detail);
        }
        failure
    }
}
