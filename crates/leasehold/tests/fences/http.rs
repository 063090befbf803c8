//! `FenceLayer` in front of an axum router, tested over real sockets.

use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex};

use async_trait::async_trait;
use axum::Extension;
use axum::Router;
use axum::routing::{get, put};
use leasehold::fence::http::FenceLayer;
use leasehold::fence::{Ledger, MemoryLedger, SqliteLedger};
use leasehold::{Error, ErrorKind, Fence, Guard};
use leasehold_scenes::fences::{Resource, a_paused_holder_is_refused, numbers};
use leasehold_testbed::{test_name, worker};
use serde_json::{Value, json};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};

/// The values that the handler received, each with its fencing token.
type Written = Arc<Mutex<Vec<(u64, String)>>>;

fn app(layer: FenceLayer, written: Written) -> Router {
    let read = Arc::clone(&written);
    let write = move |Extension(fence): Extension<Fence>, body: String| async move {
        written.lock().unwrap().push((fence.get(), body));
    };
    let read = move || async move {
        read.lock().unwrap().last().map(|(_, value)| value.clone()).unwrap_or_default()
    };
    Router::new()
        .route("/jobs/{id}", put(write).get(read))
        .route("/free", get(async || "free"))
        .layer(layer)
}

/// Serves the app until the runtime shuts down, and returns its address.
async fn serve(layer: FenceLayer, written: Written) -> String {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap().to_string();
    tokio::spawn(async move { axum::serve(listener, app(layer, written)).await });
    address
}

/// Sends a request, and returns the response's status, headers and body.
async fn send(
    address: &str,
    method: &str,
    path: &str,
    fences: &[&str],
    body: &str,
) -> (u16, String, String) {
    let fences: Vec<_> =
        fences.iter().map(|fence| format!("Leasehold-Fence: {fence}\r\n")).collect();
    let fences = fences.concat();
    let request = format!(
        "{method} {path} HTTP/1.1\r\nHost: {address}\r\nConnection: close\r\n{fences}\
         Content-Length: {}\r\n\r\n{body}",
        body.len()
    );
    let mut stream = TcpStream::connect(address).await.unwrap();
    stream.write_all(request.as_bytes()).await.unwrap();
    let mut response = String::new();
    stream.read_to_string(&mut response).await.unwrap();
    let (head, body) = response.split_once("\r\n\r\n").unwrap();
    let status = head.split(' ').nth(1).unwrap().parse().unwrap();
    (status, head.to_lowercase(), body.to_owned())
}

struct Service {
    address: String,
}

impl Resource for Service {
    type Hold = u64;

    async fn open(_lock: &str, address: &str) -> Self {
        Self { address: address.to_owned() }
    }

    fn hold(&self, guard: &Guard) -> u64 {
        guard.fence().get()
    }

    async fn write(&self, hold: &u64, value: &str) -> Result<(), String> {
        let fence = hold.to_string();
        let (status, _, body) = send(&self.address, "PUT", "/jobs/42", &[&fence], value).await;
        if status == 200 { Ok(()) } else { Err(format!("{status} {body}")) }
    }

    async fn read(&self) -> String {
        send(&self.address, "GET", "/jobs/42", &[], "").await.2
    }
}

#[test]
fn a_holder_paused_past_its_lease_is_rejected() {
    let start = || {
        assert!(worker::task().is_none());
        let directory = tempfile::tempdir().unwrap();
        let ledger = Arc::new(SqliteLedger::open(&directory.path().join("fences.db")).unwrap());
        let runtime = tokio::runtime::Runtime::new().unwrap();
        let address = runtime.block_on(serve(FenceLayer::new(ledger), Written::default()));
        let lock = format!("sqlite:{}", directory.path().join("locks.db").display());
        ((directory, runtime), lock, address)
    };
    a_paused_holder_is_refused::<Service, _>(&test_name!(), start, "412");
}

