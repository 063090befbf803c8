//! A healthy holder keeps its lock, however far it is from the server and however many wait.

use std::sync::Arc;
use std::time::Duration;

use futures::future::join_all;
use leasehold::store::Store;
use leasehold::{Client, Released, clock};
use leasehold_proxy::Direction;

use crate::Bench;
use crate::actor::{claim, client, key, lease};
use crate::needs::{Need, lacks};

const ONE_WAY: Duration = Duration::from_millis(150);

/// The clients of a register compete for one value, and the nearest one would always win. Other
/// stores keep the line at the server, and have no bound for it.
pub(crate) async fn a_far_holder_outlasts_many_near_waiters(bench: &dyn Bench) {
    let near = bench.handle();
    if near.guarantees().longest_line == usize::MAX {
        return lacks(Need::Register);
    }
    let link = bench.link();
    let Some((far, proxies)) = link.as_ref().and_then(|link| link.proxied_handle()) else {
        return lacks(Need::Link);
    };
    // In the short form, fewer waiters write as often.
    let (count, seconds) = if progress_time().is_some() { (200, 10) } else { (24, 4) };
    let mut handles = Vec::new();
    for _ in 0..count {
        let handle = bench.handle();
        // A driver may compute for long when it connects, on the threads of the holder.
        let _ = handle.inspect(&key("unused")).await;
        handles.push(handle);
    }
    for proxy in proxies {
        proxy.delay(Direction::Requests, ONE_WAY);
        proxy.delay(Direction::Replies, ONE_WAY);
    }
    // If the machine stalls, the scene begins again with longer leases.
    for stretch in [1, 2, 4] {
        let ttl = lease(&*near, 10 * stretch);
        let mut waiters = Vec::new();
        for handle in &handles {
            waiters.push(client(Arc::clone(handle), lease(&*near, seconds * stretch)));
        }
        let (holder, on) = (client(Arc::clone(&far), ttl), format!("k{stretch}"));
        let time = progress_time().unwrap_or(ttl * 3 / 2);
        let Err(slowest) = outlasts(&holder, &waiters, &*near, &on, time).await else { return };
        assert!(slowest > ttl / 20, "the hold was lost; no near request took over {slowest:?}");
    }
    panic!("the hold was lost in each scene, and the machine stalled each time");
}

/// Holds a key for `time`. After a loss, returns the longest stall of requests near the server.
async fn outlasts(
    holder: &Client,
    waiters: &[Client],
    near: &dyn Store,
    on: &str,
    time: Duration,
) -> Result<(), Duration> {
    const PAUSE: Duration = Duration::from_millis(100);
    let guard = holder.mutex(on).expect("a mutex").lock().await.expect("locks");
    let mut waits = Vec::new();
    for waiter in waiters {
        let (mutex, guard) = (waiter.mutex(on).expect("a mutex"), &guard);
        waits.push(async move {
            let _granted = mutex.lock().await.expect("locks");
            assert!(guard.check().is_err(), "two clients hold the key");
        });
    }
    let (mut slowest, mut was_awaited) = (Duration::ZERO, false);
    let watching = async {
        let end = clock::now() + time;
        while guard.check().is_ok() && clock::now() < end {
            let began = clock::now();
            // sleep: a stall of the machine makes it longer.
            tokio::time::sleep(PAUSE).await;
            was_awaited |= near.is_awaited(&key(on)).await.unwrap_or(false);
            // A register confirms this refusal by a write, and only writes may be slow.
            let _ = near.revoke(&key("unused"), &claim("unused").id).await;
            slowest = slowest.max(clock::now().since(began + PAUSE));
        }
    };
    tokio::select! {
        () = watching => {}
        _ = join_all(waits) => {}
    }
    guard.check().map_err(|_| slowest)?;
    assert!(was_awaited, "no waiter stood in line");
    assert_ne!(guard.release().await.ok(), Some(Released::Lost));
    Ok(())
}

/// How long the long form of the case about a far holder lasts.
pub(crate) fn progress_time() -> Option<Duration> {
    let seconds = std::env::var("LEASEHOLD_PROGRESS_SECONDS").ok()?;
    Some(Duration::from_secs(seconds.parse().expect("LEASEHOLD_PROGRESS_SECONDS is a number")))
}
