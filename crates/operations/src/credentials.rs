//! Resolves `credentials_command`, so that its password is only sent to the store it was set for.

use leasehold::internal::input::trimmed;
use leasehold_system::files::{Facts, owner_under_sudo};

use crate::config_file::SettingsFile;
use crate::exit_code;
use crate::origin::{Environment, Origin, SettingError, Sourced};
use crate::store_choice::STORE_VARIABLE;

/// The environment variable that sets the credentials command.
pub const CREDENTIALS_VARIABLE: &str = "LEASEHOLD_CREDENTIALS_COMMAND";
/// Passed to nested leasehold processes: the parent's store URL, a space, and its credentials
/// command.
pub const OUTER_CREDENTIALS_VARIABLE: &str = "LEASEHOLD_OUTER_CREDENTIALS";

/// Returns the credentials command for `store`. A command from the environment or the file is
/// ignored if that source also sets a different store.
pub(crate) fn command_for(
    store: &str,
    files: &[SettingsFile],
    environment: Environment<'_>,
) -> Result<Option<Sourced<String>>, SettingError> {
    let variable = |name| environment(name).map(|value| value.to_string_lossy().into_owned());
    let is_meant = |named: Option<&String>| named.is_none_or(|url| trimmed(url) == store);
    let own =
        variable(CREDENTIALS_VARIABLE).filter(|_| is_meant(variable(STORE_VARIABLE).as_ref()));
    let outer = variable(OUTER_CREDENTIALS_VARIABLE)
        .and_then(|both| Some(both.strip_prefix(store)?.strip_prefix(' ')?.to_owned()));
    if let Some(value) = own.or(outer) {
        return Ok(Some(Sourced { value, origin: Origin::Variable(CREDENTIALS_VARIABLE) }));
    }
    let found = files.iter().find_map(|file| {
        let named = file.contents.store.as_ref().map(toml::Spanned::get_ref);
        Some((file, file.contents.credentials_command.as_ref().filter(|_| is_meant(named))?))
    });
    let Some((file, entry)) = found else { return Ok(None) };
    let origin = file.origin(entry.span().start);
    let is_foreign = Facts::at(&file.path).is_ok_and(|facts| facts.users.are_everybody())
        || owner_under_sudo(&file.path).is_some();
    if is_foreign && !file.is_named {
        let message = format!(
            "{origin}: `credentials_command` was not run, because another user can write to this \
             file. Fix its owner or mode, or select the file explicitly with --config or \
             LEASEHOLD_CONFIG"
        );
        return Err(SettingError::new(exit_code::CONFIG, message));
    }
    Ok(Some(Sourced { value: entry.get_ref().clone(), origin }))
}
