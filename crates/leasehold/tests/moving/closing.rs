//! Final moves and resharding, with clients that stay connected to the old store.

use std::time::Duration;

use leasehold::{Away, Client, ErrorKind, PauseEnd, Schedule, TransferOptions, stores};
use tokio::time::sleep;

use super::fleet::{JOB, client, view, work};
use super::{NEW, OLD, plan, refusal, server, simulate, transfer, url};

async fn can_lock(client: &Client, key: &str) -> bool {
    match client.mutex(key).unwrap().try_lock().await {
        Ok(guard) => guard.unwrap().release().await.is_ok(),
        Err(error) => {
            assert_eq!(error.kind(), ErrorKind::Invalid, "{error}");
            false
        }
    }
}

#[test]
fn a_move_must_be_final_or_a_rehearsal() {
    simulate(async {
        work(OLD, &[(JOB, 0)], 1).await;
        let moved = client(OLD).transfer_to(&client(NEW), TransferOptions::default()).await;
        assert!(moved.unwrap_err().to_string().contains("rehearsal"));
        assert_eq!(client(NEW).store().records("").await.unwrap(), []);
        transfer(OLD, NEW, "").await.unwrap();
        assert!(can_lock(&client(OLD), "k").await);
    });
}

#[test]
fn a_final_move_stops_connected_clients_until_the_way_back() {
    simulate(async {
        let (old, sibling) = (client(OLD), client("lab://a?prefix=web:"));
        work(OLD, &[(JOB, 0)], 1).await;
        assert!(can_lock(&old, "k").await);
        transfer(OLD, NEW, "final").await.unwrap();
        let job = old.job("report", Schedule::version("1").unwrap()).unwrap();
        let limiter = old.limiter("api", "5/s", Away::Open).unwrap();
        let lock = old.mutex("k").unwrap();
        for outcome in [
            lock.lock().await.map(drop),
            old.claim(&lock, None, std::future::pending()).await.map(drop),
            old.lock_all([lock.clone(), old.mutex("l").unwrap()]).await.map(drop),
            job.begin().await.map(drop),
            limiter.try_acquire(1).await.map(drop),
            old.pause_job("job/0", "me", "why", PauseEnd::Never).await.map(drop),
        ] {
            let said = outcome.unwrap_err().to_string();
            assert!(said.contains("have moved to lab://b"), "{said}");
            // sleep: the clock is simulated, and a client remembers a rejection for a second.
            sleep(Duration::from_secs(2)).await;
        }
        assert_eq!(old.store().keys("").await.unwrap(), []);
        assert!(can_lock(&client(NEW), "k").await && can_lock(&sibling, "k").await);
        assert!(refusal(OLD, "lab://c", "final").await.contains("already moved"));
        transfer(NEW, OLD, "").await.unwrap();
        assert!(!can_lock(&old, "k").await, "a rehearsal must not open a second store");
        transfer(NEW, OLD, "final").await.unwrap();
        assert!(can_lock(&old, "k").await && !can_lock(&client(NEW), "k").await);
    });
}

/// Whenever the forgotten client locks, either it fails or the move does.
#[test]
fn no_lock_and_move_both_succeed_whatever_their_timing() {
    let mut outcomes = std::collections::BTreeSet::new();
    for (idle, delay) in (0..12).step_by(3).flat_map(|idle| (0..60).map(move |at| (idle, at))) {
        simulate(async {
            let old = client(OLD);
            assert!(can_lock(&old, "k").await);
            // sleep: the clock is simulated.
            sleep(Duration::from_secs(idle)).await;
            let locking = async {
                // sleep: the clock is simulated.
                sleep(Duration::from_millis(delay * 333)).await;
                old.mutex("k").unwrap().lock().await
            };
            let (guard, moved) = tokio::join!(locking, transfer(OLD, NEW, "final"));
            assert!(guard.is_ok() != moved.is_ok(), "{idle} {delay}: {guard:?} {moved:?}");
            outcomes.insert(moved.is_ok());
            assert_eq!(can_lock(&client(OLD), "other").await, moved.is_err());
        });
    }
    assert_eq!(outcomes.len(), 2);
}

