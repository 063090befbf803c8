//! Checks the repository itself: its layers, its public API, its links and its files.
//! Each rule says what to do about a breach.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use tree::Tree;

#[path = "tidy/api.rs"]
mod api;
#[path = "tidy/circles.rs"]
mod circles;
#[path = "tidy/crates.rs"]
mod crates;
#[path = "tidy/pages.rs"]
mod pages;
#[path = "tidy/systems.rs"]
mod systems;
#[path = "tidy/tree.rs"]
mod tree;

/// The drivers. Only the wire of a store uses one.
const DRIVERS: &[&str] = &[
    "redis::",
    "rusqlite::",
    "tokio_postgres::",
    "tonic::",
    "mysql_async::",
    "mongodb::",
    "kube::",
    "object_store::",
];

/// A file of the repository.
struct Source {
    path: String,
    text: String,
}

impl Source {
    /// The lines with their numbers, without comments. A `//` inside a string counts as a comment,
    /// which can hide a breach but never invent one.
    fn code(&self) -> impl Iterator<Item = (usize, &str)> {
        let lines = self.text.lines().enumerate();
        lines.map(|(number, line)| (number + 1, line.split("//").next().unwrap_or_default()))
    }

    fn is_rust(&self) -> bool {
        self.has_extension(&["rs"])
    }

    fn has_extension(&self, extensions: &[&str]) -> bool {
        let extension = Path::new(&self.path).extension().and_then(|name| name.to_str());
        extension.is_some_and(|extension| extensions.contains(&extension))
    }

    /// Whether it is code of the library: of `leasehold`, or of a crate between it and the core.
    fn is_in_library(&self) -> bool {
        let crates = ["crates/leasehold/", "crates/store/", "crates/stores/"];
        let is_below = crates.iter().any(|folder| self.path.starts_with(folder));
        is_below && self.path.contains("/src/") && self.is_rust()
    }

    /// Whether this is the file with the rules, which names the forbidden words.
    fn is_this(&self) -> bool {
        self.path.ends_with("tests/tidy.rs")
    }
}

fn root() -> PathBuf {
    let here = Path::new(env!("CARGO_MANIFEST_DIR"));
    here.ancestors().nth(3).expect("the crate is three below the root").to_owned()
}

fn sources() -> Vec<Source> {
    let root = root();
    let (mut found, mut directories) = (Vec::new(), vec![root.clone()]);
    while let Some(directory) = directories.pop() {
        for entry in fs::read_dir(&directory).expect("the repository can be read") {
            let entry = entry.expect("the repository can be read");
            let name = entry.file_name();
            // In a worktree, `.git` is a file. The files of the releases stay as they were written.
            let is_release = directory.ends_with("tests/formats") && entry.path().is_dir();
            if is_release || ["target", ".git", "node_modules"].iter().any(|one| name == *one) {
                continue;
            }
            if entry.file_type().expect("it has a type").is_dir() {
                directories.push(entry.path());
            } else if let Ok(text) = fs::read_to_string(entry.path()) {
                let path = entry.path();
                let path = path.strip_prefix(&root).expect("it is below the root");
                found.push(Source { path: path.display().to_string(), text });
            }
        }
    }
    assert!(found.len() > 20, "the repository was not found");
    found
}

/// Fails with all breaches at once.
fn assert_none(breaches: &[String], what_to_do: &str) {
    assert!(breaches.is_empty(), "\n{}\n\n{what_to_do}\n", breaches.join("\n"));
}

/// The places in the code where one of the words stands.
fn uses_of<'a>(source: &'a Source, words: &'a [&str]) -> impl Iterator<Item = String> + 'a {
    source.code().flat_map(move |(number, line)| {
        let hits = words.iter().filter(move |word| has_word(line, word));
        hits.map(move |word| format!("{}:{number}: {word}", source.path))
    })
}

/// Whether `word` stands in `line` and is not the end of a longer name. If it is the beginning of a
/// path, it must not be the middle of a longer path either. `::redis::` is the crate, and not the
/// middle of a path.
fn has_word(line: &str, word: &str) -> bool {
    let joins = |c: char| c.is_alphanumeric() || "_.".contains(c);
    line.match_indices(word).any(|(at, _)| {
        let before = &line[..at];
        let name = before.strip_suffix("::").filter(|_| word.contains("::"));
        !name.unwrap_or(before).ends_with(joins)
    })
}

