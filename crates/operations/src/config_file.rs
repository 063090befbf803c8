//! Locates and parses the user's and the machine's configuration files.

use std::path::{Path, PathBuf};

use leasehold::internal::input::{self, shown};
use leasehold_system::{BACKEND, Backend, folders};
use serde::Deserialize;
use serde::de::DeserializeOwned;
use toml::Spanned;

use crate::origin::{Environment, Origin, SettingError};
use crate::{exit_code, typos};

/// The newest supported format. A file without `format` is format 1.
const FORMAT: u32 = 1;
/// The environment variable that sets the configuration file's path.
pub const CONFIG_VARIABLE: &str = "LEASEHOLD_CONFIG";

/// Applies to all users, including cron jobs and commands under `sudo`.
const MACHINE_FILE: &str = "/etc/leasehold/config.toml";

const BACKSLASH: &str = "A backslash in double quotes starts an escape sequence. Put Windows \
                         paths in single quotes, as in store = 'sqlite:C:\\data\\locks.db'";

/// The settings in the configuration file.
#[derive(Debug, Default, Deserialize)]
#[serde(deny_unknown_fields)]
#[expect(missing_docs, reason = "the manual of the program explains the settings")]
pub struct Contents {
    pub store: Option<Spanned<String>>,
    pub ttl: Option<Spanned<String>>,
    pub grace: Option<Spanned<String>>,
    pub wait: Option<Spanned<String>>,
    pub max_hold: Option<Spanned<String>>,
    pub note: Option<Spanned<String>>,
    pub demand: Option<Spanned<String>>,
    pub history: Option<Spanned<String>>,
    pub tls_cert: Option<Spanned<String>>,
    pub tls_key: Option<Spanned<String>>,
    pub tls_client_ca: Option<Spanned<String>>,
    pub credentials_command: Option<Spanned<String>>,
    #[serde(rename = "format")]
    _format: Option<u32>,
}

/// Parsed first, so that a newer format is reported as such and not as unknown settings.
#[derive(Deserialize)]
struct Heading {
    format: Option<std::num::NonZeroU32>,
}

/// A parsed configuration file. The source text is kept to report line numbers.
#[derive(Debug, Default)]
pub(crate) struct SettingsFile {
    pub(crate) path: PathBuf,
    /// Whether the user selected the file with a flag or an environment variable.
    pub(crate) is_named: bool,
    text: String,
    pub(crate) contents: Contents,
    /// A hint that the user probably expected a file to set the store, such as an empty or
    /// misplaced file. It is shown as a warning if nothing sets the store.
    pub(crate) doubt: Option<String>,
}

impl SettingsFile {
    /// Finds and parses the file, which must exist if the user selected it. `has_store` is true if
    /// a flag or an environment variable sets the store.
    pub(crate) fn find(
        flag: Option<&Path>,
        has_store: bool,
        environment: Environment<'_>,
    ) -> Result<Self, SettingError> {
        let variable = environment(CONFIG_VARIABLE);
        let named = match (flag, variable.as_ref().filter(|path| !path.is_empty())) {
            (Some(path), _) => Some(named(path, &Origin::Flag("--config"))?),
            (None, Some(path)) => Some(named(Path::new(path), &Origin::Variable(CONFIG_VARIABLE))?),
            (None, None) => None,
        };
        if let Some(path) = named {
            let text = input::read_file(&path)
                .map_err(|error| SettingError::new(exit_code::CONFIG, unreadable(&path, &error)))?;
            let doubt =
                Some(format!("the configuration file {} does not set a store", shown(&path)));
            return Ok(Self { doubt, is_named: true, ..Self::parse(path, text)? });
        }
        let mut file = Self::by_default(has_store, environment)?;
        file.doubt = variable.map(|_| format!("{CONFIG_VARIABLE} is empty")).or(file.doubt);
        Ok(file)
    }

    /// Parses the machine's file, if there is one. Windows has none, because any user could create
    /// it in `%ProgramData%`. `has_store` is true if another source sets the store.
    pub(crate) fn of_machine(has_store: bool) -> Result<Self, SettingError> {
        if BACKEND == Backend::Windows {
            return Ok(Self::default());
        }
        let path = PathBuf::from(MACHINE_FILE);
        match input::read_file(&path) {
            Ok(text) => Self::parse(path, text),
            // A file with a password is often private to root, and other users have their own.
            Err(error) if has_store || is_missing(&path, &error) => Ok(Self::default()),
            Err(error) => Err(may_set_the_store(&unreadable(&path, &error))),
        }
    }

