//! Checks that the suite lists every case, and has a case for every safety rule.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

fn here() -> PathBuf {
    PathBuf::from(env!("CARGO_MANIFEST_DIR"))
}

/// Returns all files under a directory, recursively.
fn files(folder: &Path) -> Vec<PathBuf> {
    fs::read_dir(folder)
        .expect("failed to read the directory")
        .map(|entry| entry.expect("failed to read the entry").path())
        .flat_map(|path| if path.is_dir() { files(&path) } else { vec![path] })
        .collect()
}

fn text(path: &Path) -> String {
    fs::read_to_string(path).unwrap_or_else(|error| panic!("{}: {error}", path.display()))
}

#[test]
fn every_case_function_is_listed() {
    let folder = here().join("src/cases");
    let listed: BTreeSet<&str> = leasehold_contract::CASES.iter().map(|case| case.name).collect();
    assert_eq!(listed.len(), leasehold_contract::CASES.len(), "a name is listed twice");
    let mut written = BTreeSet::new();
    for file in files(&folder) {
        let code = text(&file);
        // A case is a crate-visible function whose only parameter is a bench.
        for part in code.split("pub(crate) async fn ").skip(1) {
            let (name, rest) = part.split_once('(').expect("malformed signature");
            let arguments = rest.split_once(')').expect("malformed signature").0;
            if arguments.trim().trim_end_matches(',') == "bench: &dyn Bench" {
                written.insert(name.to_owned());
            }
        }
    }
    let written: BTreeSet<&str> = written.iter().map(String::as_str).collect();
    assert_eq!(written, listed);
}

#[test]
fn every_safety_rule_has_a_case_that_names_it() {
    for rule in 1..=9 {
        let named = |name: &str| {
            name.strip_prefix("rule_").is_some_and(|rest| {
                rest.split('_')
                    .map_while(|word| if word == "and" { Some(0) } else { word.parse().ok() })
                    .any(|number: u32| number == rule)
            })
        };
        let cases = leasehold_contract::CASES.iter().filter(|case| named(case.name)).count();
        assert!(cases > 0, "no case for rule {rule}");
    }
}

/// Otherwise, setups that run only the essential cases would run cases that the others skip.
#[test]
fn every_essential_case_runs_on_every_store() {
    let of_stores: BTreeSet<&str> = leasehold_contract::store_cases().collect();
    for case in leasehold_contract::essential_cases() {
        assert!(of_stores.contains(case), "remove {case} from client-cases.txt");
    }
}
