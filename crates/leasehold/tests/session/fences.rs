//! The session must not use stale reserved fencing tokens.

use super::*;

/// A server that was restored from old data has forgotten an earlier reservation.
#[tokio::test]
async fn a_local_handover_never_reuses_a_fencing_token() {
    let store = FaultyStore::new();
    store.intercept(Call::Reserve, 1);
    let client = store.builder().ttl(TTL * 1000).quantum(TTL * 1000).build().unwrap();
    let mutex = client.mutex("key").unwrap();
    let guard = mutex.lock().await.unwrap();
    let (first, next) = (guard.fence(), tokio::spawn(async move { mutex.lock().await }));
    tokio::task::yield_now().await;
    drop(guard);
    assert!(with_timeout(next).await.unwrap().unwrap().fence() > first);
    store.wait_for_call(Call::Reserve).await;
}
