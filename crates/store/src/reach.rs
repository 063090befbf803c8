//! Connects to a server that has several addresses, some of which may be unresponsive.

use std::io;
use std::time::Duration;

use futures::stream::{FuturesUnordered, StreamExt};
use tokio::net::{TcpStream, lookup_host};

mod port;

pub use port::Port;

/// How long an attempt runs before the next address is tried too (RFC 8305, section 5).
const CONNECTION_ATTEMPT_DELAY: Duration = Duration::from_millis(250);

/// Connects to any responsive address of `host`. The caller is responsible for the timeout.
pub async fn tcp(host: &str, port: u16) -> io::Result<TcpStream> {
    let addresses: Vec<_> = lookup_host((host, port)).await?.collect();
    let stream = race(addresses, leasehold_system::net::connect).await.map_err(|failures| {
        let none = || {
            io::Error::new(io::ErrorKind::NotFound, "the host name did not resolve to an address")
        };
        failures.into_iter().next().unwrap_or_else(none)
    })?;
    stream.set_nodelay(true)?;
    Ok(stream)
}

/// Tries the candidates in order and returns the first success, dropping the other attempts.
///
/// The next candidate starts when an earlier one fails or has had no result for 250 ms.
///
/// # Errors
///
/// If every candidate fails, returns the failures in the order that they occurred.
pub async fn race<C, T, E, F>(
    candidates: impl IntoIterator<Item = C>,
    attempt: impl Fn(C) -> F,
) -> Result<T, Vec<E>>
where
    F: Future<Output = Result<T, E>>,
{
    let mut candidates = candidates.into_iter().peekable();
    let mut running = FuturesUnordered::new();
    let mut failures = Vec::new();
    loop {
        running.extend(candidates.next().map(&attempt));
        if running.is_empty() {
            return Err(failures);
        }
        let more = candidates.peek().is_some();
        tokio::select! {
            biased;
            Some(outcome) = running.next() => match outcome {
                Ok(found) => return Ok(found),
                Err(failure) => failures.push(failure),
            },
            () = tokio::time::sleep(CONNECTION_ATTEMPT_DELAY), if more => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use std::future::pending;

    use super::*;

    #[tokio::test]
    async fn a_candidate_that_is_silent_holds_nobody_up() {
        let attempt = |at: u32| async move {
            match at {
                0 => pending::<Result<u32, u32>>().await,
                1 => Err(at),
                _ => Ok(at),
            }
        };
        assert_eq!(race([0, 1, 2, 3], attempt).await, Ok(2));
        assert_eq!(race([1, 1], attempt).await, Err(vec![1, 1]));
        assert_eq!(race([], attempt).await, Err(vec![]));
    }

    #[tokio::test]
    async fn the_first_candidate_is_asked_alone_if_it_answers() {
        let asked = std::cell::Cell::new(0);
        let attempt = |at: u32| {
            asked.set(asked.get() + 1);
            async move { Ok::<_, ()>(at) }
        };
        assert_eq!((race([7, 8], attempt).await, asked.get()), (Ok(7), 1));
    }

    #[tokio::test]
    async fn an_address_with_a_zone_is_reached() {
        let listener = tokio::net::TcpListener::bind("[::1]:0").await.unwrap();
        let port = listener.local_addr().unwrap().port();
        tcp("::1%1", port).await.unwrap();
    }
}
