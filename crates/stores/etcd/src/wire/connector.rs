//! Opens TCP connections to one member.

use std::io;
use std::task::{Context, Poll};
use std::time::Duration;

use futures::future::{BoxFuture, FutureExt};
use http::Uri;
use hyper_util::rt::TokioIo;
use leasehold_store::pace::Pace;
use leasehold_store::reach;
use leasehold_store::url::Member;
use tokio::net::TcpStream;
use tower_service::Service;

/// Connects to whichever of a member's addresses responds. The URI is not used, because it cannot
/// contain an IPv6 zone.
#[derive(Debug, Clone)]
pub(super) struct Connector {
    pub(super) member: Member,
    pub(super) pace: Pace,
    /// How long to wait for the backoff before failing, unless `Wire::shorten_backoff` is in
    /// effect.
    pub(super) max_backoff: Duration,
}

impl Service<Uri> for Connector {
    type Response = TokioIo<TcpStream>;
    type Error = io::Error;
    type Future = BoxFuture<'static, io::Result<Self::Response>>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, _: Uri) -> Self::Future {
        let Self { member: Member { host, port }, pace, max_backoff } = self.clone();
        let connecting = async move {
            if !pace.turn(max_backoff).await {
                return Err(io::Error::other("its recent connections did not serve any request"));
            }
            let stream = reach::tcp(&host, port).await;
            if stream.as_ref().is_err_and(|it| it.kind() == io::ErrorKind::ConnectionRefused) {
                // These attempts are cheap, so skip the backoff to detect a restart immediately.
                pace.reset();
            }
            stream.map(TokioIo::new)
        };
        connecting.boxed()
    }
}
