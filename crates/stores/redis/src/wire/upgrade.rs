//! Removes the TTLs that releases before 0.3.0 gave to records and freezes, so that they cannot be
//! evicted. Other locks are converted when they are next used (`inherit.lua`).
//!
//! This takes one `SCAN` of the server, whose progress is stored so that any client can resume it.

use std::time::Duration;

use ::redis::cmd;
use futures::stream::{self, StreamExt as _, TryStreamExt as _};

use super::super::keys;
use super::failure::{Failure, within};
use super::link::Wire;
use super::route::Route;
use super::scripts;
use super::value::decode;

const DONE: &str = "done";

/// A scan that found old data is repeated after this long, because old clients may still be writing.
const REPEAT_AFTER: Duration = Duration::from_mins(5);

/// The pause between steps, which leaves the server to other requests.
const PAUSE: Duration = Duration::from_millis(5);

const MAX_CONCURRENT_SCRIPTS: usize = 16;

fn key_of_progress(key_of_life: &str) -> String {
    format!("{key_of_life}:upgrade")
}

/// Returns [`DONE`], or the cursor followed by `+` if the scan has found old data. The cursor
/// is missing while the next scan is not due.
async fn progress(wire: &Wire, key: &str) -> Result<String, Failure> {
    let stored: Option<String> = decode(wire.send(cmd("GET").arg(key).take()).await?)?;
    Ok(stored.unwrap_or_else(|| "0".to_owned()))
}

pub(super) async fn is_done(wire: &Wire, key_of_life: &str) -> bool {
    progress(wire, &key_of_progress(key_of_life)).await.is_ok_and(|progress| progress == DONE)
}

/// Continues the scan to its end. Returns whether no further scan is needed.
pub(super) async fn resume(route: &Route) -> Result<bool, Failure> {
    let (wire, timeout) = (&route.live.wire, route.live.config.timeout);
    let key = key_of_progress(&within(timeout, route.live.life()).await?.key);
    loop {
        let stored = within(timeout, progress(wire, &key)).await?;
        let Ok(cursor) = stored.trim_end_matches('+').parse() else { return Ok(stored == DONE) };
        let (next, names) = match within(timeout, wire.scan(cursor, "leasehold:{*}:*")).await {
            // This user may not scan, but another one may.
            Err(failure) if !failure.kind.is_transient() => return Ok(true),
            step => step?,
        };
        let converting = stream::iter(names).map(|name| within(timeout, convert(route, name)));
        let has_converted = converting
            .buffer_unordered(MAX_CONCURRENT_SCRIPTS)
            .try_fold(stored.ends_with('+'), |any, one| std::future::ready(Ok(any || one)))
            .await?;
        let mut set = cmd("SET");
        match (next, has_converted) {
            (0, false) => set.arg(&key).arg(DONE),
            (0, true) => set.arg(&key).arg("+").arg("EX").arg(REPEAT_AFTER.as_secs()),
            (_, false) => set.arg(&key).arg(next),
            (_, true) => set.arg(&key).arg(format!("{next}+")),
        };
        within(timeout, wire.send(set)).await?;
        if next == 0 {
            return Ok(!has_converted);
        }
        tokio::time::sleep(PAUSE).await;
    }
}

async fn convert(route: &Route, name: Vec<u8>) -> Result<bool, Failure> {
    if let Some(key) = keys::beside_as("record", &name) {
        return decode(
            route.run(&scripts::CONVERT, &keys::record_and_index(&key), &[""; 0]).await?,
        );
    }
    // A queued freeze may have outlived the key's metadata.
    match keys::beside_as("meta", &name).or_else(|| keys::beside_as("line", &name)) {
        Some(key) => route.sweep_lock(&key).await,
        None => Ok(false),
    }
}
