//! Where the value of a setting came from, so that an error can name it.

use std::ffi::OsString;
use std::fmt;
use std::path::PathBuf;

use crate::exit_code;

/// Where a value came from.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Origin {
    /// Nobody set it.
    Default,
    /// This flag.
    Flag(&'static str),
    /// This environment variable.
    Variable(&'static str),
    /// This line of the configuration file.
    File(PathBuf, usize),
}

impl fmt::Display for Origin {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Default => f.write_str("the default"),
            Self::Flag(name) | Self::Variable(name) => f.write_str(name),
            Self::File(path, line) => write!(f, "{}:{line}", leasehold::input::shown(path)),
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

/// A setting that is refused.
#[derive(Debug)]
pub struct SettingError {
    /// The exit code of the program.
    pub exit_code: u8,
    /// One sentence without a full stop, and without a password.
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

/// Reads an environment variable. It is an argument, so that tests need not change the environment
/// of their process.
pub type Environment<'a> = &'a dyn Fn(&'static str) -> Option<OsString>;

/// The environment of this process.
#[must_use]
pub fn process_environment(name: &'static str) -> Option<OsString> {
    // Many tools set a variable to the empty text to unset it. An empty store is a mistake all the
    // same: with the default store, the lock would exclude no other machine. So is an empty name of
    // the file that names the store.
    let names_the_store = ["LEASEHOLD_STORE", "LEASEHOLD_CONFIG"].contains(&name);
    std::env::var_os(name).filter(|value| !value.is_empty() || names_the_store)
}
