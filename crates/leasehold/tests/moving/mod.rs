//! Moves between layouts of stores, judged by the answers that clients get before and after.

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

use self::fleet::{ID, JOB, Work, client, fences, view, work};

const PREFIXES: &[&str] = &["", "app/", "app/eu/", "web:"];
/// Each letter is a server.
const SERVERS: &[&str] = &["a", "b", "A", "ac", "def"];
const OLD: &str = "lab://a";
const NEW: &str = "lab://b";

/// The servers and the prefix of a fleet.
type Layout = (&'static str, &'static str);

fn url((servers, prefix): Layout) -> String {
    let option = if prefix.is_empty() { String::new() } else { format!("?prefix={prefix}") };
    let urls: Vec<_> = servers.chars().map(|name| format!("lab://{name}{option}")).collect();
    format!("{}{}", if urls.len() > 1 { "shard:" } else { "" }, urls.join(","))
}

fn options(flags: &str) -> TransferOptions {
    let mut it = TransferOptions::default();
    [it.overwrite, it.delete, it.merge, it.all_prefixes, it.force] =
        ["overwrite", "delete", "merge", "all", "force"].map(|flag| flags.contains(flag));
    (it.is_final, it.rehearsal) = (flags.contains("final"), !flags.contains("final"));
    it
}

async fn plan(old: &str, new: &str, flags: &str, excluded: &[String]) -> Result<TransferPlan> {
    client(old).plan_transfer(&client(new), options(flags), excluded).await
}

/// The task shows that the future is `Send`.
async fn transfer(old: &str, new: &str, flags: &str) -> Result<Transferred> {
    let (old, new, options) = (client(old), client(new), options(flags));
    tokio::spawn(async move { old.transfer_to(&new, options).await }).await.unwrap()
}

async fn refusal(old: &str, new: &str, flags: &str) -> String {
    let error = transfer(old, new, flags).await.unwrap_err();
    assert_eq!(error.kind(), ErrorKind::Invalid, "{error}");
    error.to_string()
}

fn simulate(scene: impl Future<Output = ()>) {
    let mut runtime = tokio::runtime::Builder::new_current_thread();
    runtime.enable_all().start_paused(true).build().unwrap().block_on(async {
        server::reset();
        Box::pin(scene).await;
    });
}

fn layouts() -> impl Strategy<Value = Layout> {
    (select(SERVERS), select(PREFIXES))
}

/// Each fleet has a job.
fn works(first: usize) -> impl Strategy<Value = Vec<Work>> {
    vec((0..8_usize, first..first + 6), 0..12).prop_map(move |it| [vec![(JOB, first)], it].concat())
}

fn share_keys(one: Layout, other: Layout) -> bool {
    one.1 == other.1 && one.0.to_lowercase().chars().any(|it| other.0.to_lowercase().contains(it))
}

async fn views(fleets: &[Layout], all: &[Work]) -> Vec<BTreeSet<String>> {
    let mut seen = Vec::new();
    for fleet in fleets {
        seen.push(view(&url(*fleet), all).await);
    }
    seen
}

