//! The CLI's settings, including those that it passes on to a command.

pub(crate) mod passwords;
pub(crate) mod settings;
pub(crate) mod store_url;
pub(crate) mod typos;