    fn by_default(has_store: bool, environment: Environment<'_>) -> Result<Self, SettingError> {
        let bases = bases(environment);
        let Some(base) = bases.first() else { return Ok(Self::default()) };
        let path = base.join("leasehold").join("config.toml");
        let error = match input::read_file(&path) {
            Ok(text) => {
                // An editor crash or a full disk may have truncated the file.
                let is_empty = text.trim().is_empty();
                let doubt = format!("the configuration file {} is empty", shown(&path));
                return Ok(Self { doubt: is_empty.then_some(doubt), ..Self::parse(path, text)? });
            }
            Err(error) => error,
        };
        if is_missing(&path, &error) {
            let other = bases.iter().find_map(|base| misplaced(base));
            let other = other.map(|other| format!(", and {} is not read", shown(other)));
            let slip = base.to_str().is_some_and(|base| input::value(base) != Ok(base));
            let why = other
                .or_else(|| slip.then(|| ", and the path contains whitespace or a comment".into()));
            let doubt = why.map(|why| format!("the file {} does not exist{why}", shown(&path)));
            return Ok(Self { doubt, ..Self::default() });
        }
        let said = unreadable(&path, &error);
        if !has_store {
            return Err(may_set_the_store(&said));
        }
        tracing::warn!("{said}. Continuing without it");
        Ok(Self::default())
    }

    fn parse(path: PathBuf, text: String) -> Result<Self, SettingError> {
        let file = Self { path, text, ..Self::default() };
        if let Some(format) = file.read::<Heading>()?.format.filter(|format| format.get() > FORMAT)
        {
            let message = format!(
                "{} uses format {format}, but this version reads format {FORMAT}. Upgrade \
                 leasehold",
                shown(&file.path)
            );
            return Err(SettingError::new(exit_code::DATA, message));
        }
        let file = Self { contents: file.read()?, ..file };
        file.check_backslashes()?;
        Ok(file)
    }

    /// Rejects a path such as `"C:\temp\new.db"`, in which TOML reads `\t` and `\n` as escapes.
    fn check_backslashes(&self) -> Result<(), SettingError> {
        let Contents { store, tls_cert, tls_key, tls_client_ca, .. } = &self.contents;
        for path in [store, tls_cert, tls_key, tls_client_ca].into_iter().flatten() {
            let has_drive = self.text.get(path.span()).is_some_and(|text| text.contains(":\\"));
            if has_drive && path.get_ref().trim_end().contains(char::is_control) {
                let message = format!("{}: {BACKSLASH}", self.origin(path.span().start));
                return Err(SettingError::new(exit_code::CONFIG, message));
            }
        }
        Ok(())
    }

    fn read<T: DeserializeOwned>(&self) -> Result<T, SettingError> {
        toml::from_str(&self.text).map_err(|error| {
            let at = error.span().map_or(0, |span| span.start);
            let unknown = error.message().strip_prefix("unknown field `");
            let said = match unknown.and_then(|rest| rest.rsplit_once("`, expected ")) {
                // The parser's message quotes the unknown name, which may be a URL with a password.
                _ if error.message().contains("://") => {
                    "a URL needs a setting name: store = \"URL\"".to_owned()
                }
                None if error.message().ends_with("expected a string") => {
                    let example = "ttl = \"30s\" or history = \"off\"";
                    format!("{}. Put values in quotes, as in {example}", shown(error.message()))
                }
                Some((name, _)) => unknown_setting(name),
                None => shown(error.message().replace('\n', " ")),
            };
            // Look for non-breaking spaces and curly quotes, which are common in text pasted from
            // web pages and word processors.
            let line = self.text.split('\n').nth(self.line(at) - 1).unwrap_or_default();
            let is_escape =
                line.contains('\\') && ["escape", "unicode"].iter().any(|it| said.contains(it));
            let said = if is_escape { format!("{said}. {BACKSLASH}") } else { said };
            let pasted = line.chars().find(|c| "\u{a0}\u{200b}\u{feff}“”„‘’".contains(*c));
            let pasted = pasted.map_or_else(String::new, |c| {
                format!(
                    ". The line contains U+{:04X}, so retype its spaces and quotes",
                    u32::from(c)
                )
            });
            SettingError::new(exit_code::CONFIG, format!("{}: {said}{pasted}", self.origin(at)))
        })
    }