/// The modules of a crate from the top down, as its DESIGN.md lists them.
fn layers(krate: &str) -> Vec<String> {
    /// The descriptions begin in this column.
    const DESCRIPTION: usize = 34;
    let design = fs::read_to_string(root().join(krate).join("DESIGN.md")).expect("it can be read");
    let is_listed = |line: &&str| line.starts_with("    ");
    let lines = design.lines().skip_while(|line| !is_listed(line)).take_while(is_listed);
    let names = lines.flat_map(|line| line.get(..DESCRIPTION).unwrap_or(line).split_whitespace());
    names.map(|name| name.trim_end_matches(['*', '/']).to_owned()).collect()
}

/// The uses in a crate that do not run downwards.
fn upward_uses(krate: &str) -> Vec<String> {
    let layers = layers(krate);
    assert!(layers.len() > 5, "DESIGN.md does not list the modules of {krate}");
    let layer = |module: &str| layers.iter().position(|name| name == module);
    let tree = Tree::read(krate.trim_start_matches("crates/"));
    let mut breaches = Vec::new();
    for path in tree.modules.keys() {
        let Some(module) = path.first() else { continue };
        let Some(own) = layer(module) else {
            breaches.push(format!("{krate}: {module} is missing in DESIGN.md"));
            continue;
        };
        for (used, name) in tree.uses(path) {
            // The root of the crate is above all modules.
            if used.first().is_none_or(|used| layer(used).is_some_and(|used| used < own)) {
                breaches.push(format!("{krate}: {} uses {name}", path.join("::")));
            }
        }
    }
    let gone = layers.iter().filter(|name| !tree.modules.contains_key(&vec![(*name).clone()]));
    breaches.extend(gone.map(|name| format!("{krate}: {name} is in DESIGN.md and does not exist")));
    breaches
}

#[test]
fn modules_use_only_what_design_md_lists_below_them() {
    let crates = ["store", "register", "leasehold", "remote", "gateway", "cli"];
    let breaches: Vec<_> =
        crates.iter().flat_map(|it| upward_uses(&format!("crates/{it}"))).collect();
    assert_none(
        &breaches,
        "Move what is needed to a lower module, or correct the list in the crate's DESIGN.md.",
    );
}

#[test]
fn no_source_folder_has_more_than_25_files() {
    let mut counts = BTreeMap::<_, usize>::new();
    // The packages of Python and Go have no folder `src`, and Go keeps its tests beside the source.
    let is_in_package = |it: &Source| {
        let is_go = it.has_extension(&["go"]) && !it.path.ends_with("_test.go");
        it.path.starts_with("clients/python/leasehold_client/") || is_go
    };
    for source in sources().iter().filter(|it| it.path.contains("/src/") || is_in_package(it)) {
        let folder = Path::new(&source.path).with_file_name("").display().to_string();
        *counts.entry(folder).or_default() += 1;
    }
    counts.retain(|_, count| *count > 25);
    assert_none(
        &counts.into_keys().collect::<Vec<_>>(),
        "Move the files of one subject into a folder.",
    );
}

/// A reader who knows one store finds everything in the others.
#[test]
fn the_stores_with_a_server_or_a_file_are_alike() {
    let parts: &[(&str, &[&str])] = &[
        (
            "lib.rs",
            &[
                "\nconst GUARANTEES: Guarantees",
                "\npub const DESCRIPTOR: ",
                "\npub struct ",
                "\nimpl fmt::Display for ",
            ],
        ),
        ("config.rs", &["\npub"]),
        ("store.rs", &["\nimpl Store for "]),
        ("examine.rs", &["\nimpl Examine for "]),
    ];
    // The crate leasehold-register is the `Store` of these.
    let parts_of_a_register: &[(&str, &[&str])] = &[
        ("lib.rs", &["\npub const DESCRIPTOR: ", "RegisterStore"]),
        ("config.rs", &["\npub"]),
        ("store.rs", &["\nimpl Register for "]),
        ("examine.rs", &["\nimpl Examine for "]),
    ];
    let mut breaches = Vec::new();
    for store in crates::all().into_iter().filter(|name| name.starts_with("stores/")) {
        let folder = root().join("crates").join(&store).join("src");
        let manifest = fs::read_to_string(folder.with_file_name("Cargo.toml"));
        let is_register = manifest.is_ok_and(|text| text.contains("\nleasehold-register"));
        for (file, must_have) in if is_register { parts_of_a_register } else { parts } {
            let text = fs::read_to_string(folder.join(file)).unwrap_or_default();
            let missing = must_have.iter().filter(|part| !text.contains(**part));
            breaches.extend(missing.map(|part| format!("{store}/{file} lacks {:?}", part.trim())));
        }
        let wire = folder.join("wire");
        if !wire.is_dir() && !wire.with_extension("rs").is_file() {
            breaches.push(format!("{store} has no wire"));
        }
    }
    assert_none(&breaches, "Put each part of a store where the other stores have it.");
}

