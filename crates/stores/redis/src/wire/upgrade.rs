//! Removes the TTLs that releases before 0.3.0 gave to records and freezes, so that they cannot be
//! evicted. Other locks are converted when they are next used (`inherit.lua`).
//!
//! This takes one `SCAN` of the server, whose progress is stored so that any client can resume it.

use std::sync::Arc;
use std::time::Duration;

use ::redis::cmd;
use futures::stream::{self, StreamExt as _, TryStreamExt as _};

use super::super::keys;
use super::failure::{Failure, within};
use super::link::Wire;
use super::live::Live;
use super::route::Route;
use super::scripts;
use super::value::decode;

const DONE: &str = "done";

/// A scan that found old data is repeated after this long, because old clients may still be writing.
const REPEAT_AFTER: Duration = Duration::from_mins(5);

/// The pause between steps, which leaves the server to other requests.
const PAUSE: Duration = Duration::from_millis(5);

const MAX_CONCURRENT_SCRIPTS: usize = 16;

/// The SHA-1 of the script that acquires a lock in releases 0.2.0 to 0.2.4, each without and with
/// the `quarantine` option. A server keeps a script until it restarts or runs `SCRIPT FLUSH`.
const OLD_SCRIPTS: [&str; 10] = [
    "875a54294f8a0bb47810707a58271b21d0cf19be",
    "fa8f56e344d0cb683213ab3a1cb73a8f540119fb",
    "e5f8d8942d8fc818baba0b8c9fd40dc481a38061",
    "4fbcdad41ab7a631b1624588de1c8d812e5da2cb",
    "55e0c38fccc4e08a77af9efa3d2d180c57b63f8c",
    "40271d37a8e0b3038b8f1c3574424bb06254e40f",
    "c7ac80910d2137acba04f0a96202889e07dd53c0",
    "c8fdcea92bd09a8d7a5757b2df289e330aa3d9a3",
    "7c80ae8b18f80b10077f95bbb9c69438def84626",
    "e9c40d547a76580f4a4d0bef4ac4f391366380ca",
];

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

/// Whether the server may have locks in format 1, which are in no index. An old client can also
/// arrive after the last scan, but then it leaves its scripts behind.
pub(super) async fn may_have_old_locks(live: &Arc<Live>) -> Result<bool, Failure> {
    // A user who may not write cannot record a new life.
    let Ok(current) = live.life().await else { return Ok(true) };
    let exists = cmd("SCRIPT").arg("EXISTS").arg(&OLD_SCRIPTS[..]).take();
    let (is_done, cached) =
        futures::join!(is_done(&live.wire, &current.key), live.wire.send_optional(exists));
    let cached = cached?.map(decode::<Vec<bool>>).transpose()?;
    Ok(!is_done || cached.is_none_or(|cached| cached.contains(&true)))
}

/// Continues the scan to its end, if one is due. Returns `false` if this user may not scan.
pub(super) async fn resume(route: &Route) -> Result<bool, Failure> {
    let (wire, timeout) = (&route.live.wire, route.live.config.timeout);
    let key = key_of_progress(&within(timeout, route.live.life()).await?.key);
    loop {
        let stored = within(timeout, progress(wire, &key)).await?;
        let Ok(cursor) = stored.trim_end_matches('+').parse() else { return Ok(true) };
        let (next, names) = match within(timeout, wire.scan(cursor, "leasehold:{*}:*")).await {
            // This user may not scan, but another one may.
            Err(failure) if !failure.kind.is_transient() => return Ok(false),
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
            return Ok(true);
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
