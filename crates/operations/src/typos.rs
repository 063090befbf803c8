//! Detects misspelled setting names, which could make a process lock in the wrong store.

use std::ffi::OsString;

use leasehold::internal::input::{self, nearest, shown};

/// The settings in the configuration file. Each has an environment variable with the same name in
/// uppercase, after [`PREFIX`].
pub(crate) const SETTINGS: [&str; 13] = [
    "store",
    "ttl",
    "grace",
    "wait",
    "max_hold",
    "note",
    "demand",
    "history",
    "tls_cert",
    "tls_key",
    "tls_client_ca",
    "credentials_command",
];
const PREFIX: &str = "leasehold";

/// The other environment variables that the CLI reads or sets.
const OTHERS: [&str; 12] = [
    "config",
    "access_token",
    "token",
    "key",
    "fence",
    "fences",
    "deadline",
    "holder",
    "store_redacted",
    "torture_store",
    "old_store",
    "outer_credentials",
    "new_credentials_command",
];

/// Words that other tools use for their store setting.
const FOR_THE_STORE: &str = "url uri dsn db database backend storage server host addr address \
                             endpoint connection system redis postgres etcd zookeeper sqlite";

/// Suggests the setting that an unknown name in the file was meant to be.
pub(crate) fn setting_meant(name: &str) -> Option<&'static str> {
    let name = name.to_lowercase();
    let name = after_the_prefix(&name).unwrap_or(&name);
    nearest(name, SETTINGS).or_else(|| is_for_the_store(name).then_some("store"))
}

fn is_for_the_store(name: &str) -> bool {
    name.split(['_', '-']).any(|word| FOR_THE_STORE.split(' ').any(|other| other == word))
}

/// Strips the `leasehold` prefix from a name, even if the prefix is misspelled.
fn after_the_prefix(name: &str) -> Option<&str> {
    let misspelt = name.match_indices('_').map(|(at, _)| name.split_at(at)).find(|(head, _)| {
        head.len().abs_diff(PREFIX.len()) < 2 && nearest(head, [PREFIX]).is_some()
    });
    let rest = name.strip_prefix(PREFIX).or(misspelt.map(|(_, rest)| rest))?;
    Some(rest.trim_start_matches(['_', '-', '.']))
}

/// Returns warnings about variables that look like misspelled settings. Names that are merely
/// unknown are ignored, because users and Kubernetes define their own `LEASEHOLD_*` variables.
/// Values are never shown, since they may contain passwords.
pub(crate) fn of_variables(variables: &[(OsString, OsString)], has_store: bool) -> Vec<String> {
    let variable = |setting: &str| format!("{PREFIX}_{setting}").to_uppercase();
    let is_set = |name: &str| variables.iter().any(|(set, _)| set == name);
    let warning = |(name, value): &(OsString, OsString)| {
        let small = name.to_str()?.to_lowercase();
        let rest = after_the_prefix(input::trimmed(&small))?;
        if SETTINGS.iter().chain(&OTHERS).any(|known| *name == *variable(known)) {
            return None;
        }
        let is_a_store =
            || value.to_str().is_some_and(|url| leasehold::stores::connect(url).is_ok());
        let meant = match nearest(rest, SETTINGS.into_iter().chain(["config"])) {
            None if rest == "cfg" => "config",
            None if is_for_the_store(rest) || is_a_store() => "store",
            meant => meant?,
        };
        let is_needless = has_store && ["store", "config"].contains(&meant);
        let meant = variable(meant);
        (!is_needless && !is_set(&meant)).then(|| {
            format!("ignoring the unknown variable {}. Did you mean {meant}?", shown(name))
        })
    };
    variables.iter().filter_map(warning).collect()
}