#[test]
fn only_the_wire_of_a_store_knows_its_driver() {
    let mut breaches = Vec::new();
    for source in sources() {
        let path = source.path.strip_prefix("crates/stores/").filter(|_| source.is_in_library());
        let Some((_, path)) = path.and_then(|path| path.split_once("/src/")) else { continue };
        // A test uses a driver to play another client.
        if !path.starts_with("wire") && !path.ends_with("_tests.rs") {
            breaches.extend(uses_of(&source, DRIVERS));
        }
    }
    assert_none(&breaches, "Put it behind a function or a type in the wire of the store.");
}

#[test]
fn the_core_does_no_io_and_reads_no_clock() {
    const FORBIDDEN: &[&str] = &[
        "std::env",
        "std::fs",
        "std::io",
        "std::net",
        "std::os",
        "std::process",
        "std::thread",
        "std::time::{",
        "Instant",
        "SystemTime",
        "clock_gettime",
        "async fn",
        "tokio",
        "futures",
        "rand::",
        "getrandom",
        "rustix",
    ];
    let core = |source: &Source| source.path.starts_with("crates/core/src/") && source.is_rust();
    let sources: Vec<Source> = sources().into_iter().filter(core).collect();
    assert!(!sources.is_empty(), "the core was not found");
    let breaches: Vec<_> = sources.iter().flat_map(|source| uses_of(source, FORBIDDEN)).collect();
    assert_none(&breaches, "The core is told the time and its randomness: take it as an argument.");
}

#[test]
fn one_file_reads_a_clock_and_one_draws_randomness() {
    const CLOCKS: &[&str] = &["Instant", "SystemTime", "UNIX_EPOCH", "clock_gettime"];
    const RANDOMNESS: &[&str] = &["getrandom", "rand::", "fastrand", "RandomState"];
    let mut breaches = Vec::new();
    for source in sources() {
        match source.path.as_str() {
            _ if !source.is_in_library() => {}
            "crates/store/src/clock.rs" => breaches.extend(uses_of(&source, RANDOMNESS)),
            "crates/store/src/random.rs" => breaches.extend(uses_of(&source, CLOCKS)),
            // These convert the expiry time that the AWS SDK reports.
            "crates/stores/s3/src/wire/sdk.rs" | "crates/stores/s3/src/wire/refresh.rs" => {
                let reads = ["Instant", "SystemTime::now", ".elapsed()", "clock_gettime"];
                breaches.extend(uses_of(&source, &[&reads, RANDOMNESS].concat()));
            }
            _ => breaches.extend(uses_of(&source, &[CLOCKS, RANDOMNESS].concat())),
        }
    }
    assert_none(
        &breaches,
        "Only clock.rs reads a clock (one that counts time asleep), and only random.rs draws \
         randomness: ask those.",
    );
}

#[test]
fn nothing_is_left_undone_or_skipped() {
    const FORBIDDEN: &[&str] = &["todo!", "unimplemented!", "dbg!"];
    let mut breaches = Vec::new();
    for source in sources().iter().filter(|source| source.is_rust() && !source.is_this()) {
        breaches.extend(uses_of(source, FORBIDDEN));
        // `./test --all` runs the tests that need root, and `./test` says so.
        // The tests of other systems name each case that cannot run there.
        let may_ignore = source.path.starts_with("crates/testing/platforms/");
        let ignored = source.code().filter(|(_, line)| {
            let line = line.trim();
            !may_ignore && line.starts_with("#[ignore") && line != "#[ignore = \"needs root\"]"
        });
        breaches.extend(ignored.map(|(number, line)| format!("{}:{number}:{line}", source.path)));
    }
    assert_none(&breaches, "Finish it, or leave it out. Only a test that `needs root` is ignored.");
}