/// Moves there and back, while all fleets go on working. Each first try fails after `writes`.
async fn round_trip(ends: [Layout; 2], others: &[Layout], rounds: [&[Work]; 2], writes: usize) {
    let (all, [mut old, mut new]) = (rounds.concat(), ends.map(url));
    let below = |end: &Layout| {
        PREFIXES
            .iter()
            .filter_map(|it| it.strip_prefix(end.1))
            .map(str::to_owned)
            .collect::<Vec<_>>()
    };
    let excluded: Vec<_> = ends.iter().flat_map(below).filter(|it| !it.is_empty()).collect();
    for (round, todo, flags) in [(1, rounds[0], ""), (2, rounds[1], "overwrite delete")] {
        for fleet in others.iter().map(|it| url(*it)).chain([old.clone()]) {
            work(&fleet, todo, round).await;
        }
        let (own, theirs) = (view(&old, &all).await, views(others, &all).await);
        let last = fences(&old).await;
        // Without the prefixes of the other fleets, the move is refused or does them no harm.
        let unaided = plan(&old, &new, flags, &[]).await.unwrap();
        let excluded = if unaided.check().await.is_ok() { &[][..] } else { &excluded[..] };
        let first = plan(&old, &new, flags, excluded).await.unwrap();
        server::WRITES.set(writes);
        let first = first.apply().await.map_err(|error| (error.kind(), error));
        assert!(matches!(first, Ok(_) | Err((ErrorKind::Unavailable, _))), "{first:?}");
        server::WRITES.set(usize::MAX);
        let second = plan(&old, &new, flags, excluded).await.unwrap().apply().await.unwrap();
        assert!(first.is_err() || second.copied + second.deleted == 0, "{second:?}");
        assert_eq!(view(&new, &all).await, own, "the new store in round {round}");
        assert_eq!(view(&old, &all).await, own, "the old store in round {round}");
        assert_eq!(views(others, &all).await, theirs, "the other fleets in round {round}");
        assert!(fences(&new).await.first() > last.last());
        std::mem::swap(&mut old, &mut new);
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 24, max_shrink_iters: 64, ..ProptestConfig::default() })]

    #[test]
    fn clients_see_the_same_after_a_move_and_the_way_back(
        ends in [layouts(), layouts()], candidates in vec(layouts(), 0..4),
        first in works(0), second in works(3), writes in 0..30_usize,
    ) {
        prop_assume!(!url(ends[0]).eq_ignore_ascii_case(&url(ends[1])));
        let mut fleets = ends.to_vec();
        for other in candidates {
            if !fleets.iter().any(|it| share_keys(*it, other)) {
                fleets.push(other);
            }
        }
        simulate(round_trip(ends, &fleets[2..], [&first, &second], writes));
    }

    #[test]
    fn a_whole_store_moves_with_the_tokens_of_each_prefix(
        prefixes in subsequence(PREFIXES, 1..=4), offsets in vec(0..1_u64 << 50, 4), all in works(0),
    ) {
        simulate(async {
            let mut before = Vec::new();
            for (prefix, offset) in prefixes.iter().zip(offsets) {
                let old = url(("a", prefix));
                client(&old).store().raise_fences("", Fence::new(offset)).await.unwrap();
                work(&old, &all, 1).await;
                before.push((url(("b", prefix)), view(&old, &all).await, fences(&old).await));
            }
            if prefixes != [""] {
                assert!(refusal(OLD, NEW, "").await.contains("--all-prefixes"));
                assert!(refusal(OLD, &url(("def", "")), "all").await.contains("sharded differently"));
            }
            transfer(OLD, NEW, "all").await.unwrap();
            for (new, seen, last) in before {
                assert_eq!(view(&new, &all).await, seen);
                assert!(fences(&new).await.first() > last.last());
            }
        });
    }

    #[test]
    fn a_merge_and_a_restored_wipe_keep_both_fleets(
        old in select(&["a", "ac"][..]), new in select(&["b", "def"][..]), prefix in select(PREFIXES),
        ours in works(0), theirs in works(10), wipes: bool,
    ) {
        let (old, new, all) = (url((old, "")), url((new, prefix)), [&ours[..], &theirs].concat());
        simulate(async {
            work(&old, &ours, 1).await;
            work(&new, &theirs, 1).await;
            let both = &view(&old, &all).await | &view(&new, &all).await;
            for flags in ["", "overwrite delete"] {
                let says = refusal(&old, &new, flags).await;
                assert!(says.contains("Check both URLs") && !says.contains("--delete"), "{says}");
            }
            let plan = plan(&old, &new, if wipes { "delete force" } else { "merge" }, &[]).await.unwrap();
            let undo = plan.undo();
            assert_eq!((plan.apply().await.unwrap().deleted > 0, undo.is_some()), (wipes, wipes));
            if let Some(undo) = undo {
                client(&new).plan_restore(&undo, options("")).await.unwrap().apply().await.unwrap();
            }
            assert_eq!(view(&new, &all).await, both);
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
        work(&old, &all, 1).await;
        for (old, new) in [(&*old, NEW), (NEW, &url(("ac", "")))] {
            transfer(old, new, "").await.unwrap();
            let jobs = client(new).job_list("").await.unwrap();
            assert_eq!((jobs.found.len(), jobs.gaps), (120, Vec::new()));
        }
    });
}

/// A fleet with only ids and no history leaves nothing that shows its prefix.
#[test]
fn the_way_back_spares_work_of_a_fleet_that_stayed() {
    simulate(async {
        work(OLD, &[(JOB, 0), (ID, 0)], 1).await;
        assert!(refusal(OLD, "lab://A", "").await.contains("the same store"));
        transfer(OLD, NEW, "").await.unwrap();
        let other = client("lab://a?prefix=web:");
        other.slots("exports").unwrap().set(3).await.unwrap();
        assert!(refusal(NEW, OLD, "overwrite delete").await.contains("still in use"));
        other.forget("exports").await.unwrap();
        let id = other.idempotency_key("paid").unwrap();
        id.run(async |_| Ok::<_, Error>(String::new())).await.unwrap();
        assert!(refusal(NEW, OLD, "overwrite delete").await.contains("still in use"));
    });
}

#[test]
fn a_copy_that_outlives_its_id_stops_no_repetition() {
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
fn a_store_that_was_left_long_ago_wipes_no_foreign_ids() {
    simulate(async {
        work(OLD, &[(JOB, 0)], 1).await;
        client(OLD).store().raise_fences("", Fence::new(1 << 50)).await.unwrap();
        transfer(OLD, NEW, "").await.unwrap();
        tokio::time::advance(Duration::from_hours(48)).await;
        work(server::CLOCKLESS, &[(ID, 0)], 1).await;
        assert!(refusal(OLD, server::CLOCKLESS, "overwrite delete").await.contains("in common"));
    });
}

#[test]
fn a_merge_from_an_empty_store_is_no_way_back() {
    simulate(async {
        work(OLD, &[(JOB, 0)], 1).await;
        transfer(OLD, NEW, "").await.unwrap();
        client("lab://a?prefix=web:").slots("exports").unwrap().set(3).await.unwrap();
        let mistyped = transfer("lab://c", OLD, "merge").await.unwrap();
        assert_eq!((mistyped.copied, mistyped.present), (0, 0));
        assert!(refusal(NEW, OLD, "overwrite delete").await.contains("still in use"));
    });
}

#[test]
fn neither_a_plan_nor_a_restore_undoes_later_work() {
    simulate(async {
        let job = [(JOB, 0)];
        work(NEW, &job, 1).await;
        work(OLD, &job, 2).await;
        let stale = plan(OLD, NEW, "overwrite force", &[]).await.unwrap();
        let (undo, first) = (stale.undo().unwrap(), client(NEW).jobs("").await.unwrap());
        work(NEW, &job, 3).await;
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
