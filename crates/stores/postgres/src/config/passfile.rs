//! Reads libpq's password file, whose lines are `HOST:PORT:DATABASE:USER:PASSWORD`.
//!
//! <https://www.postgresql.org/docs/current/libpq-pgpass.html>

use std::path::Path;
use std::{env, fs};

use leasehold_store::error::ErrorKind;
use leasehold_store::failure::Failure;
use leasehold_store::input::{self, shown};
use leasehold_store::url::doubt_of;
use leasehold_system::{folders, process};
use secrecy::{ExposeSecret, SecretSlice};

use super::{Config, Host};

/// Looks up the password for `host`. The file is read at every login, so passwords can change while
/// the process runs.
pub(in super::super) fn password(config: &Config, host: &Host) -> Option<SecretSlice<u8>> {
    entry(config, host).map(|entry| entry.password)
}

/// Adds a hint to a rejected login if the line that supplied the password looks malformed.
pub(in super::super) fn explain<S>(
    config: &Config,
    host: &Host,
    mut failure: Failure<S>,
) -> Failure<S> {
    let doubt = || {
        let (path, entry) = (config.passfile.as_deref()?, entry(config, host)?);
        if entry.has_more {
            let path = shown(path);
            return Some(format!(
                "the password in {path} is cut off at a colon. Write \\: for a literal colon"
            ));
        }
        doubt_of(&String::from_utf8_lossy(entry.password.expose_secret()), path)
    };
    if failure.kind == ErrorKind::Denied
        && !config.login.has_password()
        && let Some(doubt) = doubt()
    {
        failure.detail = format!("{} ({doubt})", failure.detail);
    }
    failure
}

struct PassfileEntry {
    password: SecretSlice<u8>,
    /// Whether a colon follows the password.
    has_more: bool,
}

fn entry(config: &Config, host: &Host) -> Option<PassfileEntry> {
    let path = config.passfile.as_deref()?;
    let text = read_if_private(path)?;
    // If the URL has no user, the driver logs in as the operating system's user.
    let system = || process::USER_VARIABLES.iter().find_map(|name| env::var(name).ok());
    let user = config.login.user().map(str::to_owned).or_else(system).unwrap_or_default();
    let database = config.database.as_deref().unwrap_or(&user);
    find(&text, host, database, &user)
}

/// Like libpq, this reads bytes, so comments and passwords may use any encoding.
fn read_if_private(path: &Path) -> Option<Vec<u8>> {
    let found = fs::metadata(path).ok()?;
    let read = if !found.is_file() {
        // `PGPASSFILE=/dev/null` is the usual way to disable the file.
        if path == Path::new(folders::NULL_DEVICE) {
            return None;
        }
        Err("it is not a regular file".to_owned())
    } else if !folders::is_private(&found) {
        Err("other users can read it, so libpq ignores it too. Run chmod 600 on it".to_owned())
    } else {
        fs::File::open(path).and_then(input::read_bytes).map_err(|error| error.to_string())
    };
    read.map_err(|why| tracing::warn!("ignoring the password file {}: {why}", shown(path))).ok()
}

fn find(text: &[u8], host: &Host, database: &str, user: &str) -> Option<PassfileEntry> {
    let (names, port) = match host {
        Host::Tcp(name, port) => ([name.as_str(), name], port),
        // libpq matches `localhost` for the default socket directory, so accept both names.
        Host::Socket(path, port) => ([path.as_str(), "localhost"], port),
    };
    let port = port.to_string();
    text.split(|byte| *byte == b'\n').filter(|line| !line.starts_with(b"#")).find_map(|line| {
        let fields = fields(line.strip_suffix(b"\r").unwrap_or(line));
        let [of_host, of_port, of_database, of_user, password, ..] = &fields[..] else {
            return None;
        };
        let is = |field: &[u8], value: &str| field == b"*" || field == value.as_bytes();
        let matches = names.iter().any(|name| is(of_host, name))
            && is(of_port, &port)
            && is(of_database, database)
            && is(of_user, user);
        matches.then(|| PassfileEntry {
            password: password.clone().into(),
            has_more: fields.len() > 5,
        })
    })
}

/// Splits a line at every colon, including one in the password. A backslash escapes a colon or
/// another backslash, and is literal at the end of the line.
fn fields(line: &[u8]) -> Vec<Vec<u8>> {
    let (mut fields, mut field) = (Vec::new(), Vec::new());
    let mut bytes = line.iter().copied();
    while let Some(byte) = bytes.next() {
        match byte {
            b':' => fields.push(std::mem::take(&mut field)),
            b'\\' => field.push(bytes.next().unwrap_or(byte)),
            byte => field.push(byte),
        }
    }
    fields.push(field);
    fields
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_line_of_the_password_file_is_found_as_libpq_finds_it() {
        let text = "# h:1:d:u:comment\n\
                    nonsense\n\
                    h:1:d:u:first\n\
                    h:*:*:u:any\\:po\\\\rt\n\
                    2001\\:db8\\:\\:1:5432:*:*:six\n\
                    localhost:5432:d:u:by socket\n";
        let host = |name: &str, port| Host::Tcp(name.to_owned(), port);
        let found = |host: &Host, database, user| {
            let found = find(text.as_bytes(), host, database, user)?;
            String::from_utf8(found.password.expose_secret().to_vec()).ok()
        };
        assert_eq!(found(&host("h", 1), "d", "u").as_deref(), Some("first"));
        assert_eq!(found(&host("h", 2), "d", "u").as_deref(), Some("any:po\\rt"));
        assert_eq!(found(&host("2001:db8::1", 5432), "x", "y").as_deref(), Some("six"));
        let socket = Host::Socket("/run/postgresql".to_owned(), 5432);
        assert_eq!(found(&socket, "d", "u").as_deref(), Some("by socket"));
        assert_eq!(found(&host("h", 1), "d", "v"), None);
    }

    #[test]
    fn a_saved_file_gives_the_password_that_libpq_sends() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let url = format!("postgres://u@h/d?passfile={}", file.path().display());
        let config = Config::read(&url, None, &|_| None).unwrap();
        for (saved, sent) in [
            (&b"*:*:*:u:sesame:old\n"[..], &b"sesame"[..]),
            (b"# Z\xfcrich\n*:*:*:u:sesame\n", b"sesame"),
            (b"*:*:*:u:s\xe9same\n", b"s\xe9same"),
            (b"*:*:*:u:s\xe9same\r\n", b"s\xe9same"),
            (b"*:*:*:u:sesame\\\n", b"sesame\\"),
            (b"*:*:*:u:sesame \n", b"sesame "),
            (b"\xef\xbb\xbf*:*:*:u:sesame\r\n", b"sesame"),
        ] {
            fs::write(&file, saved).unwrap();
            let found = password(&config, &config.hosts[0]);
            assert_eq!(found.as_ref().map(ExposeSecret::expose_secret), Some(sent), "{saved:?}");
        }
    }
}
