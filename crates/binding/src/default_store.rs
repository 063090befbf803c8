//! The store of `leasehold run` without `--store`. A program that took another store would exclude
//! no command, and nothing would tell. So each doubt is an error here.

use std::env;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use leasehold::input::{self, shown};

use crate::problem::{Problem, Result};

const VARIABLE: &str = "LEASEHOLD_STORE";

/// The URL in `LEASEHOLD_STORE`, or else in the configuration file, or else that of the embedded
/// store of this user.
pub fn default_store() -> Result<String> {
    let (url, origin) = match env::var_os(VARIABLE) {
        Some(url)
            if !url.is_empty() && env::var_os("LEASEHOLD_STORE_REDACTED") == Some(url.clone()) =>
        {
            return Err(Problem::invalid(format!(
                "{VARIABLE} lacks its password, which the leasehold around this program does not \
                 pass on; give the whole URL to the client"
            )));
        }
        Some(url) => {
            let not_text = |_| Problem::invalid(format!("{VARIABLE} is not UTF-8; correct it"));
            (url.into_string().map_err(not_text)?, VARIABLE.to_owned())
        }
        None => in_file()?.unwrap_or_else(|| ("sqlite:".to_owned(), String::new())),
    };
    let url = input::trimmed(&url);
    match url.strip_prefix("sqlite:") {
        Some(path) if path.is_empty() || path.starts_with('?') => refuse_second_file()?,
        Some(path) if !path.starts_with('/') => {
            return Err(Problem::invalid(format!(
                "{origin} has a relative path, so each working directory would have other locks; \
                 write the path from the root, as in sqlite:/var/lib/app/locks.db"
            )));
        }
        None if url.is_empty() => {
            return Err(Problem::invalid(format!(
                "the store in {origin} is empty; name a store, or leave it out for a file of this \
                 user alone"
            )));
        }
        _ => {}
    }
    Ok(url.to_owned())
}

fn directory(variable: &str) -> Option<PathBuf> {
    env::var_os(variable).map(PathBuf::from).filter(|path| path.is_absolute())
}

/// The store in the configuration file, and the name of this file.
fn in_file() -> Result<Option<(String, String)>> {
    let named = env::var_os("LEASEHOLD_CONFIG").filter(|path| !path.is_empty()).map(PathBuf::from);
    let base = directory("XDG_CONFIG_HOME").or_else(|| Some(directory("HOME")?.join(".config")));
    let usual = base.map(|base| base.join("leasehold/config.toml"));
    let Some(path) = named.as_ref().or(usual.as_ref()) else { return Ok(None) };
    let unreadable = |why: String| {
        Problem::invalid(format!(
            "cannot read the configuration file {}: {why}; correct it, or give a URL to the client",
            shown(path)
        ))
    };
    let text = match input::read_file(path) {
        Ok(text) => text,
        Err(error) if named.is_none() && is_missing(path, error.kind()) => return Ok(None),
        Err(error) => return Err(unreadable(error.to_string())),
    };
    // The message of the parser repeats the line, which may have a password.
    let settings: toml::Table = text.parse().map_err(|_| unreadable("it is not TOML".into()))?;
    match settings.get("store").map(toml::Value::as_str) {
        None => Ok(None),
        Some(Some(url)) => Ok(Some((url.to_owned(), shown(path)))),
        Some(None) => Err(unreadable("`store` is not a text".into())),
    }
}

/// A symbolic link that leads nowhere was meant to lead to a file.
fn is_missing(path: &Path, error: ErrorKind) -> bool {
    matches!(error, ErrorKind::NotFound | ErrorKind::NotADirectory)
        && !path.ancestors().any(|part| part.is_symlink() && !part.exists())
}

/// A shell may set `XDG_STATE_HOME`, and cron does not.
fn refuse_second_file() -> Result<()> {
    let (Some(state), Some(home)) = (directory("XDG_STATE_HOME"), directory("HOME")) else {
        return Ok(());
    };
    let [own, other] =
        [state, home.join(".local/state")].map(|it| it.join("leasehold/leasehold.db"));
    if !other.exists() || own.canonicalize().ok() == other.canonicalize().ok() {
        return Ok(());
    }
    Err(Problem::invalid(format!(
        "XDG_STATE_HOME leads to {}, but there is also {} for processes without this variable, such \
         as those of cron; name one file for all, or remove the second if nobody uses it",
        shown(&own),
        shown(&other)
    )))
}
