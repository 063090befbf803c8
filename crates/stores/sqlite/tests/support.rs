//! Sessions, also of workers.

use std::path::Path;
use std::time::Duration;

use leasehold_core::Terms;
use leasehold_scenes::node::{Node, TTL, claim, store, terms};
use leasehold_testbed::{Worker, worker};

/// A store handle of its own for the file, with a session.
pub(crate) async fn open(file: &Path) -> Node {
    open_with(file, &terms(TTL)).await
}

pub(crate) async fn open_with(file: &Path, terms: &Terms) -> Node {
    let store = store(&format!("sqlite:{}", file.display()));
    let session = store.open(terms).await.unwrap();
    Node { store, session }
}

pub(crate) fn block_on<T>(future: impl Future<Output = T>) -> T {
    tokio::runtime::Builder::new_multi_thread()
        .worker_threads(2)
        .enable_all()
        .build()
        .unwrap()
        .block_on(future)
}

/// The only line of a worker whose task is `root`. The worker has a mount namespace of its own, so
/// that its mounts end with it.
pub(crate) fn answer_with_mounts(test: &str, root: &Path) -> String {
    let mut worker = Worker::start_by(
        &["unshare", "--mount", "--propagation", "private", &worker::program()],
        test,
        root.to_str().unwrap(),
    );
    let said = worker.line();
    worker.finish();
    said
}

/// Holds `k` in a file, as the task of a worker. Renews the hold each time the test says so.
pub(crate) fn hold_in_a_worker(file: &str, ttl: Duration, detached: bool) {
    block_on(async {
        let node = open_with(file.as_ref(), &Terms { detached, ..terms(ttl) }).await;
        let claim = claim("k");
        worker::say(&node.acquire(&claim).await.to_string());
        while let Some(said) = worker::hear() {
            assert_eq!(said, "renew");
            worker::say(&format!("{:?}", node.renew(&claim).await));
        }
    });
}

/// Mounts a filesystem for this process and its children only: see [`answer_with_mounts`].
pub(crate) fn mount(arguments: &[&str]) {
    let mounted = std::process::Command::new("mount").args(arguments).status();
    assert!(
        mounted.expect("the test needs mount(8)").success(),
        "the test must be able to mount: run it as root"
    );
}

pub(crate) fn mode(path: &Path) -> u32 {
    use std::os::unix::fs::PermissionsExt as _;
    std::fs::metadata(path).unwrap().permissions().mode() & 0o7777
}