/// A test that fails now and then has found a fault, or has one.
#[test]
fn no_test_is_retried() {
    const FOLDERS: [&str; 4] = [".config/", ".ci/", ".github/", "tools/test/"];
    let runs_tests = |path: &str| path == "test" || FOLDERS.iter().any(|it| path.starts_with(it));
    let mut breaches = Vec::new();
    for source in sources().iter().filter(|source| runs_tests(&source.path)) {
        let code = source.text.lines().filter(|line| !line.trim().starts_with('#'));
        let set = code.filter(|it| it.to_lowercase().contains("retries") && *it != "retries = 0");
        breaches.extend(set.map(|line| format!("{}: {line}", source.path)));
    }
    assert_none(&breaches, "Give the test a simulated clock, a longer lease or more slots.");
}

#[test]
fn every_sleep_in_a_test_says_why() {
    let mut breaches = Vec::new();
    for source in sources().iter().filter(|source| source.is_rust() && !source.is_this()) {
        let test_code = ["/tests/", "crates/contract/", "crates/testing/scenes/"]
            .iter()
            .any(|part| source.path.contains(part));
        let mut in_tests = test_code;
        let lines: Vec<&str> = source.text.lines().collect();
        for (index, line) in lines.iter().enumerate() {
            in_tests |= line.contains("#[cfg(test)]");
            let code = line.split("//").next().unwrap_or_default();
            let sleeps = has_word(code, "sleep(");
            let near = &lines[index.saturating_sub(3)..=index];
            if in_tests && sleeps && !near.iter().any(|line| line.contains("// sleep: ")) {
                breaches.push(format!("{}:{}: {}", source.path, index + 1, line.trim()));
            }
        }
    }
    assert_none(
        &breaches,
        "Await the event itself. Where time is the subject, say so: `// sleep: why`, on the line \
         or up to three above.",
    );
}

#[test]
fn nothing_depends_on_one_machine() {
    const FORBIDDEN: &[&str] = &[
        "/work/",
        "/root/",
        "artifactory",
        "registry.npmjs",
        "pythonhosted.org",
        "index-url",
        "\"resolved\":",
    ];
    let mut breaches = Vec::new();
    for source in sources().iter().filter(|source| !source.is_this()) {
        for (index, line) in source.text.lines().enumerate() {
            for word in FORBIDDEN.iter().filter(|word| line.contains(**word)) {
                breaches.push(format!("{}:{}: {word}", source.path, index + 1));
            }
        }
    }
    assert_none(&breaches, "Leave out paths and hosts that only some machine has.");
}

/// npm leaves symbolic links out of a package, so the client for Node has copies.
#[test]
fn the_package_for_node_contains_the_licences() {
    let folder = root().join("clients/node");
    let manifest = fs::read_to_string(folder.join("package.json")).expect("it can be read");
    let mut breaches = Vec::new();
    for name in ["LICENSE-APACHE", "LICENSE-MIT"] {
        let copy = folder.join(name);
        let is_same = fs::read(&copy).ok() == fs::read(root().join(name)).ok();
        if copy.is_symlink() || !is_same || !manifest.contains(&format!("\"{name}\"")) {
            breaches.push(format!("clients/node/{name}"));
        }
    }
    assert_none(&breaches, "Copy the file of the repository, and list it in package.json.");
}

#[test]
fn the_rules_see_what_they_look_for() {
    assert!(has_word("let x = redis::cmd()", "redis::"));
    assert!(has_word("use ::redis::Value;", "redis::"));
    assert!(!has_word("use crate::stores::redis::wire", "redis::"));
    assert!(!has_word("use leasehold_rand::x", "rand::"));
    assert!(has_word("std::time::SystemTime::now()", "SystemTime"));
    assert!(has_word("    sleep(ttl).await", "sleep("));
    assert!(has_word("    tokio::time::sleep(ttl).await", "sleep("));
    assert!(!has_word("time.sleep(1000)", "sleep("));
}