#[tokio::test]
async fn rejections_are_problem_documents() {
    let written = Written::default();
    let layer = FenceLayer::new(Arc::new(MemoryLedger::new(1)));
    let address = serve(layer, Arc::clone(&written)).await;
    let put = async |path, fences: &[&str]| send(&address, "PUT", path, fences, "v").await;
    assert_eq!(put("/jobs/42", &["34"]).await.0, 200);
    assert_eq!(put("/jobs/42", &["34"]).await.0, 200);

    let (status, head, body) = put("/jobs/42", &["33"]).await;
    assert_eq!(status, 412);
    assert!(head.contains("content-type: application/problem+json"), "{head}");
    let problem: Value = serde_json::from_str(&body).unwrap();
    let kind = problem["type"].as_str().unwrap();
    assert_eq!(kind, "urn:leasehold:docs/fences.md#stale-fence");
    let expected = json!({
        "type": kind, "title": "Stale fencing token", "status": 412,
        "detail": "The lock was lost, and another holder has written since. Do not retry.",
        "resource": "/jobs/42", "fence": 33, "token": 33, "greatest": 34,
    });
    assert_eq!(problem, expected);

    for (path, fences, status) in [
        ("/jobs/42", &[][..], 428),
        ("/jobs/42", &["x"], 400),
        ("/jobs/42", &["34", "35"], 400),
        ("/jobs/42", &["34;a=b"], 400),
        // The query does not change the resource.
        ("/jobs/42?again=1", &["33"], 412),
        // The ledger is full, so it cannot track another resource.
        ("/jobs/43", &["1"], 503),
    ] {
        let (actual, _, body) = put(path, fences).await;
        let problem: Value = serde_json::from_str(&body).unwrap();
        assert_eq!((actual, &problem["status"]), (status, &json!(status)), "{path} {fences:?}");
    }
    assert_eq!(written.lock().unwrap().len(), 2, "a rejected request reached the handler");
    // Reads do not need a fencing token.
    assert_eq!(send(&address, "GET", "/jobs/42", &[], "").await.2, "v");
    assert_eq!(send(&address, "GET", "/free", &["x"], "").await.0, 200);
}

/// A ledger that always fails, as if its disk were gone.
#[derive(Debug)]
struct FailingLedger;

#[async_trait]
impl Ledger for FailingLedger {
    async fn advance(&self, _: &str, _: Fence) -> Result<(), Error> {
        Err(Error::new(ErrorKind::Unavailable, "record a fencing token", "/secret is gone"))
    }
}

#[tokio::test]
async fn a_ledger_error_rejects_the_write_and_hides_details() {
    let written = Written::default();
    let address = serve(FenceLayer::new(Arc::new(FailingLedger)), Arc::clone(&written)).await;
    let (status, _, body) = send(&address, "PUT", "/jobs/42", &["34"], "v").await;
    assert_eq!(status, 503);
    let problem: Value = serde_json::from_str(&body).unwrap();
    let kind = problem["type"].as_str().unwrap();
    assert!(kind.ends_with("docs/fences.md#fences-unavailable"), "{kind}");
    assert!(!body.contains("secret"), "{body}");
    assert!(written.lock().unwrap().is_empty());
}

#[tokio::test]
async fn a_callback_can_map_requests_to_resources() {
    let layer = FenceLayer::new(Arc::new(MemoryLedger::new(9)))
        .resource(|parts| parts.uri.path().starts_with("/jobs/").then(|| "jobs".to_owned()));
    let address = serve(layer, Written::default()).await;
    assert_eq!(send(&address, "PUT", "/jobs/1", &["5"], "").await.0, 200);
    assert_eq!(send(&address, "PUT", "/jobs/2", &["4"], "").await.0, 412);
    assert_eq!(send(&address, "GET", "/jobs/2", &[], "").await.0, 428);
    assert_eq!(send(&address, "GET", "/free", &[], "").await.0, 200);
}

/// This only tests the ledgers. Handlers behind the layer may still run out of order.
#[tokio::test(flavor = "multi_thread")]
async fn tokens_accepted_by_a_ledger_never_decrease() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("fences.db");
    let ledgers: [Arc<dyn Ledger>; 2] =
        [Arc::new(MemoryLedger::new(1)), Arc::new(SqliteLedger::open(&path).unwrap())];
    for ledger in ledgers {
        // The greatest token for which `advance` has returned successfully.
        let acknowledged = Arc::new(AtomicU64::new(0));
        let tasks: Vec<_> = (1..=4)
            .map(|seed| {
                let (ledger, acknowledged) = (Arc::clone(&ledger), Arc::clone(&acknowledged));
                tokio::spawn(async move {
                    for token in numbers(seed, 1000).take(60) {
                        let before = acknowledged.load(Ordering::SeqCst);
                        match ledger.advance("r", Fence::new(token)).await {
                            Ok(()) => {
                                assert!(token >= before, "{token} after {before}");
                                acknowledged.fetch_max(token, Ordering::SeqCst);
                            }
                            Err(error) => {
                                let stale = error.stale_fence().expect("stale").clone();
                                assert!(stale.greatest.get() > token, "{stale}");
                            }
                        }
                        tokio::task::yield_now().await;
                    }
                })
            })
            .collect();
        for task in tasks {
            task.await.unwrap();
        }
        let error = ledger.advance("r", Fence::new(0)).await.unwrap_err();
        let greatest = error.stale_fence().unwrap().greatest.get();
        assert_eq!(greatest, acknowledged.load(Ordering::SeqCst));
    }
}
