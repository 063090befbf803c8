//! Transfers between store layouts, checked by comparing what clients observe before and after.

mod closing;
mod fleet;
mod server;

use std::collections::BTreeSet;
use std::time::Duration;

use leasehold::{Error, ErrorKind, Fence, Result, TransferOptions, TransferPlan, Transferred};
use leasehold_core::{Key, Provided, Record};
use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::{select, subsequence};

use self::fleet::{ID, JOB, WorkItem, client, fences, run_workload, snapshot};

const PREFIXES: &[&str] = &["", "app/", "app/eu/", "web:"];
/// Each letter is a server.
const SERVERS: &[&str] = &["a", "b", "A", "ac", "def"];
const OLD: &str = "lab://a";
const NEW: &str = "lab://b";

/// A fleet's servers and key prefix.
type Layout = (&'static str, &'static str);

fn url((servers, prefix): Layout) -> String {
    let option = if prefix.is_empty() { String::new() } else { format!("?prefix={prefix}") };
    let urls: Vec<_> = servers.chars().map(|name| format!("lab://{name}{option}")).collect();
    format!("{}{}", if urls.len() > 1 { "shard:" } else { "" }, urls.join(","))
}

fn options(flags: &str) -> TransferOptions {
    let mut options = TransferOptions::default();
    [options.overwrite, options.delete, options.merge, options.all_prefixes, options.force] =
        ["overwrite", "delete", "merge", "all", "force"].map(|flag| flags.contains(flag));
    (options.is_final, options.rehearsal) = (flags.contains("final"), !flags.contains("final"));
    options
}

async fn plan(old: &str, new: &str, flags: &str, excluded: &[String]) -> Result<TransferPlan> {
    client(old).plan_transfer(&client(new), options(flags), excluded).await
}

/// Spawning the transfer checks that its future is `Send`.
async fn transfer(old: &str, new: &str, flags: &str) -> Result<Transferred> {
    let (old, new, options) = (client(old), client(new), options(flags));
    tokio::spawn(async move { old.transfer_to(&new, options).await }).await.unwrap()
}

async fn transfer_error(old: &str, new: &str, flags: &str) -> String {
    let error = transfer(old, new, flags).await.unwrap_err();
    assert_eq!(error.kind(), ErrorKind::Invalid, "{error}");
    error.to_string()
}

fn simulate(test: impl Future<Output = ()>) {
    let mut runtime = tokio::runtime::Builder::new_current_thread();
    runtime.enable_all().start_paused(true).build().unwrap().block_on(async {
        server::reset();
        Box::pin(test).await;
    });
}

fn layouts() -> impl Strategy<Value = Layout> {
    (select(SERVERS), select(PREFIXES))
}

/// Generates workloads that contain at least one job.
fn workloads(first: usize) -> impl Strategy<Value = Vec<WorkItem>> {
    vec((0..8_usize, first..first + 6), 0..12).prop_map(move |it| [vec![(JOB, first)], it].concat())
}

fn share_keys(one: Layout, other: Layout) -> bool {
    one.1 == other.1 && one.0.to_lowercase().chars().any(|it| other.0.to_lowercase().contains(it))
}

async fn snapshots(fleets: &[Layout], all: &[WorkItem]) -> Vec<BTreeSet<String>> {
    let mut states = Vec::new();
    for fleet in fleets {
        states.push(snapshot(&url(*fleet), all).await);
    }
    states
}

