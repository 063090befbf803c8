//! The promises of leasehold's stores. Each property of each store has a test, which is named in
//! `tests/properties.txt` of its crate.
//! `docs/stores.md` and the pages of the stores must agree with the code.

use std::collections::BTreeSet;
use std::fmt::Write as _;
use std::fs;
use std::path::{Path, PathBuf};

use leasehold::{Property, stores};

/// Every store: its name for people, its module, and a URL that is never connected to. The store in
/// memory is the last one.
fn all() -> Vec<(&'static str, &'static str, &'static str)> {
    let mut kinds = stores::descriptors();
    kinds.rotate_left(1);
    kinds.iter().map(|kind| (kind.name, kind.schemes[0], kind.examples[0])).collect()
}

/// The page of a store, below `crates`.
fn page(module: &str) -> String {
    match module {
        "memory" => "leasehold/src/stores/memory.md".to_owned(),
        _ => format!("stores/{module}/README.md"),
    }
}

/// URLs that reach the same stores in another way and promise the same, but for `foreign-clients`
/// of shards.
const SAME: &[(&str, &[&str])] = &[
    ("redis", &["rediss://nowhere", "redis+unix:///nowhere", "redis+sentinel://nowhere/group"]),
    ("redis", &["redis+sentinel://a,b,c/group?replicas=2"]),
    ("etcd", &["etcds://nowhere", "etcd://a,b,c"]),
    ("zookeeper", &["zookeepers://nowhere", "zookeeper://a,b,c/x?dialect=kazoo&tick=1s"]),
    ("redlock", &["redlocks://a,b,c,d,e"]),
    ("postgres", &["postgresql://a,b/locks?schema=other"]),
    ("redis", &["shard:redis://a,redis://b"]),
    ("postgres", &["shard:postgres://a,postgres://b"]),
];

/// The cases of the suite that show a property on every store that has it.
const CASES: &[(Property, &str)] = &[
    (Property::Processes, "processes_exclude_each_other_on_a_shared_store"),
    // A machine that reaches the server by TCP does not differ from a process that does.
    (Property::Machines, "processes_exclude_each_other_on_a_shared_store"),
    (Property::Line, "twenty_waiters_are_served_in_order"),
    (Property::Wakes, "a_release_wakes_the_waiter"),
    (Property::Counting, "a_semaphore_admits_its_limit_in_fifo_order"),
    (Property::Records, "a_record_is_read_as_it_was_written"),
    (Property::SurvivesCrash, "a_hold_survives_a_server_crash_if_guaranteed"),
    (Property::FencesSurviveCrash, "rule_5_fences_increase_across_server_restarts"),
];

fn crates() -> PathBuf {
    PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("../..")
}

fn read(path: &str) -> String {
    fs::read_to_string(crates().join(path)).unwrap_or_else(|error| panic!("{path}: {error}"))
}

fn has(url: &str, property: Property) -> bool {
    stores::connect(url).expect("a store").guarantees().has(property)
}

/// The properties of a store with the names of their tests.
fn tests(store: &str) -> Vec<(Property, String)> {
    if store == "memory" {
        return Vec::new();
    }
    let text = read(&format!("stores/{store}/tests/properties.txt"));
    let rows = text.lines().filter(|row| !row.starts_with('#')).map(|row| {
        let (name, function) = row.split_once(' ').expect("a property and a function");
        (name.parse().expect("a property"), function.trim().to_owned())
    });
    rows.collect()
}

/// All code in a folder.
fn code(folder: &Path) -> String {
    let entries =
        fs::read_dir(folder).expect("a folder").map(|entry| entry.expect("an entry").path());
    let texts = entries.map(|path| {
        if path.is_dir() { code(&path) } else { fs::read_to_string(path).expect("a text") }
    });
    texts.collect()
}

#[test]
fn what_a_store_claims_is_shown_by_a_test() {
    for (_, store, url) in all() {
        for property in Property::ALL.into_iter().filter(|property| has(url, *property)) {
            let by_case = CASES.iter().any(|(shown, _)| *shown == property);
            let by_test = tests(store).iter().any(|(shown, _)| *shown == property);
            assert!(by_case || by_test, "{store} claims {property}: name the test that shows it");
        }
    }
}

#[test]
fn the_named_tests_exist_and_fit_the_properties_of_the_stores() {
    let cases: BTreeSet<_> = leasehold_contract::CASES.iter().map(|case| case.name).collect();
    for (property, case) in CASES {
        assert!(cases.contains(case), "{property}: there is no case {case}");
    }
    for (_, store, url) in all() {
        for (property, function) in tests(store) {
            let code = code(&crates().join("stores").join(store));
            assert!(code.contains(&format!("fn {function}(")), "{store} has no test {function}");
            assert!(has(url, property), "{store} does not claim {property}: delete the line");
        }
    }
}

#[test]
fn every_store_is_built_in_and_runs_the_suite() {
    let folders = fs::read_dir(crates().join("stores")).expect("the stores");
    let folders = folders.map(|entry| entry.expect("an entry").file_name());
    let folders: BTreeSet<_> = folders.map(|name| name.into_string().expect("plain")).collect();
    let modules = all().into_iter().map(|(_, module, _)| module.to_owned());
    assert_eq!(folders, modules.filter(|module| module != "memory").collect());
    for store in folders {
        let code = code(&crates().join("stores").join(&store).join("tests"));
        let runs_it = code.contains("suite!(") || code.contains("run_each(");
        assert!(runs_it, "the tests of {store} call neither suite! nor run_each");
    }
}

