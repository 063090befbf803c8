//! Reads the selected AWS profile from `~/.aws`.
//!
//! The region and the endpoint come from this reader, not from `aws-config`, whose parser treats
//! indented keys, nested settings and section names differently. A client that found another
//! region would use another table, and would not exclude the other clients.

use std::collections::BTreeMap;

use aws_runtime::env_config::file::{EnvConfigFileKind as Kind, EnvConfigFiles};
use leasehold_store::failure::Failure;
use leasehold_store::input;
use leasehold_store::url::unreadable;

use super::login::Variables;

const FILES: [(Kind, &str, &str); 2] = [
    (Kind::Config, "AWS_CONFIG_FILE", ".aws/config"),
    (Kind::Credentials, "AWS_SHARED_CREDENTIALS_FILE", ".aws/credentials"),
];

#[derive(Default)]
pub(super) struct Profile {
    pub(super) name: String,
    settings: BTreeMap<String, String>,
    files: Vec<(Kind, String)>,
}

impl Profile {
    /// The credentials file overrides the config file. Settings nested under `s3 =` only apply if
    /// `service` is S3.
    pub(super) fn read(service: &str, variables: &Variables) -> Result<Self, Failure> {
        let name = variables.get(&["AWS_PROFILE"]).unwrap_or("default").to_owned();
        let mut profile = Self { name, ..Self::default() };
        for (kind, variable, usual) in FILES {
            if let Some(file) = variables.file(variable, usual).filter(|file| file.exists()) {
                let text = input::read_file(&file).map_err(|error| unreadable(&file, error))?;
                profile.merge(service, &text);
                profile.files.push((kind, text));
            }
        }
        profile.settings.retain(|_, value| !value.is_empty());
        Ok(profile)
    }

    fn merge(&mut self, service: &str, text: &str) {
        // `skipped` is the indentation of an `s3 =` line whose nested settings are being skipped.
        let (mut is_chosen, mut skipped) = (false, None);
        for line in text.lines() {
            let (indent, line) = (line.len() - line.trim_start().len(), line.trim());
            if let Some((heading, _)) = line.strip_prefix('[').and_then(|it| it.split_once(']')) {
                is_chosen = heading.trim().trim_start_matches("profile ").trim() == self.name;
                skipped = None;
            } else if let Some((key, value)) =
                line.split_once('=').filter(|_| is_chosen && !line.starts_with(['#', ';']))
            {
                skipped = skipped.filter(|outer| indent > *outer);
                if skipped.is_none() {
                    let key = key.trim().to_lowercase();
                    skipped =
                        (service != "s3" && ["s3", "s3api"].contains(&&*key)).then_some(indent);
                    self.settings.insert(key, value.trim().to_owned());
                }
            }
        }
    }

    pub(super) fn get(&self, key: &str) -> Option<&str> {
        self.settings.get(key).map(String::as_str)
    }

    pub(super) fn has_any(&self, keys: &[&str]) -> bool {
        keys.iter().any(|key| self.settings.contains_key(*key))
    }

    pub(super) fn is_empty(&self) -> bool {
        self.settings.is_empty()
    }

    /// The files as they were read, for `aws-config`. The profile must not be empty.
    pub(super) fn files(&self) -> EnvConfigFiles {
        let mut files = EnvConfigFiles::builder();
        for (kind, text) in &self.files {
            files = files.with_contents(*kind, text);
        }
        files.build()
    }
}
