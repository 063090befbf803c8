//! The standard streams on Windows.

use std::io::{self, Read as _, Write as _};
use std::sync::LazyLock;
use std::thread::{Builder, JoinHandle};

use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _, DuplexStream, duplex};
use tokio::runtime::Handle;

use crate::console;

const BUFFER_SIZE: usize = 64 << 10;

/// Returns `false`, because Windows has no background jobs.
#[must_use]
pub fn is_in_background() -> bool {
    false
}

/// Does nothing, because all processes on a console may write to it.
pub fn allow_writes_in_background() {}

/// Returns whether a terminal on stderr supports escape sequences. The first call enables them.
#[must_use]
pub fn has_escapes() -> bool {
    static ENABLED: LazyLock<bool> = LazyLock::new(|| console::enable_escapes(&io::stderr()));
    *ENABLED
}

/// Returns `true`, because only a write can tell whether stdout would block.
#[must_use]
pub fn has_room() -> bool {
    true
}

/// Returns `false`, because only a write can tell whether stdout's reader is gone.
#[must_use]
pub fn reader_is_gone() -> bool {
    false
}

/// Returns async versions of stdin and stdout.
///
/// Threads copy the data, because the parent's pipes cannot be polled. The returned thread exits
/// once the writer is dropped and all its bytes are written.
pub fn channel() -> io::Result<(DuplexStream, DuplexStream, Option<JoinHandle<()>>)> {
    let ((input, mut read), (output, mut written)) = (duplex(BUFFER_SIZE), duplex(BUFFER_SIZE));
    let (for_input, for_output) = (Handle::current(), Handle::current());
    Builder::new().spawn(move || {
        let mut bytes = vec![0; BUFFER_SIZE];
        while let Ok(length @ 1..) = io::stdin().read(&mut bytes)
            && for_input.block_on(read.write_all(&bytes[..length])).is_ok()
        {}
    })?;
    let copying = Builder::new().spawn(move || {
        let (mut bytes, mut stdout) = (vec![0; BUFFER_SIZE], io::stdout());
        while let Ok(length @ 1..) = for_output.block_on(written.read(&mut bytes))
            && stdout.write_all(&bytes[..length]).and_then(|()| stdout.flush()).is_ok()
        {}
    })?;
    Ok((input, output, Some(copying)))
}
