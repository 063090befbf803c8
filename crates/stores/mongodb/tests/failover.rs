//! A replica set whose members fail.

use std::time::Duration;

use leasehold::{Key, Result, Severity};
use leasehold_mongodb::Collection;
use leasehold_register::{Register as _, ServerTime, Swapped, Value};
use leasehold_testbed::Mongodb;

use crate::client;

/// Asks until the set has a primary that answers.
async fn at_last<T>(ask: impl AsyncFn() -> Result<T>) -> T {
    let asking = async {
        loop {
            match ask().await {
                Ok(answer) => return answer,
                Err(error) => assert!(error.is_transient(), "{error:?}"),
            }
            // sleep: no event tells of the end of the election.
            tokio::time::sleep(Duration::from_millis(100)).await;
        }
    };
    tokio::time::timeout(Duration::from_mins(2), asking).await.expect("a primary answers")
}

/// One test has all cases, because three servers take long to start.
#[tokio::test(flavor = "multi_thread")]
async fn a_failover_forgets_no_grant_and_no_fence() {
    let set = Mongodb::replica_set();
    // These options would lose grants, if they counted.
    let url = format!("{}?replicaSet=locks&w=1&readPreference=secondary", set.url());
    let (alice, bob) = (client(&url), client(&url));
    let guard = alice.mutex("k").unwrap().lock().await.unwrap();
    let found = at_last(async || alice.examine("").await).await;
    assert!(found.about("members").map(|it| it.severity).eq([Severity::Fine]), "{found:#?}");

    a_primary_without_a_majority_confirms_nothing(&set).await;

    set.members()[set.primary()].kill();
    let lock = bob.mutex("k").unwrap();
    assert!(at_last(async || lock.try_lock().await).await.is_none(), "alice holds");
    at_last(async || alice.store().inspect(guard.key()).await).await;
    let fence = guard.fence();
    drop(guard);
    let next = lock.lock_within(Duration::from_mins(2)).await.unwrap();
    assert!(next.fence() > fence);
}

/// The primary cannot tell whether the others have chosen another one.
async fn a_primary_without_a_majority_confirms_nothing(set: &Mongodb) {
    let primary = set.primary();
    let url = set.url_on(&[set.ports()[primary]]) + "?directConnection=true&w=1&timeout=2s";
    let (collection, key) = (Collection::new(&url).unwrap(), Key::new("k").unwrap());
    let _connected = collection.read(&key).await;
    let others = || (0..3).filter(|at| *at != primary).map(|at| &set.members()[at]);
    others().for_each(leasehold_testbed::Server::pause);
    let (new, value) = (Key::new("new").unwrap(), Value::new("{}", ServerTime(1)));
    let (read, written) = tokio::join!(collection.read(&key), collection.swap(&new, None, value));
    others().for_each(leasehold_testbed::Server::resume);
    assert!(!matches!(written, Ok(Swapped::Written { .. })), "{written:?}");
    assert!(read.is_err(), "{read:?}");
}
