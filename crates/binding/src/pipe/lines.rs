//! Reads and writes the pipe's lines, without ever blocking the thread that renews holds.

use std::io;

use parking_lot::Mutex;
use serde::Serialize;
use tokio::io::{AsyncBufReadExt as _, AsyncRead, AsyncReadExt as _, AsyncWrite};
use tokio::io::{AsyncWriteExt as _, BufReader};
use tokio::sync::Notify;

/// The maximum request size, including the newline.
pub(super) const MAX_REQUEST_SIZE: usize = 1 << 20;
/// Log lines and heartbeats are dropped while this many bytes are waiting to be written.
const MAX_BACKLOG: usize = 1 << 16;
const BYTE_ORDER_MARK: &[u8] = "\u{feff}".as_bytes();

#[derive(Debug, PartialEq, Eq)]
pub(super) enum Read {
    Line,
    /// Only the start of the line was kept.
    TooLong,
    End,
}

/// Reads the next line. A partial line from a parent that died is discarded.
pub(super) async fn read(
    input: &mut BufReader<impl AsyncRead + Unpin>,
    line: &mut Vec<u8>,
) -> io::Result<Read> {
    let mut piece = async |into: &mut Vec<u8>| {
        into.clear();
        (&mut *input).take(MAX_REQUEST_SIZE as u64).read_until(b'\n', into).await
    };
    let length = piece(line).await?;
    if line.ends_with(b"\n") {
        // PowerShell and .NET writers may start with a byte order mark.
        if line.starts_with(BYTE_ORDER_MARK) {
            line.drain(..BYTE_ORDER_MARK.len());
        }
        return Ok(Read::Line);
    }
    let mut rest = Vec::new();
    while length == MAX_REQUEST_SIZE && piece(&mut rest).await? > 0 {
        if rest.ends_with(b"\n") {
            return Ok(Read::TooLong);
        }
    }
    Ok(Read::End)
}

#[derive(Debug, Default)]
pub(super) struct Outbox {
    state: Mutex<OutboxState>,
    changed: Notify,
}

#[derive(Debug, Default)]
struct OutboxState {
    bytes: Vec<u8>,
    is_closed: bool,
}

impl Outbox {
    /// Queues a line. Can be called from any thread.
    pub(super) fn send(&self, line: &impl Serialize) {
        let mut state = self.state.lock();
        let is_first = state.bytes.is_empty();
        // Serializing our own types into a `Vec` cannot fail.
        let _ = serde_json::to_writer(&mut state.bytes, line);
        state.bytes.push(b'\n');
        if is_first {
            self.changed.notify_one();
        }
    }

    pub(super) fn offer(&self, line: &impl Serialize) {
        if self.state.lock().bytes.len() < MAX_BACKLOG {
            self.send(line);
        }
    }

    /// Makes [`Outbox::write`] return after writing the queued lines.
    pub(super) fn close(&self) {
        self.state.lock().is_closed = true;
        self.changed.notify_one();
    }

    /// Writes lines as they are queued. Write errors are ignored: the parent may still be working,
    /// so only closing the input releases its holds.
    pub(super) async fn write(&self, mut output: impl AsyncWrite + Unpin) {
        let mut bytes = Vec::new();
        loop {
            self.changed.notified().await;
            let is_closed = {
                let mut state = self.state.lock();
                std::mem::swap(&mut bytes, &mut state.bytes);
                state.is_closed
            };
            let _ = output.write_all(&bytes).await;
            // On Windows a thread does the writing, and the process must not exit before it is
            // done.
            let _ = output.flush().await;
            bytes.clear();
            if is_closed {
                return;
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_byte_order_mark_is_no_part_of_a_request() {
        let (mut input, mut line) = (BufReader::new("\u{feff}{}\r\n".as_bytes()), Vec::new());
        assert_eq!(read(&mut input, &mut line).await.unwrap(), Read::Line);
        assert_eq!(line.trim_ascii(), b"{}");
    }
}
