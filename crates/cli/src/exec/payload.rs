//! Hashes the payload of `leasehold idempotent`, and preserves stdin if the command needs it too.

use std::fs::File;
use std::io::{self, Read as _, Seek as _, SeekFrom, Write};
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

const BUFFER_BYTES: usize = 64 << 10;

pub(crate) struct Payload {
    /// The SHA-256 hash in hex, as `IdempotencyKey::payload` computes it.
    pub(crate) fingerprint: String,
    /// A copy of stdin for the command, if stdin cannot be read twice.
    pub(crate) input: Option<File>,
}

impl Payload {
    pub(crate) fn read(path: &Path) -> io::Result<Self> {
        if !is_stdin(path) {
            return Ok(Self { fingerprint: hash(&File::open(path)?, io::sink())?, input: None });
        }
        let mut stdin = stdio::input()?;
        if path != Path::new("-") && stdin.metadata()?.is_file() {
            // On macOS, reading /dev/stdin moves stdin's file position.
            let position = stdin.stream_position()?;
            let fingerprint = hash(&File::open(path)?, io::sink())?;
            stdin.seek(SeekFrom::Start(position))?;
            return Ok(Self { fingerprint, input: None });
        }
        let mut copy = tempfile::tempfile()?;
        let fingerprint = hash(&stdin, &copy)?;
        copy.rewind()?;
        Ok(Self { fingerprint, input: Some(copy) })
    }
}

/// Hashes `source` while writing it to `copy`, in constant memory.
fn hash(mut source: &File, mut copy: impl Write) -> io::Result<String> {
    let (mut hash, mut buffer) = (Sha256::new(), vec![0; BUFFER_BYTES]);
    loop {
        match source.read(&mut buffer) {
            Ok(0) => break,
            Ok(length) => {
                hash.update(&buffer[..length]);
                copy.write_all(&buffer[..length])?;
            }
            Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
            Err(error) if error.kind() == io::ErrorKind::WouldBlock => {
                std::thread::sleep(POLL_INTERVAL);
            }
            Err(error) => return Err(error),
        }
    }
    Ok(hash.finalize().iter().map(|byte| format!("{byte:02x}")).collect::<Vec<_>>().concat())
}

fn is_stdin(path: &Path) -> bool {
    let is_same_file =
        || -> io::Result<bool> { Ok(Facts::of(&stdio::input()?)?.id == Facts::at(path)?.id) };
    STDIN_PATHS.map(Path::new).contains(&path) || is_same_file().unwrap_or_default()
}