    /// Returns the path and line for the byte offset `at`.
    pub(crate) fn origin(&self, at: usize) -> Origin {
        Origin::File(self.path.clone(), self.line(at))
    }

    fn line(&self, at: usize) -> usize {
        self.text.bytes().take(at).filter(|&byte| byte == b'\n').count() + 1
    }
}

/// Describes an unknown setting. It is an error, because it may be meant to select a different lock
/// or store.
fn unknown_setting(name: &str) -> String {
    let advice = typos::setting_meant(name).map_or_else(
        || {
            let known = typos::SETTINGS.join(", ");
            format!(
                "This version supports {known}. If the setting is from a newer version, upgrade \
                 leasehold"
            )
        },
        |meant| format!("Did you mean `{meant}`?"),
    );
    format!("unknown field `{}`. {advice}", shown(name))
}

/// Trims a path from a flag or variable. An existing file is used as is, because its name may
/// really contain spaces or `#`.
fn named(path: &Path, origin: &Origin) -> Result<PathBuf, SettingError> {
    let Some(text) = path.to_str().filter(|_| !path.exists()) else { return Ok(path.to_owned()) };
    input::value(text).map(PathBuf::from).map_err(|why| {
        SettingError::new(
            exit_code::CONFIG,
            format!("{origin}: the file {} does not exist: {why}", shown(path)),
        )
    })
}

fn unreadable(path: &Path, error: &std::io::Error) -> String {
    format!("cannot read the configuration file {}: {error}", shown(path))
}

/// Rejects an unreadable file if nothing else sets the store. Locks in another store would not
/// exclude the processes that can read the file.
fn may_set_the_store(said: &str) -> SettingError {
    let message = format!("{said}. The file may set the store, so fix it or pass --store");
    SettingError::new(exit_code::CONFIG, message)
}

/// Whether the file does not exist. A dangling symlink is treated as an unreadable file instead.
fn is_missing(path: &Path, error: &std::io::Error) -> bool {
    let none = [std::io::ErrorKind::NotFound, std::io::ErrorKind::NotADirectory];
    let leads_nowhere = |part: &Path| part.is_symlink() && !part.exists();
    none.contains(&error.kind()) && !path.ancestors().any(leads_nowhere)
}

/// The user's configuration directories. Only the first is read; the others are used for warnings.
fn bases(environment: Environment<'_>) -> Vec<PathBuf> {
    folders::config(environment).into_iter().chain(folders::usual_config(environment)).collect()
}

/// Finds a file that the user probably intended as the configuration file.
fn misplaced(base: &Path) -> Option<PathBuf> {
    let inside = ["config.toml", "config", "config.yaml", "config.yml", "leasehold.toml"];
    let inside = inside.into_iter().map(|name| base.join("leasehold").join(name));
    inside.chain([base.join("leasehold.toml")]).find(|path| path.is_file())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_path_of_windows_needs_single_quotes() {
        let parse = |path| SettingsFile::parse("c.toml".into(), format!("store = {path}\r\n"));
        for path in [r#""sqlite:C:\data""#, r#""sqlite:C:\Users\a""#, r#""sqlite:C:\temp\new""#] {
            assert!(parse(path).unwrap_err().message.ends_with(BACKSLASH), "{path}");
        }
        for path in [r"'sqlite:C:\temp'", r#""sqlite:C:\\temp""#] {
            assert_eq!(parse(path).unwrap().contents.store.unwrap().get_ref(), r"sqlite:C:\temp");
        }
    }

    /// The CLI tests cannot cover this, because root can read every file.
    #[test]
    fn a_file_that_may_not_be_read_is_not_missing() {
        use std::io::{Error, ErrorKind};
        let path = Path::new("/nonexistent/config.toml");
        assert!(is_missing(path, &Error::from(ErrorKind::NotFound)));
        assert!(!is_missing(path, &Error::from(ErrorKind::PermissionDenied)));
    }
}
