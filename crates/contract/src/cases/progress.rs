//! A healthy holder keeps its lock, regardless of its latency and the number of waiters.

use std::sync::Arc;
use std::time::Duration;

use futures::future::join_all;
use leasehold::store::Store;
use leasehold::{Client, Released, clock};
use leasehold_proxy::Direction;

use crate::Bench;
use crate::actor::{claim, client, key, renewable_ttl};
use crate::needs::{Need, lacks};

const ONE_WAY_DELAY: Duration = Duration::from_millis(150);
/// If the machine stalls, the case starts over with leases that are longer by the next factor.
const STRETCHES: [u64; 3] = [1, 2, 4];

/// A register's clients race to write one value, and the nearest would always win. Other stores
/// keep an unbounded queue on the server.
pub(crate) async fn a_distant_holder_survives_many_nearby_waiters(bench: &dyn Bench) {
    let near = bench.handle();
    if near.guarantees().longest_line == usize::MAX {
        return lacks(Need::Register);
    }
    let link = bench.link();
    let Some((far, proxies)) = link.as_ref().and_then(|link| link.proxied_handle()) else {
        return lacks(Need::Link);
    };
    // The short version uses fewer waiters, with shorter TTLs so that they write more often.
    let (count, seconds) = if progress_time().is_some() { (200, 10) } else { (24, 4) };
    let mut handles = Vec::new();
    for _ in 0..count {
        let handle = bench.handle();
        // Connect first, because a driver's CPU-heavy setup would block the holder's threads.
        let _ = handle.inspect(&key("unused")).await;
        handles.push(handle);
    }
    for proxy in proxies {
        proxy.delay(Direction::Requests, ONE_WAY_DELAY);
        proxy.delay(Direction::Replies, ONE_WAY_DELAY);
    }
    for stretch in STRETCHES {
        let ttl = renewable_ttl(&*near, 10 * stretch);
        let mut waiters = Vec::new();
        for handle in &handles {
            waiters.push(client(Arc::clone(handle), renewable_ttl(&*near, seconds * stretch)));
        }
        let (holder, on) = (client(Arc::clone(&far), ttl), format!("k{stretch}"));
        let time = progress_time().unwrap_or(ttl * 3 / 2);
        let Err(slowest) = outlasts(&holder, &waiters, &*near, &on, time).await else { return };
        assert!(
            slowest > ttl / 20,
            "the hold was lost, although the longest stall was {slowest:?}"
        );
    }
    panic!("the hold was lost in every attempt, and the machine stalled each time");
}

/// Holds a key for `time`. If it is lost, returns the longest stall seen by a nearby client.
async fn outlasts(
    holder: &Client,
    waiters: &[Client],
    near: &dyn Store,
    on: &str,
    time: Duration,
) -> Result<(), Duration> {
    const POLL_INTERVAL: Duration = Duration::from_millis(100);
    let guard = holder.mutex(on).expect("invalid mutex").lock().await.expect("failed to lock");
    let mut waits = Vec::new();
    for waiter in waiters {
        let (mutex, guard) = (waiter.mutex(on).expect("invalid mutex"), &guard);
        waits.push(async move {
            let _granted = mutex.lock().await.expect("failed to lock");
            assert!(guard.check().is_err(), "two clients hold the key");
        });
    }
    let (mut slowest, mut was_awaited) = (Duration::ZERO, false);
    let watching = async {
        let end = clock::now() + time;
        while guard.check().is_ok() && clock::now() < end {
            let began = clock::now();
            // sleep: overruns if the machine stalls.
            tokio::time::sleep(POLL_INTERVAL).await;
            was_awaited |= near.is_awaited(&key(on)).await.unwrap_or(false);
            // Measure a write, since only writes may be slow. A register confirms this rejection
            // with one.
            let _ = near.revoke(&key("unused"), &claim("unused").id).await;
            slowest = slowest.max(clock::now().since(began + POLL_INTERVAL));
        }
    };
    tokio::select! {
        () = watching => {}
        _ = join_all(waits) => {}
    }
    guard.check().map_err(|_| slowest)?;
    assert!(was_awaited, "no waiter was queued");
    assert_ne!(guard.release().await.ok(), Some(Released::Lost));
    Ok(())
}

/// How long all attempts of the long version can take, or zero if it was not requested.
pub(crate) fn longest_progress_time() -> Duration {
    STRETCHES.iter().filter_map(|_| progress_time()).sum()
}

/// The duration of the long version of the distant holder case, if requested.
fn progress_time() -> Option<Duration> {
    let seconds = std::env::var("LEASEHOLD_PROGRESS_SECONDS").ok()?;
    Some(Duration::from_secs(seconds.parse().expect("LEASEHOLD_PROGRESS_SECONDS is not a number")))
}
