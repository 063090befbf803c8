//! Tests a server whose clock runs fast, so that its leases expire early.

use std::time::Duration;

use leasehold::{Client, clock};

use crate::node::quiet_client;
use crate::stalls::{at_last, patient, soon};

const TTL: Duration = Duration::from_secs(25);

/// chrony may slew a clock by 8.3 %.
const SLEW_PERCENT: u8 = 8;

/// Asserts that the default drift margin covers a fast clock: no client gets the lock before an
/// unresponsive holder's deadline. `speed_up` receives the percentage.
pub async fn the_margin_covers_a_fast_clock(url: &str, speed_up: impl FnOnce(u8)) {
    speed_up(SLEW_PERCENT);
    let holder = Client::builder().url(&patient(url)).ttl(TTL).detached(true);
    let holder = holder.build().unwrap();
    let guard = soon(holder.mutex("k").unwrap().lock()).await.unwrap();
    let (fence, deadline) = (guard.fence(), guard.deadline());
    let _unrenewed = guard.detach();

    let mutex = quiet_client(url).mutex("k").unwrap();
    let next = soon(async {
        loop {
            if let Some(next) = at_last(async || mutex.try_lock().await).await.unwrap() {
                return next;
            }
            // sleep: a waiter would sleep until the end of the TTL, and not see an early end.
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
    })
    .await;
    assert!(clock::now() >= deadline, "{:?} too early", deadline.since(clock::now()));
    assert!(next.fence() > fence);
}
