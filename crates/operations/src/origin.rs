//! Tracks where each setting came from, so that errors can point to it.

use std::ffi::OsString;
use std::fmt;
use std::path::PathBuf;

use crate::exit_code;

/// Where a value came from.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Origin {
    /// The built-in default.
    Default,
    /// A command-line flag.
    Flag(&'static str),
    /// An environment variable.
    Variable(&'static str),
    /// The configuration file's path, and a line number.
    File(PathBuf, usize),
}

impl fmt::Display for Origin {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Default => f.write_str("the default"),
            Self::Flag(name) | Self::Variable(name) => f.write_str(name),
            Self::File(path, line) => {
                write!(f, "{}:{line}", leasehold::internal::input::shown(path))
            }
        }
    }
}

impl Origin {
    /// The exit code for a bad value from this origin.
    #[must_use]
    pub const fn exit_code(&self) -> u8 {
        match self {
            Self::Default | Self::Flag(_) => exit_code::USAGE,
            Self::Variable(_) | Self::File(..) => exit_code::CONFIG,
        }
    }
}

/// An invalid setting.
#[derive(Debug)]
pub struct SettingError {
    /// The CLI's exit code for this error.
    pub exit_code: u8,
    /// The message, without a final period. It never contains a password.
    pub message: String,
}

impl SettingError {
    pub(crate) const fn new(exit_code: u8, message: String) -> Self {
        Self { exit_code, message }
    }
}

/// A value and its origin.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Sourced<T> {
    /// The value.
    pub value: T,
    /// Its origin.
    pub origin: Origin,
}

/// A function that reads an environment variable. Tests pass their own instead of changing the
/// process environment.
pub type Environment<'a> = &'a dyn Fn(&'static str) -> Option<OsString>;

/// Reads a variable from the process environment.
#[must_use]
pub fn process_environment(name: &'static str) -> Option<OsString> {
    // Many tools unset a variable by making it empty. An empty store or configuration path is still
    // reported, because silently using the default store would not exclude other machines.
    let names_the_store = ["LEASEHOLD_STORE", "LEASEHOLD_CONFIG"].contains(&name);
    std::env::var_os(name).filter(|value| !value.is_empty() || names_the_store)
}