/// Transfers a fleet to a new layout and back, while all fleets keep working. The first attempt in
/// each direction fails after `writes` writes.
async fn round_trip(
    endpoints: [Layout; 2],
    others: &[Layout],
    rounds: [&[WorkItem]; 2],
    writes: usize,
) {
    let (all, [mut old, mut new]) = (rounds.concat(), endpoints.map(url));
    let nested_prefixes = |endpoint: &Layout| {
        PREFIXES
            .iter()
            .filter_map(|it| it.strip_prefix(endpoint.1))
            .map(str::to_owned)
            .collect::<Vec<_>>()
    };
    let excluded: Vec<_> =
        endpoints.iter().flat_map(nested_prefixes).filter(|it| !it.is_empty()).collect();
    for (round, workload, flags) in [(1, rounds[0], ""), (2, rounds[1], "overwrite delete")] {
        for fleet in others.iter().map(|it| url(*it)).chain([old.clone()]) {
            run_workload(&fleet, workload, round).await;
        }
        let (own, theirs) = (snapshot(&old, &all).await, snapshots(others, &all).await);
        let last = fences(&old).await;
        // Unless other fleets' prefixes are excluded, the transfer must be rejected or harmless.
        let unfiltered = plan(&old, &new, flags, &[]).await.unwrap();
        let excluded = if unfiltered.check().await.is_ok() { &[][..] } else { &excluded[..] };
        let first = plan(&old, &new, flags, excluded).await.unwrap();
        server::WRITES_LEFT.set(writes);
        let first = first.apply().await.map_err(|error| (error.kind(), error));
        assert!(matches!(first, Ok(_) | Err((ErrorKind::Unavailable, _))), "{first:?}");
        server::WRITES_LEFT.set(usize::MAX);
        let second = plan(&old, &new, flags, excluded).await.unwrap().apply().await.unwrap();
        assert!(first.is_err() || second.copied + second.deleted == 0, "{second:?}");
        assert_eq!(snapshot(&new, &all).await, own, "the new store in round {round}");
        assert_eq!(snapshot(&old, &all).await, own, "the old store in round {round}");
        assert_eq!(snapshots(others, &all).await, theirs, "the other fleets in round {round}");
        assert!(fences(&new).await.first() > last.last());
        std::mem::swap(&mut old, &mut new);
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 24, max_shrink_iters: 64, ..ProptestConfig::default() })]

    #[test]
    fn a_round_trip_transfer_preserves_what_clients_see(
        endpoints in [layouts(), layouts()], candidates in vec(layouts(), 0..4),
        first in workloads(0), second in workloads(3), writes in 0..30_usize,
    ) {
        prop_assume!(!url(endpoints[0]).eq_ignore_ascii_case(&url(endpoints[1])));
        let mut fleets = endpoints.to_vec();
        for other in candidates {
            if !fleets.iter().any(|it| share_keys(*it, other)) {
                fleets.push(other);
            }
        }
        simulate(round_trip(endpoints, &fleets[2..], [&first, &second], writes));
    }

    #[test]
    fn all_prefixes_transfer_with_their_fencing_tokens(
        prefixes in subsequence(PREFIXES, 1..=4), offsets in vec(0..1_u64 << 50, 4),
        all in workloads(0),
    ) {
        simulate(async {
            let mut before = Vec::new();
            for (prefix, offset) in prefixes.iter().zip(offsets) {
                let old = url(("a", prefix));
                client(&old).store().raise_fences("", Fence::new(offset)).await.unwrap();
                run_workload(&old, &all, 1).await;
                before.push((url(("b", prefix)), snapshot(&old, &all).await, fences(&old).await));
            }
            if prefixes != [""] {
                assert!(transfer_error(OLD, NEW, "").await.contains("--all-prefixes"));
                let message = transfer_error(OLD, &url(("def", "")), "all").await;
                assert!(message.contains("sharded differently"));
            }
            transfer(OLD, NEW, "all").await.unwrap();
            for (new, seen, last) in before {
                assert_eq!(snapshot(&new, &all).await, seen);
                assert!(fences(&new).await.first() > last.last());
            }
        });
    }

    #[test]
    fn a_merge_or_an_undone_wipe_preserves_both_fleets(
        old in select(&["a", "ac"][..]), new in select(&["b", "def"][..]), prefix in select(PREFIXES),
        ours in workloads(0), theirs in workloads(10), wipes: bool,
    ) {
        let (old, new, all) = (url((old, "")), url((new, prefix)), [&ours[..], &theirs].concat());
        simulate(async {
            run_workload(&old, &ours, 1).await;
            run_workload(&new, &theirs, 1).await;
            let both = &snapshot(&old, &all).await | &snapshot(&new, &all).await;
            for flags in ["", "overwrite delete"] {
                let message = transfer_error(&old, &new, flags).await;
                assert!(message.contains("Check both URLs"), "{message}");
                assert!(!message.contains("--delete"), "{message}");
            }
            let plan = plan(&old, &new, if wipes { "delete force" } else { "merge" }, &[]).await.unwrap();
            let undo = plan.undo();
            assert_eq!((plan.apply().await.unwrap().deleted > 0, undo.is_some()), (wipes, wipes));
            if let Some(undo) = undo {
                client(&new).plan_restore(&undo, options("")).await.unwrap().apply().await.unwrap();
            }
            assert_eq!(snapshot(&new, &all).await, both);
        });
    }
}

#[test]
fn a_server_can_become_one_of_its_own_shards() {
    let all: Vec<_> = (0..24).map(|number| (number % 8, number)).collect();
    simulate(round_trip([("a", ""), ("ac", "")], &[], [&all[..16], &all], 9));
}

