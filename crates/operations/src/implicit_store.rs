//! Decides when the per-user SQLite file may stand in for a store that no setting names.
//!
//! That file only coordinates one user's processes on one machine. Anywhere else, each host would
//! silently get its own locks.

use crate::exit_code;
use crate::origin::{Environment, Origin, SettingError, Sourced};
use crate::store_choice::STORE_VARIABLE;
use crate::typos;

/// Set to the same value as `LEASEHOLD_STORE` when a parent process passes on the implicit store,
/// so that it does not count as named in the child.
pub const IMPLICIT_VARIABLE: &str = "LEASEHOLD_STORE_IMPLICIT";

/// If this is `1`, the implicit store is accepted for everything. Unlike `LEASEHOLD_STORE=sqlite:`,
/// it does not override a configuration file, so a launcher or a systemd unit can set it.
const ONE_MACHINE_VARIABLE: &str = "LEASEHOLD_ONE_MACHINE";

/// Variables that show that other processes probably run on another machine or as another user.
const SHARED_ENVIRONMENTS: [(&str, &str); 4] = [
    ("GITHUB_ACTIONS", "in GitHub Actions"),
    ("GITLAB_CI", "in GitLab CI"),
    ("KUBERNETES_SERVICE_HOST", "in Kubernetes"),
    ("SUDO_USER", "under sudo"),
];

/// What a caller uses the store for.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum StoreUse {
    /// Inspects or manages existing locks, which works with any store.
    #[default]
    Inspection,
    /// Takes a plain lock, which is useful on one machine too.
    Lock,
    /// Coordinates hosts. The string names the feature, as the subject of a sentence.
    Hosts(&'static str),
}

impl StoreUse {
    /// An application that leaves the choice of the store to its settings.
    pub const CLIENT: Self = Self::Hosts("a client without a URL");
}

/// Whether no setting names `store`.
pub(crate) fn is_implicit(store: &Sourced<String>, environment: Environment<'_>) -> bool {
    let is_inherited = store.origin == Origin::Variable(STORE_VARIABLE)
        && environment(IMPLICIT_VARIABLE).is_some_and(|url| url == store.value.as_str());
    store.origin == Origin::Default || is_inherited
}

/// Checks that the implicit store can serve `purpose`. `doubt` explains why a configuration file
/// did not set the store.
pub(crate) fn check(
    purpose: StoreUse,
    doubt: Option<&str>,
    environment: Environment<'_>,
) -> Result<(), SettingError> {
    let reject = |message| Err(SettingError::new(exit_code::CONFIG, message));
    let typo = typos::of_variables(false).into_iter().find(|typo| typo.selects_store);
    let what = match (purpose, typo) {
        (StoreUse::Inspection, _) => return Ok(()),
        (_, Some(typos::Typo { name, meant, .. })) => {
            return reject(format!(
                "no store is set, and {name} is not a leasehold variable. Rename it to {meant}, \
                 or set {STORE_VARIABLE}=sqlite: to use the per-user file"
            ));
        }
        _ if environment(ONE_MACHINE_VARIABLE).is_some_and(|value| value == "1") => return Ok(()),
        (StoreUse::Hosts(what), None) => what.to_owned(),
        (StoreUse::Lock, None) => {
            let found = SHARED_ENVIRONMENTS.iter().find(|(name, _)| environment(name).is_some());
            let Some((_, place)) = found else { return Ok(()) };
            format!("a lock {place}")
        }
    };
    let doubt = doubt.map(|doubt| format!(" ({doubt})")).unwrap_or_default();
    reject(format!(
        "{what} needs a store, but none is set{doubt}. Set {STORE_VARIABLE}, --store or `store` in \
         the configuration file to a URL that all hosts share, such as redis://HOST, or to sqlite: \
         for a file that only coordinates this user on this machine"
    ))
}
