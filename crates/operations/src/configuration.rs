//! Resolves settings. A flag overrides an environment variable, which overrides the user's
//! configuration file, which overrides the machine's.

use std::fmt::{self, Display};
use std::path::{Path, PathBuf};

use leasehold::CredentialsProvider;
use leasehold::internal::input::{self, quoted};
use toml::Spanned;

use crate::config_file::{Contents, SettingsFile};
use crate::implicit_store::{self, StoreUse};
use crate::origin::{Environment, Origin, SettingError, Sourced, process_environment};
use crate::store_choice::{self, STORE_VARIABLE};
use crate::{credentials, exit_code, typos};

/// The settings from the environment and the configuration file, and the store that they select.
pub struct Configuration<'a> {
    environment: Environment<'a>,
    /// The user's file, and then the machine's.
    files: [SettingsFile; 2],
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
        let machine = SettingsFile::of_machine(has_store || file.contents.store.is_some())?;
        let default = Sourced { value: "sqlite:".to_owned(), origin: Origin::Default };
        let this =
            Self { environment, files: [file, machine], store: default, credentials_command: None };
        let url = |url: &str| {
            let empty = "the value is empty. Set a store URL, such as redis://HOST, or sqlite: for \
                         the per-user file";
            if input::trimmed(url).is_empty() { Err(empty) } else { Ok(url.to_owned()) }
        };
        let (flag, given) = store.unzip();
        let flag = flag.unwrap_or_default();
        let named = this.pick(flag, given, STORE_VARIABLE, |file| &file.store, url)?;
        let Some(store) = named else { return this.with_credentials() };
        let store = store_choice::trimmed(store)?;
        let in_files = this.files.iter().filter_map(|file| file.contents.store.as_ref());
        let in_files = in_files.map(|store| store.get_ref().as_str());
        let store = store_choice::without_guessing(store, in_files, environment)?;
        store_choice::check_path(&store)?;
        Self { store, ..this }.with_credentials()
    }

    fn with_credentials(self) -> Result<Self, SettingError> {
        let command = credentials::command_for(&self.store.value, &self.files, self.environment)?;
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

    /// Whether no setting names the store, which is then the per-user SQLite file.
    #[must_use]
    pub fn is_implicit(&self) -> bool {
        implicit_store::is_implicit(&self.store, self.environment)
    }

    /// Rejects the implicit store if it cannot serve `purpose`.
    pub fn check_named(&self, purpose: StoreUse) -> Result<(), SettingError> {
        if !self.is_implicit() {
            return Ok(());
        }
        implicit_store::check(purpose, self.files[0].doubt.as_deref(), self.environment)
    }

    /// Returns warnings about settings that were probably intended but did not take effect. Always
    /// show them: they are the only sign that the process may be locking in the wrong store.
    #[must_use]
    pub fn warnings(&self) -> Vec<String> {
        let has_store = self.store.origin != Origin::Default;
        let missing = self.files[0].doubt.iter().filter(|_| !has_store).map(|doubt| {
            format!(
                "{doubt}, so locks are kept in the per-user SQLite file. Choose a store with \
                 {STORE_VARIABLE} or with store = \"URL\" in the configuration file (\"sqlite:\" \
                 selects the per-user file)"
            )
        });
        let typos = typos::of_variables(has_store).into_iter().map(|typo| {
            format!("ignoring the unknown variable {}. Did you mean {}?", typo.name, typo.meant)
        });
        missing.chain(typos).collect()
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

    /// Resolves a setting from its flag, its environment variable or the files, in that order.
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
        } else if let Some((file, entry)) =
            self.files.iter().find_map(|file| Some((file, pick(&file.contents).as_ref()?)))
        {
            (entry.get_ref().clone(), file.origin(entry.span().start))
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

/// The store that the environment or a configuration file names.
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

/// Selects the store as the CLI does, and rejects the same misconfigurations. A setting must name
/// it, because applications usually run on several hosts.
pub fn default_store() -> Result<DefaultStore, SettingError> {
    let configuration = Configuration::load(None, None, &process_environment)?;
    configuration.check_named(StoreUse::CLIENT)?;
    store_choice::check_default(&configuration.store, &process_environment)?;
    Ok(DefaultStore {
        warnings: configuration.warnings(),
        url: configuration.store.value,
        credentials_command: configuration.credentials_command.map(|command| command.value),
    })
}
