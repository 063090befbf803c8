//! The features that a conformance test case may require. If a store lacks one, it must reject it
//! with an error that names the store and the key, and without side effects.

use std::cell::Cell;
use std::future::{Ready, ready};
use std::num::NonZeroU32;
use std::sync::Arc;

use leasehold::store::Store;
use leasehold::{Away, Effect, ErrorKind, Property, Result, Schedule};
use leasehold_core::{Enter, Left, Provided, Record};

use crate::Bench;
use crate::actor::{Actor, LASTING_TTL, claim, client, key, note, share};

/// A store or bench capability that a case may require.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Need {
    Counting,
    Durability,
    Freezes,
    Line,
    Link,
    Lists,
    Processes,
    Records,
    Register,
    Reserves,
    Seals,
    Server,
    Speed,
    Takes,
    Together,
}

impl Need {
    /// Why a case is not applicable without this capability.
    pub(crate) fn reason(self) -> &'static str {
        match self {
            Self::Counting => "the store has no shared locks",
            Self::Durability => "the store does not promise to survive a crash",
            Self::Freezes => "the store cannot freeze a key",
            Self::Line => "the store has no queue of waiters",
            Self::Link => "the bench cannot inject network faults",
            Self::Lists => "the store cannot list its records",
            Self::Processes => "the store is private to one process",
            Self::Records => "the store keeps no records",
            Self::Register => "the store is not built on compare-and-set",
            Self::Reserves => "the store cannot reserve fencing tokens",
            Self::Seals => "the store does not seal finished ids",
            Self::Server => "the bench has no server to stop",
            Self::Speed => "the store responds slowly",
            Self::Takes => "the store cannot take permits atomically",
            Self::Together => "the store cannot lock several keys atomically",
        }
    }
}

tokio::task_local! {
    static UNMET: Cell<Option<Need>>;
}

/// Marks the running case as not applicable. Must be called from the case's own task.
pub(crate) fn lacks(need: Need) {
    if UNMET.try_with(|unmet| unmet.set(Some(need))).is_err() {
        // `Case::run` was called directly, and cannot return a verdict.
        println!("not applicable: {}", need.reason());
    }
}

/// Runs a case and returns its unmet prerequisite, if any.
pub(crate) async fn unmet_in(case: impl Future<Output = ()>) -> Option<Need> {
    let noted = async {
        case.await;
        UNMET.with(Cell::get)
    };
    UNMET.scope(Cell::new(None), noted).await
}

/// The prerequisite of cases that every store can run.
pub(crate) fn nothing(_: &dyn Bench) -> Ready<bool> {
    ready(true)
}

/// Whether the store supports records. If not, checks that it rejects them and the features built
/// on them.
pub(crate) async fn records(bench: &dyn Bench) -> bool {
    let store = bench.handle();
    if store.guarantees().has(Property::Records) {
        return true;
    }
    let record = Record::new(b"x", LASTING_TTL).expect("invalid record");
    assert_unsupported(&*store, store.read(&key("k")).await);
    assert_unsupported(&*store, store.write(&key("k"), Provided::Unchanged(None), &record).await);
    let client = client(Arc::clone(&store), LASTING_TTL);
    assert_unsupported(
        &*store,
        client.job("k", Schedule::version("v1").expect("invalid schedule")),
    );
    assert_unsupported(&*store, client.limiter("k", "1/s", Away::Open));
    assert_unsupported(&*store, client.idempotency_key("k"));
    assert_unsupported(&*store, client.mutex("k").and_then(|lock| lock.newest_wins(None)));
    assert_unsupported(&*store, client.forget("k").await);
    lacks(Need::Records);
    false
}

/// Whether the store supports limits above 1 and amending holds. If not, checks that it rejects
/// both.
pub(crate) async fn counting(bench: &dyn Bench) -> bool {
    let store = bench.handle();
    if store.guarantees().has(Property::Counting) {
        return true;
    }
    let alice = Actor::open(Arc::clone(&store), LASTING_TTL).await;
    for (units, limit) in [(1, 3), (3, 5), (1, u32::MAX)] {
        for enter in [Enter::Try, Enter::Wait] {
            assert_unsupported(&*store, alice.enter(&share("k", units, limit), enter).await);
        }
    }
    assert_eq!(alice.line("k").await, (vec![], vec![]), "a rejected claim stayed");
    let hold = claim("k");
    alice.holds(&hold).await;
    let amended = hold.amended(note("another"), NonZeroU32::MIN);
    assert_unsupported(&*store, store.amend(&alice.session, &amended).await);
    assert_eq!(alice.leave(&hold).await, Left::Released, "the hold was affected");
    let client = client(Arc::clone(&store), LASTING_TTL);
    assert_unsupported(&*store, client.rwlock("k"));
    assert_unsupported(&*store, client.semaphore("k", 2));
    lacks(Need::Counting);
    false
}

/// Checks that a request for the key `k` was rejected as unsupported.
fn assert_unsupported<T>(store: &dyn Store, outcome: Result<T>) {
    let Err(error) = outcome else { panic!("an unsupported request succeeded") };
    assert_eq!((error.kind(), error.effect()), (ErrorKind::Unsupported, Effect::None), "{error}");
    assert_eq!(error.store(), Some(store.to_string().as_str()), "{error}");
    assert_eq!(error.key(), Some(&key("k")), "{error}");
    assert!(!error.is_transient(), "the error should be permanent");
}