#[test]
fn an_interrupted_move_can_be_cancelled_or_repeated() {
    simulate(async {
        work(OLD, &[(JOB, 0)], 1).await;
        for cancels in [true, false] {
            let applying = plan(OLD, NEW, "final", &[]).await.unwrap().apply();
            tokio::time::timeout(Duration::from_secs(5), applying).await.unwrap_err();
            assert!(!can_lock(&client(OLD), "k").await);
            if cancels {
                assert!(client(OLD).reopen().await.unwrap());
            } else {
                transfer(OLD, NEW, "final").await.unwrap();
            }
            assert_eq!(can_lock(&client(OLD), "k").await, cancels);
        }
    });
}

#[test]
fn a_final_move_closes_nested_fleets_and_shared_servers() {
    simulate(async {
        let [old, new] = ["a", "b"].map(|server| url((server, "app/")));
        work(&old, &[(JOB, 0)], 1).await;
        transfer(OLD, NEW, "final all").await.unwrap();
        assert!(!can_lock(&client(&old), "k").await && can_lock(&client(&new), "k").await);
        let (single, sharded) = ("lab://d", url(("de", "")));
        work(single, &[(JOB, 0)], 1).await;
        for (old, new) in [(single, &*sharded), (&sharded, single)] {
            transfer(old, new, "final").await.unwrap();
            for key in ["k", "l", "m", "n"] {
                assert!(!can_lock(&client(old), key).await && can_lock(&client(new), key).await);
            }
        }
    });
}

#[test]
fn resharding_keeps_all_work_even_if_it_is_interrupted() {
    let all: Vec<_> = (0..24).map(|number| (number % 8, number)).collect();
    for writes in [0, 1, 3, 10, 25, 40, usize::MAX] {
        simulate(async {
            let mut old = OLD.to_owned();
            for (round, servers) in (1..).zip(["ab", "abc", "bd", "ab"]) {
                work(&old, &all, round).await;
                let (seen, connected, new) =
                    (view(&old, &all).await, client(&old), url((servers, "")));
                assert!(can_lock(&connected, "k").await);
                let from = stores::shards(&format!("shard:{}", old.trim_start_matches("shard:")));
                let (from, shards) = (from.unwrap(), stores::shards(&new).unwrap());
                server::WRITES.set(writes);
                let first = shards.adopt_from(Some(&from), false).await;
                server::WRITES.set(usize::MAX);
                assert!(
                    first.as_ref().err().is_none_or(leasehold::Error::is_transient),
                    "{first:?}"
                );
                shards.adopt_from(Some(&from), false).await.unwrap();
                // A server that rejoins still has old actions, which the others have dropped since.
                let mut after = view(&new, &all).await;
                after.retain(|it| seen.contains(it) || !it.starts_with("OperatorAction"));
                assert_eq!(after, seen, "{servers} after {writes} writes");
                for key in ["k", "l", "m", "n", "o", "p"] {
                    assert!(!can_lock(&connected, key).await && can_lock(&client(&new), key).await);
                }
                old = new;
            }
        });
    }
}

#[test]
fn resharding_waits_only_for_keys_that_change_servers() {
    simulate(async {
        let (old, new) = (client(&url(("ab", ""))), url(("abc", "")));
        let on_new_server = |wanted: bool| {
            let keys = (0..).map(|number| leasehold::Key::new(&format!("k{number}")).unwrap());
            let mut keys = keys.filter(|key| (client(&new).store().shard_of(key) == 2) == wanted);
            old.mutex(keys.next().unwrap()).unwrap()
        };
        let moving = on_new_server(true).lock().await.unwrap();
        let staying = on_new_server(false).lock().await.unwrap();
        let shards = stores::shards(&new).unwrap();
        assert_eq!(shards.adopt().await.unwrap_err().kind(), ErrorKind::InProgress);
        assert!(can_lock(&old, "other").await);
        moving.release().await.unwrap();
        shards.adopt().await.unwrap();
        staying.check().unwrap();
        let smaller = stores::shards(&url(("ab", ""))).unwrap();
        assert!(smaller.adopt().await.unwrap_err().to_string().contains("--from"));
        assert_eq!(smaller.adopt_from(None, true).await.unwrap(), ["lab://c"]);
    });
}
