//! A stream wrapper that gives prepared statements globally unique names.
//!
//! Every instance of the driver names its statements `s0`, `s1` and so on. If an undetected pooler
//! routed a request to another client's backend, it would execute that client's statement. With 128
//! random bits before each name, that backend rejects the request instead, with no effect.

use std::io;
use std::pin::Pin;
use std::task::{Context, Poll, ready};

use futures::future::{BoxFuture, FutureExt as _};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio_postgres::tls::{ChannelBinding, TlsConnect, TlsStream};

const SSL_REQUEST_CODE: [u8; 4] = 80_877_103_u32.to_be_bytes();

pub(super) struct UniqueNames<S> {
    stream: S,
    prefix: String,
    /// Whether the startup message was sent. Only later messages begin with a type byte.
    began: bool,
    partial: Vec<u8>,
    /// Complete messages that have not been written yet.
    ready: Vec<u8>,
}

impl<S> UniqueNames<S> {
    pub(super) fn new(stream: S, prefix: String) -> Self {
        Self { stream, prefix, began: false, partial: Vec::new(), ready: Vec::new() }
    }

    fn rewrite(&mut self, bytes: &[u8]) {
        self.partial.extend_from_slice(bytes);
        let mut rest = self.partial.as_slice();
        while let Some(length) = length(rest, self.began) {
            let (message, after) = rest.split_at(length);
            match name(message).filter(|_| self.began) {
                Some(name) => {
                    let longer = length - 1 + self.prefix.len();
                    self.ready.push(message[0]);
                    self.ready.extend(u32::try_from(longer).unwrap_or(u32::MAX).to_be_bytes());
                    self.ready.extend_from_slice(&message[5..name]);
                    self.ready.extend_from_slice(self.prefix.as_bytes());
                    self.ready.extend_from_slice(&message[name..]);
                }
                None => self.ready.extend_from_slice(message),
            }
            self.began = self.began || !message.ends_with(&SSL_REQUEST_CODE);
            rest = after;
        }
        self.partial.drain(..self.partial.len() - rest.len());
    }
}

/// The length of the first message, if it is complete.
fn length(bytes: &[u8], has_type: bool) -> Option<usize> {
    let (_, rest) = bytes.split_at_checked(usize::from(has_type))?;
    let length = usize::try_from(u32::from_be_bytes(*rest.first_chunk()?)).ok()?;
    (rest.len() >= length).then_some(usize::from(has_type) + length)
}

/// The offset of the statement name in a message, or `None` if it is absent or empty.
fn name(message: &[u8]) -> Option<usize> {
    const BODY: usize = 5;
    let at = match (message[0], message.get(BODY)?) {
        // Parse starts with the name. It follows the portal name in Bind, and a kind byte in
        // Describe and Close.
        (b'P', _) => BODY,
        (b'B', _) => BODY + message[BODY..].iter().position(|byte| *byte == 0)? + 1,
        (b'D' | b'C', b'S') => BODY + 1,
        _ => return None,
    };
    (*message.get(at)? != 0).then_some(at)
}

impl<S: AsyncWrite + Unpin> UniqueNames<S> {
    fn poll_send(&mut self, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        while !self.ready.is_empty() {
            let sent = ready!(Pin::new(&mut self.stream).poll_write(context, &self.ready))?;
            if sent == 0 {
                return Poll::Ready(Err(io::ErrorKind::WriteZero.into()));
            }
            self.ready.drain(..sent);
        }
        Poll::Ready(Ok(()))
    }
}

impl<S: AsyncWrite + Unpin> AsyncWrite for UniqueNames<S> {
    fn poll_write(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        ready!(self.poll_send(context))?;
        self.rewrite(bytes);
        // `poll_flush` sends whatever the stream does not accept now.
        if let Poll::Ready(Err(error)) = self.poll_send(context) {
            return Poll::Ready(Err(error));
        }
        Poll::Ready(Ok(bytes.len()))
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        ready!(self.poll_send(context))?;
        Pin::new(&mut self.stream).poll_flush(context)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        ready!(self.poll_send(context))?;
        Pin::new(&mut self.stream).poll_shutdown(context)
    }
}

impl<S: AsyncRead + Unpin> AsyncRead for UniqueNames<S> {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_read(context, buffer)
    }
}

impl<S: TlsStream + Unpin> TlsStream for UniqueNames<S> {
    fn channel_binding(&self) -> ChannelBinding {
        self.stream.channel_binding()
    }
}

/// Inserts TLS underneath [`UniqueNames`], which needs to see plaintext.
pub(super) struct InnerTls<T>(pub(super) T);

impl<S, T> TlsConnect<UniqueNames<S>> for InnerTls<T>
where
    T: TlsConnect<S>,
    T::Future: Send + 'static,
{
    type Stream = UniqueNames<T::Stream>;
    type Error = T::Error;
    type Future = BoxFuture<'static, Result<Self::Stream, Self::Error>>;

    fn connect(self, plain: UniqueNames<S>) -> Self::Future {
        let UniqueNames { stream, prefix, .. } = plain;
        self.0.connect(stream).map(|stream| Ok(UniqueNames::new(stream?, prefix))).boxed()
    }
}

#[cfg(test)]
mod tests {
    use tokio::io::AsyncWriteExt as _;

    use super::*;

    fn message(kind: u8, body: &[u8]) -> Vec<u8> {
        let length = u32::try_from(body.len() + 4).unwrap().to_be_bytes();
        [&[kind], &length[..], body].concat()
    }

    #[tokio::test]
    async fn each_name_gets_the_prefix_and_nothing_else_changes() {
        let asks = [&8_u32.to_be_bytes()[..], &SSL_REQUEST_CODE].concat();
        let login = [&9_u32.to_be_bytes()[..], &[0, 3, 0, 0], b"S"].concat();
        let pairs = [
            (asks.clone(), asks),
            (login.clone(), login),
            (message(b'P', b"s1\0SELECT\0\0\0"), message(b'P', b"xys1\0SELECT\0\0\0")),
            (message(b'B', b"\0s1\0\0\0\0\0"), message(b'B', b"\0xys1\0\0\0\0\0")),
            (message(b'B', b"p\0s1\0"), message(b'B', b"p\0xys1\0")),
            (message(b'D', b"Ss1\0"), message(b'D', b"Sxys1\0")),
            (message(b'C', b"Ss1\0"), message(b'C', b"Sxys1\0")),
            (message(b'D', b"Ps1\0"), message(b'D', b"Ps1\0")),
            (message(b'P', b"\0SELECT\0\0\0"), message(b'P', b"\0SELECT\0\0\0")),
            (message(b'B', b"\0\0\0\0\0\0"), message(b'B', b"\0\0\0\0\0\0")),
            (message(b'Q', b"s1\0"), message(b'Q', b"s1\0")),
            (message(b'S', b""), message(b'S', b"")),
        ];
        let (written, expected): (Vec<_>, Vec<_>) = pairs.into_iter().unzip();
        let (written, expected) = (written.concat(), expected.concat());
        for size in 1..written.len() {
            let mut names = UniqueNames::new(Vec::new(), "xy".to_owned());
            for part in written.chunks(size) {
                names.write_all(part).await.unwrap();
            }
            names.flush().await.unwrap();
            assert_eq!(names.stream, expected, "in parts of {size}");
        }
    }
}
