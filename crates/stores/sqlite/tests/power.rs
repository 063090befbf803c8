//! What is on disk before a request returns, and so survives a power failure.

use std::time::Duration;

use leasehold_core::{Enter, Place, Terms, Together};
use leasehold_scenes::node::{claim, store, terms};
use leasehold_testbed::{Worker, require, test_name, worker};

use crate::support::{block_on, open, open_with};

const REQUESTS: usize = 40;

/// `task` has the file, the TTL in seconds, and how the locks are requested.
async fn request_locks(task: &str) {
    let [file, ttl, how] = task.split('|').collect::<Vec<_>>()[..] else { panic!("{task}") };
    let ttl = Duration::from_secs(ttl.parse().unwrap());
    let terms = Terms { detached: how != "attached", ..terms(ttl) };
    let store = store(&format!("sqlite:{file}"));
    for number in 0..REQUESTS {
        let claim = claim(&if how == "waiting" { "k".to_owned() } else { number.to_string() });
        if how == "together" {
            let session = store.open(&terms).await.unwrap();
            let entered = store.enter_all(&session, &[claim]).await.unwrap();
            assert!(matches!(entered, Together::Held(_)));
        } else {
            let session = store.open_for(&terms, &claim).await.unwrap();
            let place = store.enter(&session, &claim, Enter::Wait).await.unwrap();
            assert_eq!(matches!(place, Place::Waiting(_)), how == "waiting" && number > 0);
        }
    }
}

#[test]
fn only_a_detached_lock_with_a_long_ttl_is_synced() {
    if let Some(task) = worker::task() {
        return block_on(request_locks(&task));
    }
    let strace = require("strace", "strace");
    for (how, is_synced) in [
        ("600|detached", true),
        ("600|waiting", true),
        ("600|together", true),
        ("30|detached", false),
        ("600|attached", false),
    ] {
        let root = tempfile::tempdir().unwrap();
        let (file, trace) = (root.path().join("l.db"), root.path().join("trace"));
        let output = format!("--output={}", trace.display());
        let program = worker::program();
        let command =
            [strace.to_str().unwrap(), "-f", "--trace=fsync,fdatasync", &output, &program];
        Worker::start_by(&command, &test_name!(), &format!("{}|{how}", file.display())).finish();
        let syncs = std::fs::read_to_string(trace).unwrap().matches("sync(").count();
        assert_eq!(syncs >= REQUESTS, is_synced, "{how}: {syncs}");
    }
}

/// The waiter may have been granted the lock just before the power failure.
#[test]
fn a_detached_waiter_gets_its_full_ttl_after_a_reboot() {
    if let Some(file) = worker::task() {
        return block_on(async {
            let detached = Terms { detached: true, ..terms(Duration::from_hours(24)) };
            let (holder, waiter) =
                (open(file.as_ref()).await, open_with(file.as_ref(), &detached).await);
            holder.acquire(&claim("k")).await;
            waiter.waits(&claim("k")).await;
        });
    }
    let root = tempfile::tempdir().unwrap();
    let file = root.path().join("l.db");
    Worker::start_by(&[&worker::program()], &test_name!(), file.to_str().unwrap()).finish();
    // The short lease of a waiter, soon after the previous boot.
    let reboot = "UPDATE sessions SET expires = 1, ttl = 1 << 60; UPDATE counter SET boot = 'old'";
    rusqlite::Connection::open(&file).unwrap().execute_batch(reboot).unwrap();
    let place = block_on(async { open(&file).await.attempt(&claim("k")).await });
    assert!(matches!(place, Place::Refused(_)), "{place:?}");
}
