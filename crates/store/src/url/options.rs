//! URL options, including those that several stores share.

use std::ops::RangeInclusive;
use std::path::{Path, PathBuf};
use std::time::Duration;

use leasehold_core::duration;

use crate::error::{ErrorKind, Result};
use crate::failure::Failure;
use crate::input::{self, shown};
use crate::text::invalid;

/// Returns whether `scheme` uses TLS, and its counterpart with TLS toggled.
///
/// `secure` is the store's [TLS scheme](super::StoreUrl::secure). Returns `None` if the scheme does
/// not determine TLS.
pub(crate) fn tls_of(scheme: &str, secure: Option<&str>) -> Option<(bool, String)> {
    let (secure, plain) = (secure?, secure?.strip_suffix('s')?);
    match scheme.strip_prefix(secure) {
        Some(rest) => Some((true, format!("{plain}{rest}"))),
        None => scheme.strip_prefix(plain).map(|rest| (false, format!("{secure}{rest}"))),
    }
}

/// The paths of a certificate chain and its private key, both in PEM format.
pub type Identity = (PathBuf, PathBuf);

/// The certificate files for a TLS connection. They are read for each connection, so they can be
/// replaced while the process runs.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Tls {
    /// The certificates to trust instead of the system's, from `ca=`.
    pub ca: Option<PathBuf>,
    /// The client certificate for servers that request one, from `cert=` and `key=`.
    pub identity: Option<Identity>,
}

/// Creates the failure for an unusable file that a URL names.
pub fn unreadable(path: &Path, error: impl std::error::Error + Send + Sync + 'static) -> Failure {
    Failure::new(ErrorKind::Invalid, format!("{} cannot be used", shown(path))).because(error)
}

/// A URL's query options. Reading an option removes it.
#[expect(missing_debug_implementations, reason = "an option may be a password")]
pub struct Options {
    given: Vec<(&'static str, String)>,
    tls: Option<(bool, String)>,
}

impl Options {
    pub(super) fn of(scheme: &str, secure: Option<&str>) -> Self {
        Self { given: Vec::new(), tls: tls_of(scheme, secure) }
    }

    /// Adds an option from another part of the URL. Fails if it is already set.
    pub fn add(&mut self, name: &'static str, value: String) -> Result<()> {
        if self.has(name) {
            return Err(invalid(format!("`{name}` is set twice")));
        }
        self.given.push((name, value));
        Ok(())
    }

    /// Returns whether the option is set and has not been read yet.
    #[must_use]
    pub fn has(&self, name: &str) -> bool {
        self.given.iter().any(|(given, _)| *given == name)
    }

    /// Takes an option, treating an empty value as absent.
    pub fn optional(&mut self, name: &str) -> Option<String> {
        let at = self.given.iter().position(|(given, _)| *given == name)?;
        Some(self.given.swap_remove(at).1).filter(|text| !text.is_empty())
    }

    /// Takes an option, rejecting an empty value. That usually means an unset variable, and
    /// ignoring the option could reduce security.
    pub fn text(&mut self, name: &str) -> Result<Option<String>> {
        let given = self.has(name);
        let value = self.optional(name);
        if given && value.is_none() {
            return Err(invalid(format!("`{name}=` has no value. Set one, or remove the option")));
        }
        Ok(value)
    }

    /// Takes an option and parses it with `read`. `expected` describes the valid values.
    pub fn read<T>(
        &mut self,
        name: &str,
        expected: &str,
        read: impl FnOnce(&str) -> Option<T>,
    ) -> Result<Option<T>> {
        let Some(text) = self.text(name)? else { return Ok(None) };
        let value = read(&text).ok_or_else(|| invalid(format!("`{name}` must be {expected}")))?;
        Ok(Some(value))
    }

    /// Takes a numeric option within `bounds`.
    pub fn number(&mut self, name: &str, bounds: RangeInclusive<u32>) -> Result<Option<u32>> {
        let expected = format!("a number from {} to {}", bounds.start(), bounds.end());
        self.read(name, &expected, |text| text.parse().ok().filter(|n| bounds.contains(n)))
    }

    /// Takes a duration option within `bounds`.
    pub fn duration(
        &mut self,
        name: &str,
        bounds: RangeInclusive<Duration>,
    ) -> Result<Option<Duration>> {
        let (least, most) = (bounds.start(), bounds.end());
        let expected = format!("a duration from {least:?} to {most:?}, such as 500ms, 2s or 1m");
        self.read(name, &expected, |text| {
            duration::parse(text).ok().filter(|time| bounds.contains(time))
        })
    }

    /// Takes the options for a certificate file and its key file, which must be set together.
    pub fn identity(&mut self, certificate: &str, key: &str) -> Result<Option<Identity>> {
        match (self.text(certificate)?, self.text(key)?) {
            (Some(certificate), Some(key)) => Ok(Some((certificate.into(), key.into()))),
            (None, None) => Ok(None),
            _ => Err(invalid(format!("`{certificate}` and `{key}` must be set together"))),
        }
    }

    /// Takes the `ca`, `cert` and `key` options. Fails if they are set with a plaintext scheme.
    ///
    /// The result is always `Some` for a TLS scheme, and otherwise only if one of them is set.
    pub fn tls(&mut self) -> Result<Option<Tls>> {
        let tls = Tls {
            ca: self.text("ca")?.map(PathBuf::from),
            identity: self.identity("cert", "key")?,
        };
        match &self.tls {
            Some((false, secure)) if tls != Tls::default() => {
                Err(invalid(format!("`ca`, `cert` and `key` require the TLS scheme {secure}:")))
            }
            Some((true, _)) => Ok(Some(tls)),
            // No TLS options are set, or this store does not select TLS by its scheme.
            _ => Ok(Some(tls).filter(|tls| *tls != Tls::default())),
        }
    }
}

/// Reads a file that contains only a password.
pub(crate) fn read_password(path: &Path) -> Result<String, Failure> {
    let text = input::read_file(path).map_err(|error| unreadable(path, error))?;
    // Ignore blank lines after the password.
    let last = text.trim_end().len();
    match &text[..text[last..].find('\n').map_or(text.len(), |end| last + end)] {
        "" => {
            let detail = format!("{} contains no password", shown(path));
            Err(Failure::new(ErrorKind::Invalid, detail))
        }
        password => Ok(password.to_owned()),
    }
}

/// Returns a hint if a password file has text that was probably not meant to be part of the
/// password. The text is still sent, because it may really be part of it.
#[must_use]
pub fn doubt_of(password: &str, file: &Path) -> Option<String> {
    let is_in = |quote| password.starts_with(quote) && password.ends_with(quote);
    let what = if password.contains('\n') {
        "several lines"
    } else if password.trim() != password {
        "whitespace around the password"
    } else if password.contains(" #") {
        "a comment after the password"
    } else if is_in('"') || is_in('\'') {
        "quotes around the password"
    } else if input::printable(password) != password {
        "invisible characters"
    } else {
        return None;
    };
    Some(format!("{} has {what}, and its entire content is used as the password", shown(file)))
}
