//! Lock spans have the fields documented in `docs/traces.md`.

use std::time::Duration;

use leasehold::{Client, Released};
use tracing::subscriber::{DefaultGuard, set_default};
use tracing_subscriber::fmt::format::FmtSpan;

use crate::errors::Log;

/// Writes this thread's spans to `log` as they close.
fn capture_spans(log: &Log) -> DefaultGuard {
    let writer = log.clone();
    let subscriber = tracing_subscriber::fmt()
        .with_ansi(false)
        .with_span_events(FmtSpan::CLOSE)
        .with_writer(move || writer.clone());
    set_default(subscriber.finish())
}

#[tokio::test]
async fn a_wait_span_records_a_local_handover() {
    let log = Log::default();
    let _subscriber = capture_spans(&log);
    let client = Client::builder().url("memory:").quantum(Duration::from_mins(1)).build().unwrap();
    let mutex = client.mutex("k").unwrap();
    let first = mutex.lock().await.unwrap();
    let second = tokio::spawn(async move { mutex.lock().await });
    tokio::task::yield_now().await;
    assert_eq!(first.release().await.unwrap(), Released::Held);
    let _second = second.await.unwrap().unwrap();
    let text = log.text();
    let outcomes = text.split(r#" outcome=""#).skip(1).filter_map(|rest| rest.split('"').next());
    assert_eq!(outcomes.collect::<Vec<_>>(), ["granted", "passed_on"], "{text}");
}

#[tokio::test]
async fn a_lost_holds_span_records_the_cause() {
    let log = Log::default();
    let _subscriber = capture_spans(&log);
    let client = Client::open("memory:").unwrap();
    let guard = client.mutex("k").unwrap().lock().await.unwrap();
    let line = client.store().inspect(guard.key()).await.unwrap();
    let claim = line.holders[0].claim.unwrap();
    assert!(client.store().revoke(guard.key(), &claim).await.unwrap());
    guard.lost().await;
    assert_eq!(guard.release().await.unwrap(), Released::Lost);
    let text = log.text();
    assert!(text.contains(r#" lost="somebody broke the lock"#), "{text}");
}

#[tokio::test]
async fn a_failed_waits_span_records_the_error_type() {
    let log = Log::default();
    let _subscriber = capture_spans(&log);
    let client = Client::open("memory:").unwrap();
    let _held = client.semaphore("k", 2).unwrap().acquire().await.unwrap();
    assert!(!log.text().contains("error.type"), "{}", log.text());
    let error = client.semaphore("k", 3).unwrap().acquire().await.unwrap_err();
    let text = log.text();
    assert!(text.contains(&format!(" error.type={:?} ", error.kind())), "{text}");
}
