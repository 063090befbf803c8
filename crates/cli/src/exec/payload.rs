//! Reads the payload of `leasehold idempotent`, and preserves stdin if the command needs it too.

use std::fs::{self, File};
use std::io::{self, Read as _, Seek as _, SeekFrom, Write as _};
use std::path::Path;
use std::time::Duration;

use leasehold_system::files::Facts;
use leasehold_system::stdio;
use sha2::{Digest as _, Sha256};

/// Paths that always mean stdin. They are matched by name, because on some systems their file
/// identity differs from that of the open stdin.
const STDIN_PATHS: [&str; 3] = ["-", "/dev/stdin", "/dev/fd/0"];

/// How often to retry a read when stdin has no data yet and the parent made it non-blocking.
const POLL_INTERVAL: Duration = Duration::from_millis(5);

pub(crate) struct Payload {
    pub(crate) bytes: Vec<u8>,
    /// A copy of stdin for the command, if stdin cannot be read twice.
    pub(crate) input: Option<File>,
}

impl Payload {
    /// The SHA-256 hash in hex, as `IdempotencyKey::payload` computes it.
    pub(crate) fn fingerprint(&self) -> String {
        Sha256::digest(&self.bytes)
            .iter()
            .map(|byte| format!("{byte:02x}"))
            .collect::<Vec<_>>()
            .concat()
    }

    pub(crate) fn read(path: &Path) -> io::Result<Self> {
        if !is_stdin(path) {
            return Ok(Self { bytes: fs::read(path)?, input: None });
        }
        let mut stdin = stdio::input()?;
        if path != Path::new("-") && stdin.metadata()?.is_file() {
            // On macOS, reading /dev/stdin moves stdin's file position.
            let position = stdin.stream_position()?;
            let bytes = fs::read(path)?;
            stdin.seek(SeekFrom::Start(position))?;
            return Ok(Self { bytes, input: None });
        }
        let mut bytes = Vec::new();
        while let Err(error) = stdin.read_to_end(&mut bytes) {
            if error.kind() != io::ErrorKind::WouldBlock {
                return Err(error);
            }
            std::thread::sleep(POLL_INTERVAL);
        }
        let mut copy = tempfile::tempfile()?;
        copy.write_all(&bytes)?;
        copy.rewind()?;
        Ok(Self { bytes, input: Some(copy) })
    }
}

fn is_stdin(path: &Path) -> bool {
    let is_same_file =
        || -> io::Result<bool> { Ok(Facts::of(&stdio::input()?)?.id == Facts::at(path)?.id) };
    STDIN_PATHS.map(Path::new).contains(&path) || is_same_file().unwrap_or_default()
}
