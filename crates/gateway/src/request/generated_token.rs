//! The access token that a gateway generates for its user if it has no `--tokens` file.
//!
//! The user's clients send the file's contents to whatever listens at the address in its name, and
//! check nothing themselves. The gateway therefore creates the file only after it has bound that
//! address, and does not accept a token that another user could have read or planted.

use std::fs::{self, File, Metadata};
use std::io::{self, ErrorKind, Write as _};
use std::net::SocketAddr;
use std::path::{Path, PathBuf};

use leasehold::internal::input::{read_text, shown};
use leasehold_operations::{default_token_file, process_environment};
use leasehold_system::files::{create_private_directory, owner_under_sudo};
use leasehold_system::folders::{self, STATE_VARIABLE};

/// The length of 128 bits in hexadecimal.
const MIN_LENGTH: usize = 32;

/// The private file with the token for one listening address.
#[derive(Debug, Clone)]
pub struct GeneratedToken {
    path: PathBuf,
}

impl GeneratedToken {
    /// Locates the file for the gateway at `address`, without accessing it.
    ///
    /// # Errors
    ///
    /// Returns a message if `address` is not on the loopback interface, or if the user has no state
    /// folder.
    pub fn locate(address: SocketAddr) -> Result<Self, String> {
        match default_token_file(address, &process_environment) {
            Some(path) => Ok(Self { path }),
            None if address.ip().to_canonical().is_loopback() => {
                Err(with_advice("there is no home directory for the access token"))
            }
            None => Err(format!(
                "a gateway at {address} has no generated token. Use one from its --tokens file"
            )),
        }
    }

    /// The file's path.
    #[must_use]
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// Generates the token, unless an earlier gateway did.
    ///
    /// # Errors
    ///
    /// Returns a message if the file cannot be written, or its folder is not private.
    pub fn create(&self) -> Result<(), String> {
        let folder = self.path.parent().unwrap_or(&self.path);
        if owner_under_sudo(folder).is_some() {
            // Root's private folders there would lock that user out of the default store too.
            return Err(format!(
                "root cannot keep its access token in {}, which belongs to another user. Run \
                 `sudo -H` without -E, or pass --tokens",
                shown(folder)
            ));
        }
        let cannot_write = |error: io::Error| {
            with_advice(&format!("cannot write the access token to {}: {error}", shown(&self.path)))
        };
        create_private_directory(folder).map_err(cannot_write)?;
        if !is_private(&fs::metadata(folder).map_err(cannot_write)?) {
            return Err(format!(
                "other users can access {}, which contains access tokens. Delete it, and the \
                 gateway will generate a new token",
                shown(folder)
            ));
        }
        if self.path.symlink_metadata().is_ok() {
            return Ok(());
        }
        write_new(folder, &self.path).map_err(cannot_write)
    }

    /// Returns the token.
    ///
    /// # Errors
    ///
    /// Returns a message if the file is missing, is not private or contains no token.
    pub fn read(&self) -> Result<String, String> {
        let path = shown(&self.path);
        let cannot_read = |error: io::Error| {
            format!(
                "cannot read the access token in {path}: {error}. A gateway creates this file \
                 when it starts without --tokens or --no-auth"
            )
        };
        let unusable = |why: &str| {
            format!("{path} {why}. Delete it and restart the gateway to generate a new token")
        };
        // Opening a named pipe would block.
        if !self.path.symlink_metadata().map_err(cannot_read)?.is_file() {
            return Err(unusable("is not a regular file"));
        }
        let file = File::open(&self.path).map_err(cannot_read)?;
        if !is_private(&file.metadata().map_err(cannot_read)?) {
            return Err(unusable("is accessible to other users"));
        }
        let token = read_text(file).map_err(cannot_read)?.trim().to_owned();
        // These characters need no escaping in a header, a link or a shell.
        let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || b"-_".contains(&byte);
        if token.len() < MIN_LENGTH || !token.bytes().all(is_plain) {
            return Err(unusable("does not contain a valid token"));
        }
        Ok(token)
    }
}

fn is_private(metadata: &Metadata) -> bool {
    folders::is_private(metadata) && folders::is_own(metadata)
}

/// Writes a random token. The file is private and complete from the moment that it appears.
fn write_new(folder: &Path, path: &Path) -> io::Result<()> {
    let mut bytes = [0; 32];
    getrandom::fill(&mut bytes).map_err(|error| io::Error::other(error.to_string()))?;
    let digits = bytes.map(|byte| format!("{byte:02x}")).concat();
    let mut file = tempfile::NamedTempFile::new_in(folder)?;
    writeln!(file, "{digits}")?;
    file.as_file().sync_all()?;
    match file.persist_noclobber(path) {
        // Gateways in separate containers can share the address and the folder.
        Err(failure) if failure.error.kind() != ErrorKind::AlreadyExists => Err(failure.error),
        _ => Ok(()),
    }
}

fn with_advice(problem: &str) -> String {
    format!(
        "{problem}. Set {STATE_VARIABLE} to a writable directory, or pass --tokens or --no-auth"
    )
}
