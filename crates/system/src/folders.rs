//! The standard per-user and system-wide folders.
//!
//! Linux and macOS follow the XDG base directory specification (0.8), which says to ignore relative
//! paths. Windows ignores `HOME` and the XDG variables, because Git Bash sets them and cmd.exe does
//! not, so the two shells would get different default stores.

use std::ffi::{OsStr, OsString};
use std::path::PathBuf;

/// A function that reads an environment variable.
pub type Environment<'a> = &'a dyn Fn(&'static str) -> Option<OsString>;

/// The variable that names the home folder.
pub const HOME_VARIABLE: &str = if cfg!(windows) { "USERPROFILE" } else { "HOME" };
/// The variable that names the user's state folder.
pub const STATE_VARIABLE: &str = if cfg!(windows) { "LOCALAPPDATA" } else { "XDG_STATE_HOME" };
/// The variable that names the user's configuration folder.
pub const CONFIG_VARIABLE: &str = if cfg!(windows) { "APPDATA" } else { "XDG_CONFIG_HOME" };

/// The null device, which discards writes and reads as empty.
pub const NULL_DEVICE: &str = if cfg!(windows) { "NUL" } else { "/dev/null" };

/// Normalizes a variable name for comparison. Names are case-insensitive on Windows.
#[must_use]
pub fn canonical_variable<T: From<String> + AsRef<OsStr>>(name: T) -> T {
    let capitals = name.as_ref().to_str().filter(|_| cfg!(windows)).map(str::to_ascii_uppercase);
    capitals.map_or(name, T::from)
}

/// Returns the user's home folder.
#[must_use]
pub fn home(environment: Environment<'_>) -> Option<PathBuf> {
    let named = environment(HOME_VARIABLE).map(PathBuf::from);
    if cfg!(windows) { named.or_else(std::env::home_dir) } else { named }
}

/// Returns the absolute path of the user's state folder.
#[must_use]
pub fn state(environment: Environment<'_>) -> Option<PathBuf> {
    absolute(STATE_VARIABLE, environment)
        .or_else(|| usual_state(environment).filter(|path| path.is_absolute()))
}

/// Returns the state folder for a process without [`STATE_VARIABLE`], such as a cron job.
#[must_use]
pub fn usual_state(environment: Environment<'_>) -> Option<PathBuf> {
    #[cfg(unix)]
    return Some(home(environment)?.join(".local/state"));
    #[cfg(windows)]
    return known(etcetera::BaseStrategy::cache_dir, environment, r"AppData\Local");
}

/// Returns the user's configuration folder.
#[must_use]
pub fn config(environment: Environment<'_>) -> Option<PathBuf> {
    absolute(CONFIG_VARIABLE, environment).or_else(|| usual_config(environment))
}

/// Returns the configuration folder for a process without [`CONFIG_VARIABLE`].
#[must_use]
pub fn usual_config(environment: Environment<'_>) -> Option<PathBuf> {
    #[cfg(unix)]
    return Some(home(environment)?.join(".config"));
    #[cfg(windows)]
    return known(etcetera::BaseStrategy::config_dir, environment, r"AppData\Roaming");
}

/// Returns leasehold's system-wide folder.
#[must_use]
pub fn system_state() -> PathBuf {
    if cfg!(windows) {
        let named = absolute("ProgramData", &std::env::var_os);
        named.unwrap_or_else(|| r"C:\ProgramData".into()).join("leasehold")
    } else {
        "/var/lib/leasehold".into()
    }
}

/// Returns whether only its owner can access a file that contains secrets.
///
/// Windows has no mode bits, and libpq assumes there that the user's folder protects the file
/// (PostgreSQL, "The Password File").
#[must_use]
#[cfg_attr(windows, expect(unused_variables))]
pub fn is_private(file: &std::fs::Metadata) -> bool {
    #[cfg(unix)]
    return std::os::unix::fs::MetadataExt::mode(file).trailing_zeros() >= 6;
    #[cfg(windows)]
    return true;
}

/// Returns whether a file belongs to this process's user. On Windows, the user's folder protects
/// it, as for [`is_private`].
#[must_use]
#[cfg_attr(windows, expect(unused_variables))]
pub fn is_own(file: &std::fs::Metadata) -> bool {
    #[cfg(unix)]
    return std::os::unix::fs::MetadataExt::uid(file) == rustix::process::geteuid().as_raw();
    #[cfg(windows)]
    return true;
}

fn absolute(variable: &'static str, environment: Environment<'_>) -> Option<PathBuf> {
    environment(variable).map(PathBuf::from).filter(|path| path.is_absolute())
}

/// A Windows known folder. etcetera prefers this process's variable even if it is a relative path,
/// in which case we use the default location under the home folder.
#[cfg(windows)]
fn known(
    folder: fn(&etcetera::base_strategy::Windows) -> PathBuf,
    environment: Environment<'_>,
    at_home: &str,
) -> Option<PathBuf> {
    let found = etcetera::base_strategy::Windows::new().ok().map(|folders| folder(&folders));
    found.filter(|path| path.is_absolute()).or_else(|| Some(home(environment)?.join(at_home)))
}

#[cfg(test)]
#[cfg(unix)]
mod tests {
    use super::*;

    #[test]
    fn a_relative_variable_of_xdg_is_ignored() {
        for (named, in_state, in_config) in
            [("/x", "/x", "/x"), ("x", "/h/.local/state", "/h/.config")]
        {
            let environment = |name| Some(if name == "HOME" { "/h" } else { named }.into());
            assert_eq!(state(&environment), Some(in_state.into()));
            assert_eq!(config(&environment), Some(in_config.into()));
        }
        assert_eq!(state(&|_| Some("x".into())), None);
    }
}
