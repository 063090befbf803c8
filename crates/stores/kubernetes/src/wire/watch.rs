//! Watches Leases, to wake the waiters for a lock when it changes.
//!
//! A watch outlives the wait that started it, because another wait usually follows and each new
//! watch needs a new connection.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use http_body_util::BodyExt as _;
use leasehold_store::ErrorKind;
use leasehold_store::failure::Failure;
use parking_lot::Mutex;
use serde_json::Value as Json;
use tokio::sync::watch;
use tokio::time::{sleep, timeout};

use super::{Verb, Wire, failure};
use crate::lease::Lease;

/// The limit for one store instance. Each watch has its own connection.
const MAX_WATCHES: usize = 256;
/// How long a watch stays open without a waiter.
const IDLE_TIMEOUT: Duration = Duration::from_secs(2);
const WATCH_TIMEOUT_SECS: u32 = 600;
/// If a watch closes sooner, its waiters are only woken after this long, so that they do not spin.
const MIN_WATCH_DURATION: Duration = Duration::from_secs(1);

/// The latest revision that a watch has reported, or `u64::MAX` once it has closed.
type Latest = watch::Sender<Result<u64, Failure>>;

#[derive(Clone, Default)]
pub(crate) struct Watches(Arc<Mutex<HashMap<String, Latest>>>);

impl Watches {
    /// Resolves when the Lease may have a later revision than `seen`.
    pub(crate) async fn changed(
        &self,
        wire: &Arc<Wire>,
        name: &str,
        seen: u64,
    ) -> Result<(), Failure> {
        let (latest, mut reports) = {
            let mut watches = self.0.lock();
            if watches.len() >= MAX_WATCHES && !watches.contains_key(name) {
                let detail = format!("a client can watch at most {MAX_WATCHES} Leases");
                return Err(Failure::new(ErrorKind::Full, detail));
            }
            let latest = watches.entry(name.to_owned()).or_insert_with(|| {
                let latest = Latest::new(Ok(0));
                tokio::spawn(self.clone().run_watch(
                    Arc::clone(wire),
                    name.to_owned(),
                    latest.clone(),
                ));
                latest
            });
            (latest.clone(), latest.subscribe())
        };
        let has = |least: u64| move |now: &Result<u64, _>| !matches!(now, Ok(at) if *at < least);
        if timeout(wire.config.timeout, reports.wait_for(has(seen))).await.is_err() {
            // The watch missed a write that the caller has seen, so its connection may be dead.
            self.remove(name, &latest);
            return Ok(());
        }
        let later = reports.wait_for(has(seen.saturating_add(1))).await;
        later.map_or(Ok(()), |later| later.clone().map(drop))
    }

    async fn run_watch(self, wire: Arc<Wire>, name: String, latest: Latest) {
        let followed = async {
            tokio::join!(stream_revisions(&wire, &name, &latest), sleep(MIN_WATCH_DURATION)).0
        };
        let ended = tokio::select! {
            ended = followed => ended,
            () = unused(&latest) => Ok(()),
        };
        self.remove(&name, &latest);
        latest.send_modify(|latest| *latest = ended.map(|()| u64::MAX));
    }

    fn remove(&self, name: &str, latest: &Latest) {
        let mut watches = self.0.lock();
        if watches.get(name).is_some_and(|current| current.same_channel(latest)) {
            watches.remove(name);
        }
    }
}

async fn unused(latest: &Latest) {
    loop {
        latest.closed().await;
        sleep(IDLE_TIMEOUT).await;
        if latest.is_closed() {
            return;
        }
    }
}

/// Reports each revision of the Lease, starting from the current state (version 0).
///
/// It does not start from the version that the caller saw, because the server may have discarded
/// that version, and would then reject it every time.
async fn stream_revisions(wire: &Wire, name: &str, latest: &Latest) -> Result<(), Failure> {
    let query = format!(
        "?watch=true&resourceVersion=0&timeoutSeconds={WATCH_TIMEOUT_SECS}\
         &fieldSelector=metadata.name%3D{name}"
    );
    let path = wire.path_of_leases(&query).await?;
    let (response, connection) = wire.send(Verb::Watch, &path, None).await?;
    if !response.status().is_success() {
        let response = wire.read(Verb::Watch, response, &connection).await?;
        return Err(wire.rejection(Verb::Watch, &response).await);
    }
    let (mut body, mut unread) = (response.into_body(), Vec::new());
    while let Some(frame) = body.frame().await {
        unread.extend(frame.map_err(failure::connection_lost)?.into_data().unwrap_or_default());
        while let Some(end) = unread.iter().position(|byte| *byte == b'\n') {
            let mut event: Json = serde_json::from_slice(&unread[..end]).unwrap_or_default();
            unread.drain(..=end);
            let lease = event.get_mut("object").map(Json::take).and_then(Lease::new);
            // An event without a Lease is an error, and is always the last one.
            let Some(revision) = lease.and_then(|lease| lease.revision()) else { return Ok(()) };
            latest.send_modify(|latest| *latest = Ok(revision));
        }
    }
    Ok(())
}
