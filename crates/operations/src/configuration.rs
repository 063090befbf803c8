//! Resolves settings. A flag overrides an environment variable, which overrides the configuration
//! file.

use std::fmt::{self, Display};
use std::path::{Path, PathBuf};

use leasehold::CredentialsProvider;
use leasehold::internal::input::{self, quoted};
use toml::Spanned;

use crate::config_file::{Contents, SettingsFile};
use crate::origin::{Environment, Origin, SettingError, Sourced, process_environment};
use crate::store_choice::{self, STORE_VARIABLE};
use crate::{credentials, exit_code, typos};

/// The settings from the environment and the configuration file, and the store that they select.
pub struct Configuration<'a> {
    environment: Environment<'a>,
    file: SettingsFile,
    store: Sourced<String>,
    credentials_command: Option<Sourced<String>>,
}

/// Omits the URL, which may contain a password.
impl fmt::Debug for Configuration<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Configuration").finish_non_exhaustive()
    }
}

impl<'a> Configuration<'a> {
    /// Reads the configuration file and selects the store. `config` is the value of `--config`, and
    /// `store` is the name and value of a flag that sets the store URL.
    pub fn load(
        config: Option<&Path>,
        store: Option<(&'static str, String)>,
        environment: Environment<'a>,
    ) -> Result<Self, SettingError> {
        let has_store = store.is_some() || environment(STORE_VARIABLE).is_some();
        let file = SettingsFile::find(config, has_store, environment)?;
        let default = Sourced { value: "sqlite:".to_owned(), origin: Origin::Default };
        let this = Self { environment, file, store: default, credentials_command: None };
        let url = |url: &str| {
            let empty = "the value is empty. Set a store URL, or remove the setting to use the \
                         per-user SQLite file";
            if input::trimmed(url).is_empty() { Err(empty) } else { Ok(url.to_owned()) }
        };
        let (flag, given) = store.unzip();
        let flag = flag.unwrap_or_default();
        let named = this.pick(flag, given, STORE_VARIABLE, |file| &file.store, url)?;
        let Some(store) = named else { return this.with_credentials() };
        let store = store_choice::trimmed(store)?;
        let in_file = this.file.contents.store.as_ref().map(|store| store.get_ref().as_str());
        let store = store_choice::without_guessing(store, in_file, environment)?;
        store_choice::check_path(&store)?;
        Self { store, ..this }.with_credentials()
    }

    fn with_credentials(self) -> Result<Self, SettingError> {
        let command = credentials::command_for(&self.store.value, &self.file, self.environment)?;
        Ok(Self { credentials_command: command, ..self })
    }

    /// The command that prints credentials for the [store](Self::store).
    #[must_use]
    pub const fn credentials_command(&self) -> Option<&Sourced<String>> {
        self.credentials_command.as_ref()
    }

    /// Creates a provider that runs the credentials command, if there is one.
    #[must_use]
    pub fn credentials(&self) -> Option<CredentialsProvider> {
        self.credentials_command().map(|command| CredentialsProvider::shell(&command.value))
    }

    /// The URL of the store.
    #[must_use]
    pub const fn store(&self) -> &Sourced<String> {
        &self.store
    }

    /// Returns warnings about settings that were probably intended but did not take effect. Always
    /// show them: they are the only sign that the process may be locking in the wrong store.
    #[must_use]
    pub fn warnings(&self) -> Vec<String> {
        let has_store = self.store.origin != Origin::Default;
        let canonical =
            |(name, value)| (leasehold_system::folders::canonical_variable(name), value);
        let variables: Vec<_> = std::env::vars_os().map(canonical).collect();
        let missing = self.file.doubt.iter().filter(|_| !has_store).map(|doubt| {
            format!(
                "{doubt}, so locks are kept in the per-user SQLite file. Choose a store with \
                 {STORE_VARIABLE} or with store = \"URL\" in the configuration file (\"sqlite:\" \
                 selects the per-user file)"
            )
        });
        missing.chain(typos::of_variables(&variables, has_store)).collect()
    }

    /// Resolves a path setting. A relative path in the configuration file is relative to that
    /// file's directory.
    pub fn path(
        &self,
        flag: &'static str,
        set: Option<PathBuf>,
        variable: &'static str,
        pick: fn(&Contents) -> &Option<Spanned<String>>,
    ) -> Result<Option<Sourced<PathBuf>>, SettingError> {
        let parse = |text: &str| input::value(text).map(PathBuf::from);
        let mut path = self.pick(flag, set, variable, pick, parse)?;
        if let Some(Sourced { value, origin: Origin::File(file, _) }) = &mut path {
            *value = file.parent().unwrap_or(Path::new("")).join(&*value);
        }
        Ok(path)
    }

    /// Resolves a setting from its flag, its environment variable or the file, in that order.
    pub fn pick<T, E: Display>(
        &self,
        flag: &'static str,
        set: Option<T>,
        variable: &'static str,
        pick: fn(&Contents) -> &Option<Spanned<String>>,
        parse: impl Fn(&str) -> Result<T, E>,
    ) -> Result<Option<Sourced<T>>, SettingError> {
        if let Some(value) = set {
            return Ok(Some(Sourced { value, origin: Origin::Flag(flag) }));
        }
        let (text, origin) = if let Some(value) = (self.environment)(variable) {
            let text = value.into_string().map_err(|_| {
                SettingError::new(
                    exit_code::CONFIG,
                    format!("{variable}: invalid value: not valid UTF-8"),
                )
            })?;
            (text, Origin::Variable(variable))
        } else if let Some(entry) = pick(&self.file.contents) {
            (entry.get_ref().clone(), self.file.origin(entry.span().start))
        } else {
            return Ok(None);
        };
        match parse(&text) {
            Ok(value) => Ok(Some(Sourced { value, origin })),
            Err(why) => {
                let why = input::value(&text).map_or_else(str::to_owned, |_| why.to_string());
                let message = format!("{origin}: invalid value {}: {why}", quoted(&text));
                Err(SettingError::new(origin.exit_code(), message))
            }
        }
    }
}

/// The store that `leasehold run` uses when no flags are passed.
pub struct DefaultStore {
    /// The store URL, which may contain a password.
    pub url: String,
    /// See [`Configuration::warnings`].
    pub warnings: Vec<String>,
    credentials_command: Option<String>,
}

impl DefaultStore {
    /// See [`Configuration::credentials`].
    #[must_use]
    pub fn credentials(&self) -> Option<CredentialsProvider> {
        self.credentials_command.as_ref().map(CredentialsProvider::shell)
    }
}

impl fmt::Debug for DefaultStore {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("DefaultStore").field("warnings", &self.warnings).finish_non_exhaustive()
    }
}

/// Selects the store as `leasehold run` does, and rejects the same misconfigurations.
pub fn default_store() -> Result<DefaultStore, SettingError> {
    let configuration = Configuration::load(None, None, &process_environment)?;
    store_choice::check_default(&configuration.store, &process_environment)?;
    Ok(DefaultStore {
        warnings: configuration.warnings(),
        url: configuration.store.value,
        credentials_command: configuration.credentials_command.map(|command| command.value),
    })
}
