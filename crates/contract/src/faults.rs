//! The catalog of faults that every store must address, and a check that none is missing.
//!
//! A store documents its coverage in a text file, by convention `tests/faults.txt`. Each row starts
//! with a fault's name, and a fault may have several rows. Lines starting with `#` are comments.
//!
//! ```text
//! lost-data      fences_grow_through_a_restart_that_forgets_everything
//! blocked-row    cannot: the server executes requests one at a time
//! slewing-clock  untested: no test changes the rate of the server's clock
//! ```
//!
//! A row names a test that injects the fault, explains why the fault cannot occur, or marks it as
//! untested. A fault that the suite's own [cases](StoreFault::cases) cover needs no row.

use std::collections::BTreeSet;
use std::path::Path;
use std::{fs, io};

use crate::cases::NAMES;

/// A kind of server or network fault.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub struct StoreFault {
    /// The fault's identifier, which is the first word of its rows.
    pub name: &'static str,
    /// A one-sentence description.
    pub meaning: &'static str,
    /// The suite's cases that inject this fault on every store.
    pub cases: &'static [&'static str],
}

const fn store_specific(name: &'static str, meaning: &'static str) -> StoreFault {
    StoreFault { name, meaning, cases: &[] }
}

/// The faults that every store must address.
pub const CATALOGUE: &[StoreFault] = &[
    store_specific(
        "demoted-server",
        "A server loses its role or its quorum, and its connections stay open.",
    ),
    store_specific("stale-read", "A read is served from an older copy of the data."),
    StoreFault {
        name: "late-request",
        meaning: "A request is executed after its caller has retried or given up.",
        cases: &[
            "a_late_request_neither_blocks_nor_frees_a_key",
            "rule_6_an_enter_arriving_after_cancellation_is_released",
            "a_late_start_record_does_not_overwrite_the_result",
            "a_renewal_racing_a_release_does_not_revive_it",
        ],
    },
    StoreFault {
        name: "lost-answer",
        meaning: "A request is executed, but its response never arrives.",
        cases: &[
            "a_lost_response_does_not_duplicate_or_leak_a_hold",
            "a_lost_write_response_is_not_reported_as_a_conflict",
            "a_lost_enter_response_is_retried_with_the_same_claim",
            "a_job_runs_once_despite_lost_responses",
        ],
    },
    store_specific("throttled-request", "The server rejects a request because it is overloaded."),
    StoreFault {
        name: "far-client",
        meaning: "One client has a much higher latency than the others.",
        cases: &[
            "a_distant_client_measures_its_lease_from_the_request",
            "rule_2_a_late_grant_is_released_unused",
            "rule_2_a_slow_response_does_not_extend_the_deadline",
        ],
    },
    store_specific("blocked-row", "Another program keeps the data of one key locked."),
    store_specific("changed-address", "The address in the URL now leads to a different server."),
    store_specific(
        "changed-credential",
        "A password, a token or a certificate is replaced while in use.",
    ),
    store_specific("slewing-clock", "The server's clock runs faster or slower than a client's."),
    store_specific("lost-data", "The server comes back empty, or with older data."),
    store_specific(
        "silent-member",
        "One of several servers keeps its connections but does not respond.",
    ),
];

/// Checks that a store's `rows` address every fault, and returns those marked `untested:`.
///
/// `tests` contains the names of the store's tests, as returned by [`tests_in`].
///
/// # Errors
///
/// Returns a message with one line for each missing row, and for each row that names an unknown
/// fault or test or gives no reason.
pub fn check<'a>(rows: &'a str, tests: &BTreeSet<String>) -> Result<Vec<&'a str>, String> {
    let (mut covered, mut untested, mut errors) = (BTreeSet::new(), Vec::new(), Vec::new());
    for (number, row) in (1..).zip(rows.lines().map(str::trim)) {
        if row.is_empty() || row.starts_with('#') {
            continue;
        }
        let (fault, coverage) = row.split_once(char::is_whitespace).unwrap_or((row, ""));
        covered.insert(fault);
        if !CATALOGUE.iter().any(|known| known.name == fault) {
            errors.push(format!("line {number}: {fault:?} is not in the fault catalog"));
        }
        let coverage = coverage.trim();
        match coverage.split_once(':') {
            Some(("cannot", reason)) if !reason.is_empty() => {}
            Some(("untested", missing)) if !missing.is_empty() => untested.push(row),
            _ if tests.contains(coverage) || NAMES.contains(&coverage) => {}
            _ => errors.push(format!(
                "line {number}: {coverage:?} is not the name of a test, `cannot: REASON` or \
                 `untested: WHAT IS MISSING`"
            )),
        }
    }
    let open = CATALOGUE.iter().filter(|it| it.cases.is_empty() && !covered.contains(it.name));
    errors.extend(open.map(|fault| format!("add a row for {}: {}", fault.name, fault.meaning)));
    if errors.is_empty() { Ok(untested) } else { Err(errors.join("\n")) }
}

/// Returns the names of all `#[test]` and `#[tokio::test]` functions in the Rust files under
/// `folder`, including subdirectories.
///
/// # Errors
///
/// Fails if a directory or file cannot be read.
pub fn tests_in(folder: &Path) -> io::Result<BTreeSet<String>> {
    let mut tests = BTreeSet::new();
    for entry in fs::read_dir(folder)? {
        let path = entry?.path();
        if path.is_dir() {
            tests.extend(tests_in(&path)?);
        } else if path.extension().is_some_and(|extension| extension == "rs") {
            tests.extend(tests_of(&fs::read_to_string(&path)?).map(str::to_owned));
        }
    }
    Ok(tests)
}

fn tests_of(code: &str) -> impl Iterator<Item = &str> {
    let marked = ["#[test]", "#[tokio::test"].into_iter().flat_map(|it| code.split(it).skip(1));
    marked.filter_map(|rest| Some(rest.split_once("fn ")?.1.split_once('(')?.0))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn rows_with(last: &str) -> String {
        let own = CATALOGUE.iter().filter(|it| it.cases.is_empty() && it.name != "lost-data");
        let rows: Vec<_> = own.map(|fault| format!("{}  cannot: it is so", fault.name)).collect();
        format!("# A comment.\n{}\n\n{last}\n", rows.join("\n"))
    }

    #[test]
    fn each_fault_needs_a_test_that_exists_or_a_reason() {
        let code = "fn helper() {}\n#[tokio::test(start_paused = true)]\nasync fn forgets() {}";
        let tests = tests_of(code).map(str::to_owned).collect();
        assert_eq!(check(&rows_with("lost-data forgets"), &tests), Ok(vec![]));
        let open = "lost-data untested: a restart";
        assert_eq!(check(&rows_with(open), &tests), Ok(vec![open]));
        for (row, says) in [
            ("", "add a row for lost-data"),
            ("lost-data helper", "\"helper\" is not the name of a test"),
            ("lost-data cannot:", "\"cannot:\" is not"),
            ("lost-data", "\"\" is not"),
            ("lost-date forgets", "\"lost-date\" is not in"),
        ] {
            let errors = check(&rows_with(row), &tests).expect_err(row);
            assert!(errors.contains(says), "{errors}");
        }
    }

    #[test]
    fn the_catalog_names_only_existing_cases() {
        for name in CATALOGUE.iter().flat_map(|fault| fault.cases) {
            assert!(NAMES.contains(name), "{name}");
        }
    }
}
