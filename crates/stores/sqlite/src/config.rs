//! Resolves the file's path from a URL, a plain path or the default location.

use std::path::{Path, PathBuf};

use leasehold_store::error::{Error, ErrorKind, Result};
use leasehold_store::typos;
use leasehold_system::folders::{self, Environment, HOME_VARIABLE, STATE_VARIABLE};
use leasehold_system::{BACKEND, Backend, files};

/// Parses `sqlite:PATH`, `sqlite:` for the default file, or a plain path.
pub(super) fn path_of(text: &str) -> Result<PathBuf> {
    let url = text.strip_prefix("sqlite:");
    let named = url.unwrap_or(text);
    let first = named.trim_start_matches('/');
    let variables = ["$HOME", "${HOME}"].map(|home| first.starts_with(home));
    if (first.starts_with('~') || variables.contains(&true)) && !Path::new(named).is_file() {
        // Accepting this path would create a directory literally named `~` or `$HOME`. A file that
        // an earlier release already created there still opens.
        return Err(invalid(
            "`~` and `$HOME` are only expanded by a shell. Use an absolute path (or `./~` for a \
             file with that name)",
        ));
    }
    if BACKEND == Backend::Windows && begins_with_variable(first) {
        return Err(invalid(
            "`%NAME%` and `$env:NAME` are only expanded by a shell. Use an absolute path with the \
             drive letter",
        ));
    }
    let Some(path) = url else {
        return absolute(Path::new(text));
    };
    if path.is_empty() {
        return default_path(&std::env::var_os);
    }
    if path == ":memory:" {
        return Err(invalid("an in-memory SQLite database cannot be shared. Use memory: instead"));
    }
    if path.contains('?') {
        return Err(invalid(
            "a sqlite: URL only supports the `prefix` option. To open a file with `?` in its \
             name, use `Sqlite::at`",
        ));
    }
    if path.starts_with("//") && !path.starts_with("///") {
        return Err(invalid(
            "a sqlite: URL cannot have a host. Use sqlite:PATH or sqlite:///ABSOLUTE/PATH",
        ));
    }
    let path = Path::new(files::path_in_url(path));
    check_new_names(path)?;
    absolute(path)
}

/// Rejects a typo in the part of `path` that does not exist yet. The path is not percent-decoded, so
/// creating the file is the way to confirm an unusual name.
fn check_new_names(path: &Path) -> Result<()> {
    let missing = path.ancestors().take_while(|it| !it.exists()).filter_map(Path::file_name);
    let typo = missing.filter_map(|name| name.to_str()).find_map(typos::in_name);
    typo.map_or(Ok(()), |typo| {
        Err(invalid(&format!("the path {typo}, or create the file first if its name is intended")))
    })
}

/// Whether a path starts with a cmd.exe or PowerShell variable. Neither shell expands the other's.
fn begins_with_variable(path: &str) -> bool {
    let first = path.split(['/', '\\']).next().unwrap_or_default();
    first.len() > 2 && first.starts_with('%') && first.ends_with('%')
        || first.get(..5).is_some_and(|start| start.eq_ignore_ascii_case("$env:"))
}

/// Makes `path` absolute, so that changing the working directory does not move the store.
pub(super) fn absolute(path: &Path) -> Result<PathBuf> {
    if path.as_os_str().as_encoded_bytes().contains(&0) {
        return Err(invalid("the path contains a NUL character"));
    }
    std::path::absolute(path).map(files::plain_name).map_err(|error| {
        invalid("the path is empty, or relative to a directory that no longer exists")
            .because(error)
    })
}

fn default_path(environment: Environment<'_>) -> Result<PathBuf> {
    let state = folders::state(environment).ok_or_else(|| {
        invalid(&format!(
            "there is no state directory, because neither {STATE_VARIABLE} nor {HOME_VARIABLE} is \
             an absolute path. Set one of them, or specify a file: sqlite:/path/to/file.db",
        ))
    })?;
    let named = state.to_string_lossy();
    let named = named.strip_suffix("/.local/state").unwrap_or(&named);
    if leasehold_store::input::value(named) != Ok(named) {
        return Err(invalid(&format!(
            "{STATE_VARIABLE} or {HOME_VARIABLE} ends with a comment or a space, so other \
             processes would use a different default file. Fix the variable, or specify a file: \
             sqlite:/path/to/file.db",
        )));
    }
    Ok(state.join("leasehold").join("leasehold.db"))
}

fn invalid(detail: &str) -> Error {
    Error::new(ErrorKind::Invalid, "use the embedded store", detail)
}

#[cfg(test)]
#[cfg(unix)]
mod tests {
    use super::*;

    fn default(state: Option<&str>, home: Option<&str>) -> Result<PathBuf> {
        default_path(&|name| if name == HOME_VARIABLE { home } else { state }.map(Into::into))
    }

    #[test]
    fn the_default_is_the_users_state_directory() {
        let here = Some("/home/u");
        let expected = [
            (Some("/state"), here, "/state/leasehold/leasehold.db"),
            (None, here, "/home/u/.local/state/leasehold/leasehold.db"),
            (Some(""), here, "/home/u/.local/state/leasehold/leasehold.db"),
            (Some("relative"), here, "/home/u/.local/state/leasehold/leasehold.db"),
        ];
        for (state, home, path) in expected {
            assert_eq!(default(state, home).unwrap(), Path::new(path), "{state:?}");
        }
    }

    #[test]
    fn without_a_home_the_error_names_the_variables() {
        for (state, home) in [(None, None), (Some("x"), Some("")), (None, Some("x"))] {
            let error = default(state, home).unwrap_err();
            assert_eq!(error.kind(), ErrorKind::Invalid);
            assert!(error.to_string().contains("HOME"), "{error}");
        }
    }

    #[test]
    fn a_url_names_a_file_and_nothing_else() {
        let here = std::env::current_dir().unwrap();
        assert_eq!(path_of("sqlite:a/b.db").unwrap(), here.join("a/b.db"));
        assert_eq!(path_of("a/b.db").unwrap(), here.join("a/b.db"));
        assert_eq!(path_of("sqlite:/x y/%41.db").unwrap(), Path::new("/x y/%41.db"));
        assert_eq!(path_of("sqlite:///x.db").unwrap(), Path::new("/x.db"));
        for bad in ["", "sqlite::memory:", "sqlite:x?mode=ro", "sqlite://host/x", "sqlite:a\0b"] {
            assert_eq!(path_of(bad).unwrap_err().kind(), ErrorKind::Invalid, "{bad:?}");
        }
        assert_eq!(path_of("sqlite:./~").unwrap(), here.join("~"));
        let slashes = ["sqlite:///~/locks.db", "sqlite:/~/locks.db", "sqlite:///$HOME/locks.db"];
        let homes = ["sqlite:~/locks.db", "~/locks.db", "sqlite:~user/l.db", "sqlite:${HOME}/l.db"];
        for home in homes.into_iter().chain(slashes) {
            let error = path_of(home).unwrap_err();
            assert!(error.to_string().contains("an absolute path"), "{home}: {error}");
        }
    }
}
