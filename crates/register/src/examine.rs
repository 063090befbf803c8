//! The checks that `leasehold doctor` runs on every register backend: clock skew, and whether
//! conditional writes are atomic.

use std::time::Duration;

use futures::future::join_all;
use leasehold_core::Key;
use leasehold_core::register::{Pace, RegisterState, Timestamp};
use leasehold_store::failure::Failure;
use leasehold_store::findings::{Examined, Finding};
use leasehold_store::{ErrorKind, clock};
use parking_lot::Mutex;

use crate::format::{self, Nonces};
use crate::register::{Loaded, Profile, Register, Swapped, Value};
use crate::service::nonce;
use crate::throttle::retry_if_throttled;

/// Every run reuses this key, because some services cannot delete it.
const RACE_KEY: &str = "leasehold:doctor";
const CONCURRENT_WRITES: usize = 8;

/// Measures a server, compares the timestamps in its responses, and races eight conditional writes.
/// Call this from a backend's [`Examine`](leasehold_store::findings::Examine) implementation, and
/// add the backend's own findings.
///
/// The race writes the key `leasehold:doctor`, and deletes it if the service allows that.
#[expect(clippy::missing_panics_doc, reason = "the key is a valid constant")]
pub async fn examine<R: Register>(
    register: &R,
    server: Examined,
) -> Result<(Examined, Vec<Finding>), Failure> {
    let key = Key::new(RACE_KEY).expect("a valid key");
    let (server, mut findings) = examine_clocks(register, &key, server).await?;
    findings.insert(1, judge_race(race(register, &key).await));
    Ok((server, findings))
}

/// Runs the read-only part of [`examine`] on `key`, for users whose access is limited to that key.
pub async fn examine_clocks<R: Register>(
    register: &R,
    key: &Key,
    server: Examined,
) -> Result<(Examined, Vec<Finding>), Failure> {
    let profile = register.profile();
    let stamps = Mutex::new(Vec::new());
    let exchange = || async {
        let sent = clock::now();
        let time = register.read(key).await?.time;
        stamps.lock().push(Timestamp { time: time.into(), sent, answered: clock::now() });
        Ok::<_, Failure>(Some(time.0))
    };
    let mut server = server.measure(exchange).await?;
    if let Some(offset) = &mut server.clock {
        // The server rounds its time down.
        let half = profile.resolution / 2;
        offset.ahead_micros += i64::try_from(half.as_micros()).unwrap_or_default();
        offset.uncertainty += half;
    }
    let line = format!(
        "A key's queue holds at most {} entries, including holders. Additional requests wait \
         outside the queue in no particular order, and so may new requests while the service is \
         slow.",
        profile.longest_line
    );
    let skew = judge_skew(&stamps.into_inner(), &profile);
    Ok((server, vec![skew, Finding::note("line", line)]))
}

/// The largest difference between two timestamps that latency and rounding cannot explain.
fn spread(stamps: &[Timestamp], resolution: Duration) -> Duration {
    let pairs = stamps.iter().flat_map(|one| stamps.iter().map(move |other| (one, other)));
    let ahead = pairs.map(|(one, other)| {
        // With a single clock, `one` would be less than `other` plus the time between them.
        let (later, earlier) = (one.answered.since(other.sent), other.sent.since(one.answered));
        (one.time + earlier * 9 / 10).saturating_sub(other.time + resolution + later * 11 / 10)
    });
    ahead.max().unwrap_or_default()
}

fn judge_skew(stamps: &[Timestamp], profile: &Profile) -> Finding {
    let (spread, skew) = (spread(stamps, profile.resolution), profile.skew);
    if spread <= skew {
        let says = format!(
            "The timestamps in {} responses agree within the `skew` of {skew:?}. A larger \
             difference between the service's own servers and proxies, or a clock that jumps \
             forward, can result in two holders.",
            stamps.len()
        );
        return Finding::fine("skew", says);
    }
    let says = format!(
        "The timestamps in the responses differ by at least {spread:.1?}, which exceeds the \
         `skew` of {skew:?}. A client can take a lock that its holder still considers valid."
    );
    let enough = spread.as_secs() * 2 + 2;
    Finding::danger("skew", says)
        .change(format!("synchronize the service's clocks, or add ?skew={enough}s to the URL"))
}

/// Returns the most writes that succeeded with the same condition, over two races. The first race
/// creates the key if it is missing, and the second updates it.
async fn race<R: Register>(register: &R, key: &Key) -> Result<usize, Failure> {
    register.prepare().await?;
    let (mut max_winners, mut last) = (0, None);
    for _ in 0..2 {
        let Loaded { stored, time } = register.read(key).await?;
        let expected = stored.map(|stored| stored.version);
        let state = RegisterState { written: time.into(), ..RegisterState::default() };
        let write = || async {
            let nonces = Nonces::default().with(nonce()?, None);
            let text = format::encode(key, &state, &nonces, |_| Pace::default());
            retry_if_throttled(|| register.swap(key, expected.as_ref(), Value::new(&text, time)))
                .await
        };
        let (mut winners, mut failed) = (0, None);
        for swapped in join_all((0..CONCURRENT_WRITES).map(|_| write())).await {
            match swapped {
                Ok(Swapped::Written { version, .. }) => {
                    (winners, last) = (winners + 1, Some(version));
                }
                Ok(Swapped::Conflict) => {}
                Err(failure) => failed = Some(failure),
            }
        }
        max_winners = max_winners.max(winners);
        if let Some(failure) = failed.filter(|_| max_winners == 0) {
            return Err(failure);
        }
    }
    if let Some(version) = last {
        // Delete permission is optional.
        let _ = register.delete(key, &version).await;
    }
    Ok(max_winners)
}

fn judge_race(winners: Result<usize, Failure>) -> Finding {
    match winners {
        Ok(1) => {
            Finding::fine("race", "Exactly one of eight writes with the same condition succeeded.")
        }
        Ok(0) => {
            Finding::unknown("race", "None of eight writes with the same condition succeeded.")
        }
        Ok(winners) => {
            let says = format!(
                "{winners} of eight writes with the same condition succeeded, so several clients \
                 can hold a lock at the same time."
            );
            Finding::danger("race", says).change("a service with atomic conditional writes")
        }
        Err(failure) => {
            let says = format!("Conditional writes could not be tested: {}.", failure.in_full());
            let is_unsupported = failure.kind == ErrorKind::Unsupported;
            if is_unsupported {
                Finding::danger("race", says)
            } else {
                Finding::unknown("race", says)
            }
        }
    }
}
