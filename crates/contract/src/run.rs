//! Runs a case on a store, and makes tests of the cases.

use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::sync::Mutex;
use std::thread;
use std::time::Duration;

use crate::cases::{Case, NAMES, progress_time};
use crate::{Bench, CASES, turmoil};

/// A case that takes longer hangs. With the rounds of the turmoil, the case ends a minute before a
/// test runner would end it without a reason (`.config/nextest.toml`).
const LIMIT: Duration = Duration::from_mins(3);

/// The cases that stop the [server](Bench::server), and so disturb other cases on it.
const STOP_THE_SERVER: [&str; 8] = [
    "a_closed_limiter_allows_nothing_while_the_store_is_away",
    "a_hold_outlives_a_crash_of_the_server_where_that_is_promised",
    "a_waiter_outlasts_the_server",
    "an_examination_of_a_dead_server_is_an_error",
    "processes_in_turmoil_keep_the_rules",
    "rule_3_loss_comes_before_the_deadline_without_the_server",
    "rule_5_fences_grow_through_a_restart_of_the_server",
    "rule_9_no_token_and_no_password_is_ever_shown",
];

/// Runs the case of this name on a fresh bench, on two threads.
///
/// # Panics
///
/// If the store breaks the promise, if the case does not end, and if there is no such case.
pub fn run<B: Bench>(name: &str, bench: impl AsyncFnOnce() -> B) {
    let case = case_named(name);
    let runtime = tokio::runtime::Builder::new_multi_thread()
        .worker_threads(2)
        .enable_all()
        .build()
        .expect("a runtime starts");
    let whole = async {
        let bench = bench().await;
        // A caller that asks for more rounds gets more time.
        let limit = LIMIT + Duration::from_secs(30) * turmoil::rounds();
        let limit = limit + progress_time().unwrap_or_default().saturating_sub(LIMIT / 2);
        let ended = tokio::time::timeout(limit, (case.run)(&bench)).await;
        assert!(ended.is_ok(), "{name} does not end: given up after {limit:?}");
    };
    let outcome = catch_unwind(AssertUnwindSafe(|| runtime.block_on(whole)));
    // A task that spins would delay an orderly end for ever and hide the failure of the case.
    runtime.shutdown_timeout(Duration::from_secs(5));
    outcome.unwrap_or_else(|panic| resume_unwind(panic));
}

/// This is not generic, so the cases are compiled in this crate, and not for each store.
fn case_named(name: &str) -> &'static Case {
    let case = CASES.iter().find(|case| case.name == name);
    case.unwrap_or_else(|| panic!("the suite has no case called {name}"))
}

/// Runs many cases in one test, for a server that is slow to start. `bench` gives each case an
/// empty part of this server, such as a table or a namespace.
///
/// Up to `at_once` cases run at the same time. The cases that stop the server run last, and alone.
/// If the variable `LEASEHOLD_CASES` has parts of names with commas between them, only those of
/// `cases` run that contain one of the parts.
///
/// # Panics
///
/// After all cases have run, if some of them failed. The message names them.
pub fn run_each<B: Bench>(
    cases: impl IntoIterator<Item = &'static str>,
    at_once: usize,
    bench: impl AsyncFn() -> B + Sync,
) {
    let parts = std::env::var("LEASEHOLD_CASES").unwrap_or_default();
    let chosen = cases.into_iter().filter(|name| parts.split(',').any(|part| name.contains(part)));
    let (alone, together): (Vec<_>, Vec<_>) = chosen.partition(|it| STOP_THE_SERVER.contains(it));
    let failed = Mutex::new(Vec::new());
    for (names, threads) in [(together, at_once.max(1)), (alone, 1)] {
        let names = Mutex::new(names.into_iter());
        let next = || names.lock().expect("no panic").next();
        let work = || {
            while let Some(name) = next() {
                let began = leasehold::clock::now();
                let passed = catch_unwind(AssertUnwindSafe(|| run(name, &bench))).is_ok();
                let took = leasehold::clock::now().since(began);
                println!("{} {name} in {took:.1?}", if passed { "passed" } else { "FAILED" });
                failed.lock().expect("no panic").extend((!passed).then_some(name));
            }
        };
        thread::scope(|scope| (0..threads).for_each(|_| drop(scope.spawn(work))));
    }
    let failed = failed.into_inner().expect("no panic");
    assert!(failed.is_empty(), "these cases failed: {}", failed.join(","));
}

/// The names of the cases that together use each request of the contract, each safety rule, and
/// each fault of a server or a link.
pub fn essential_cases() -> impl Iterator<Item = &'static str> {
    let list = include_str!("../essential-cases.txt");
    NAMES.iter().copied().filter(|name| is_listed(list, name))
}

/// The names of the cases that are about the store. The other cases are about the client, and send
/// no kind of request that these do not send.
pub fn store_cases() -> impl Iterator<Item = &'static str> {
    let list = include_str!("../client-cases.txt");
    NAMES.iter().copied().filter(|name| !is_listed(list, name))
}

fn is_listed(list: &str, name: &str) -> bool {
    list.lines().any(|line| line.strip_suffix('*').map_or(line == name, |it| name.starts_with(it)))
}

/// Makes a test of every case for one store, in a module of this name.
///
/// `$bench` is an async function without arguments that returns a fresh [`Bench`](crate::Bench).
///
/// The documentation of the [crate](crate) has an example.
#[macro_export]
macro_rules! suite {
    ($store:ident, $bench:expr) => {
        $crate::each_case! { [$crate::__suite] [$store, $bench] }
    };
}

#[doc(hidden)]
#[macro_export]
macro_rules! __suite {
    ([$store:ident, $bench:expr] $($module:ident needs $need:ident: $($case:ident),+;)+) => {
        mod $store {
            #[allow(unused_imports)]
            use super::*;

            // A closure would have another type in each test, and `run` would be compiled for each.
            fn __run(case: &str) {
                $crate::run(case, $bench);
            }

            $($(
                #[test]
                fn $case() {
                    __run(stringify!($case));
                }
            )+)+
        }
    };
}