#[test]
fn another_way_to_a_store_promises_the_same() {
    for (store, urls) in SAME {
        let (.., first) =
            all().into_iter().find(|(_, module, _)| module == store).expect("a store");
        for url in *urls {
            for property in Property::ALL {
                // Other libraries do not know which shard has a key.
                let lacks = url.starts_with("shard:") && property == Property::ForeignClients;
                let expected = has(first, property) && !lacks;
                assert_eq!(expected, has(url, property), "{url}: {property}");
            }
        }
    }
}

/// After a crash, the servers refuse only leasehold for the time of `quarantine`.
#[test]
fn with_grace_no_other_library_is_excluded() {
    assert!(has("redis://nowhere?share_keys=true", Property::ForeignClients));
    for url in ["redis://nowhere?share_keys=true&quarantine=30s", "redlock://a,b,c?quarantine=30s"]
    {
        assert!(!has(url, Property::ForeignClients), "{url}");
    }
    // The tests of the crash delete all data of the server, so a loss of power takes no more.
    for property in [Property::SurvivesCrash, Property::SurvivesPowerLoss] {
        assert!(has("redis://nowhere?quarantine=30s", property), "{property}");
    }
}

/// The table of `docs/stores.md`, made from the code.
fn table() -> String {
    let mut table = String::from("| property |");
    for (name, module, _) in all() {
        write!(table, " [{name}](../crates/{}) |", page(module)).expect("a text");
    }
    table.push_str("\n|---|");
    table.push_str(&"---|".repeat(all().len()));
    for property in Property::ALL {
        write!(table, "\n| `{property}`: {} |", property.meaning()).expect("a text");
        for (.., url) in all() {
            table.push_str(if has(url, property) { " yes |" } else { " – |" });
        }
    }
    table
}

/// Fails if the part of a page from `first` up to `after` is not `text`. With `WRITE_STORES`, writes it.
fn keep_current(page: &str, (first, after): (&str, &str), text: &str) {
    let old = read(page);
    let begin = old.find(first).unwrap_or_else(|| panic!("{page} lacks {first:?}"));
    let end = begin + old[begin..].find(after).unwrap_or(old[begin..].trim_end().len());
    if std::env::var_os("WRITE_STORES").is_some() {
        fs::write(crates().join(page), [&old[..begin], text, &old[end..]].concat())
            .expect("a page");
    } else {
        assert_eq!(&old[begin..end], text, "{page} is stale; run this test with WRITE_STORES=yes");
    }
}

#[test]
fn the_lists_of_stores_follow_from_their_descriptors() {
    keep_current("../docs/stores.md", ("| property |", "\n\n"), &table());
    let mut stores = all();
    stores.retain(|(_, module, _)| *module != "memory");
    let entry = |(name, module, _): &(&str, &str, &str)| {
        format!("- [{name}](../crates/{})\n", page(module))
    };
    let contents: String = stores.iter().map(entry).collect();
    keep_current("../docs/README.md", ("- [SQLite]", "- [Shards]"), &contents);
    let features: Vec<_> = stores.iter().map(|(_, module, _)| format!("{module:?}")).collect();
    let all_stores = format!("all-stores = [{}]", features.join(", "));
    keep_current("leasehold/Cargo.toml", ("all-stores = [", "\n"), &all_stores);
    let names: Vec<_> = stores.iter().map(|(name, ..)| *name).collect();
    let summary = format!("Distributed locks with fencing tokens, in {}", names.join(", "));
    for manifest in ["../clients/node/package.json", "../clients/python/pyproject.toml"] {
        keep_current(manifest, ("Distributed locks with fencing tokens", "\""), &summary);
    }
}

#[test]
fn every_page_says_what_its_store_says() {
    for (_, module, url) in all() {
        let guarantees = stores::connect(url).expect("a store").guarantees();
        let names: Vec<_> = guarantees.properties.iter().map(|name| format!("`{name}`")).collect();
        let min_ttl = guarantees.min_ttl;
        let said = format!("<!-- properties -->\n{}. TTLs from {min_ttl:?}.\n", names.join(", "));
        keep_current(&page(module), ("<!-- properties -->", "<!-- /properties -->"), &said);
    }
}

/// The sections of each page, in their order. A store may have more behind the first four.
const SECTIONS: [&str; 8] = [
    "Settings for production",
    "What it can lose",
    "URL",
    "Promises",
    "Limitations",
    "Permissions",
    "Layout",
    "Looking at the locks",
];

#[test]
fn all_pages_have_a_title_and_the_same_order() {
    for (name, module, _) in all() {
        let page = read(&page(module));
        let title = format!("# {name}").to_lowercase();
        assert!(page.to_lowercase().starts_with(&title), "{module} has no title");
        let mut sections: Vec<_> = page.lines().filter_map(|it| it.strip_prefix("## ")).collect();
        assert!(sections.starts_with(&SECTIONS[..4]), "{module}: {sections:?}");
        // The memory of this process needs no permissions and cannot be looked at.
        if module != "memory" {
            sections.retain(|section| SECTIONS.contains(section));
            assert_eq!(sections, SECTIONS, "{module}");
        }
    }
}