#[test]
fn lists_that_overflow_one_record_stay_complete() {
    simulate(async {
        let (old, all) =
            (url(("def", "")), (0..120).map(|it| (JOB, it * 3 + 2)).collect::<Vec<_>>());
        run_workload(&old, &all, 1).await;
        for (old, new) in [(&*old, NEW), (NEW, &url(("ac", "")))] {
            transfer(old, new, "").await.unwrap();
            let jobs = client(new).job_list("").await.unwrap();
            assert_eq!((jobs.found.len(), jobs.gaps), (120, Vec::new()));
        }
    });
}

/// A fleet that only uses idempotency keys, without history, leaves no record that reveals its
/// prefix.
#[test]
fn a_reverse_transfer_does_not_delete_another_fleets_work() {
    simulate(async {
        run_workload(OLD, &[(JOB, 0), (ID, 0)], 1).await;
        assert!(transfer_error(OLD, "lab://A", "").await.contains("the same store"));
        transfer(OLD, NEW, "").await.unwrap();
        let other = client("lab://a?prefix=web:");
        other.slots("exports").unwrap().set(3).await.unwrap();
        assert!(transfer_error(NEW, OLD, "overwrite delete").await.contains("still in use"));
        other.forget("exports").await.unwrap();
        let id = other.idempotency_key("paid").unwrap();
        id.run(async |_| Ok::<_, Error>(String::new())).await.unwrap();
        assert!(transfer_error(NEW, OLD, "overwrite delete").await.contains("still in use"));
    });
}

#[test]
fn a_copy_that_outlives_its_source_does_not_block_a_retry() {
    simulate(async {
        let (key, keep) = (Key::new("brief").unwrap(), Duration::from_secs(30));
        let value = br#"{"leasehold":"idempotency/1","fence":1}"#;
        for (url, keep) in [(OLD, keep), (NEW, keep * 2)] {
            let record = Record::new(value, keep).unwrap();
            client(url).store().write(&key, Provided::Unchanged(None), &record).await.unwrap();
        }
        transfer(OLD, NEW, "").await.unwrap();
        tokio::time::advance(keep + Duration::from_secs(1)).await;
        transfer(OLD, NEW, "").await.unwrap();
    });
}

#[test]
fn a_stale_source_cannot_delete_unrelated_idempotency_keys() {
    simulate(async {
        run_workload(OLD, &[(JOB, 0)], 1).await;
        client(OLD).store().raise_fences("", Fence::new(1 << 50)).await.unwrap();
        transfer(OLD, NEW, "").await.unwrap();
        tokio::time::advance(Duration::from_hours(48)).await;
        run_workload(server::CLOCKLESS, &[(ID, 0)], 1).await;
        assert!(
            transfer_error(OLD, server::CLOCKLESS, "overwrite delete").await.contains("in common")
        );
    });
}

#[test]
fn merging_an_empty_store_is_not_a_reverse_transfer() {
    simulate(async {
        run_workload(OLD, &[(JOB, 0)], 1).await;
        transfer(OLD, NEW, "").await.unwrap();
        client("lab://a?prefix=web:").slots("exports").unwrap().set(3).await.unwrap();
        let mistyped = transfer("lab://c", OLD, "merge").await.unwrap();
        assert_eq!((mistyped.copied, mistyped.present), (0, 0));
        assert!(transfer_error(NEW, OLD, "overwrite delete").await.contains("still in use"));
    });
}

#[test]
fn neither_a_stale_plan_nor_a_restore_undoes_later_work() {
    simulate(async {
        let job = [(JOB, 0)];
        run_workload(NEW, &job, 1).await;
        run_workload(OLD, &job, 2).await;
        let stale = plan(OLD, NEW, "overwrite force", &[]).await.unwrap();
        let (undo, first) = (stale.undo().unwrap(), client(NEW).jobs("").await.unwrap());
        run_workload(NEW, &job, 3).await;
        let later = client(NEW).jobs("").await.unwrap();
        assert_eq!(stale.apply().await.unwrap_err().kind(), ErrorKind::InProgress);
        client(OLD).plan_restore(&undo, options("")).await.unwrap_err();
        for (flags, expected) in [("", &later), ("merge", &later), ("overwrite", &first)] {
            let plan = client(NEW).plan_restore(&undo, options(flags)).await.unwrap();
            assert_eq!(plan.apply().await.is_err(), flags.is_empty());
            assert_eq!(&client(NEW).jobs("").await.unwrap(), expected);
        }
    });
}
