use std::collections::HashMap;
use std::ffi::OsString;
use std::os::unix::ffi::OsStringExt as _;
use std::path::Path;

use super::*;
use crate::config::store_url;
use clap::Parser as _;
use leasehold_operations::{REDACTED_VARIABLE, STORE_VARIABLE};
use proptest::prelude::*;
use proptest::sample::select;

fn common(config: Option<&Path>, store: Option<&str>) -> Common {
    let mut line = vec!["leasehold".to_owned()];
    line.extend(config.map(|path| format!("--config={}", path.display())));
    line.extend(store.map(|store| format!("--store={store}")));
    line.push("ls".to_owned());
    crate::args::Args::parse_from(line).common
}

fn load(
    file: &str,
    variables: &[(&'static str, &str)],
    store: Option<&str>,
    flags: Flags,
) -> Result<Settings, Failure> {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("config.toml");
    std::fs::write(&path, file).unwrap();
    let variables: HashMap<_, _> = variables.iter().copied().collect();
    let environment = |name| variables.get(name).map(OsString::from);
    Settings::load(&common(Some(&path), store), flags, &environment)
}

const FILE: &str = "# mine\nstore = \"memory:\"\nttl = \"7s\"\ngrace = \"1s\"\nwait = \"3s\"\n";

#[test]
fn flags_go_over_the_environment_and_that_over_the_file() {
    let second = Duration::from_secs(1);
    let settings = load(FILE, &[], None, Flags::default()).unwrap();
    assert_eq!(settings.ttl.value, 7 * second);
    assert!(settings.ttl.origin.to_string().ends_with("config.toml:3"), "{}", settings.ttl.origin);
    assert_eq!(settings.store.value, "memory:");
    assert_eq!(settings.wait, WaitTime::For(3 * second));

    let variables = [("LEASEHOLD_TTL", "8s"), ("LEASEHOLD_STORE", "sqlite:/x")];
    let settings = load(FILE, &variables, None, Flags::default()).unwrap();
    assert_eq!(
        settings.ttl,
        Sourced { value: 8 * second, origin: Origin::Variable("LEASEHOLD_TTL") }
    );
    assert_eq!(settings.store.value, "sqlite:/x");

    let flags = Flags { ttl: Some(9 * second), ..Flags::default() };
    let settings = load(FILE, &variables, Some("sqlite:/y"), flags).unwrap();
    assert_eq!(settings.ttl, Sourced { value: 9 * second, origin: Origin::Flag("--ttl") });
    assert_eq!(settings.store.value, "sqlite:/y");
    assert_eq!(settings.grace.value, second);
}

/// A shell may set `XDG_STATE_HOME` while cron does not, which would let both hold the same lock.
#[test]
fn a_second_default_store_of_a_user_is_refused() {
    let home = tempfile::tempdir().unwrap();
    let check = |state: &str| {
        let environment = |name: &'static str| -> Option<OsString> {
            match name {
                "HOME" => Some(home.path().into()),
                "XDG_STATE_HOME" => Some(home.path().join(state).into()),
                _ => None,
            }
        };
        let store = Sourced { value: "sqlite:".to_owned(), origin: Origin::Default };
        check_default(&store, &environment).map_err(|error| Failure::from(error).code)
    };
    assert_eq!(check("state"), Ok(()));
    let usual = home.path().join(".local/state/leasehold");
    std::fs::create_dir_all(&usual).unwrap();
    std::fs::write(usual.join("leasehold.db"), "").unwrap();
    assert_eq!(check("state"), Err(exit::CONFIG));
    assert_eq!(check(".local/state"), Ok(()));
}

#[test]
fn the_default_grace_follows_the_ttl() {
    let flags = |ttl| Flags { ttl: Some(Duration::from_secs(ttl)), ..Flags::default() };
    let grace = |ttl| load("", &[], None, flags(ttl)).unwrap().grace.value;
    assert_eq!(grace(2), Duration::from_millis(500));
    assert_eq!(grace(600), Duration::from_secs(5));
}

#[test]
fn a_demand_is_a_setting_like_the_others() {
    use leasehold::Property;
    let file = "demand = \"line, wakes\"\n";
    let demanded = |variables: &[_], flag| {
        let flags = Flags { demand: flag, ..Flags::default() };
        load(file, variables, None, flags).unwrap().demanded()
    };
    assert_eq!(demanded(&[], None), Property::Line | Property::Wakes);
    let variable = [("LEASEHOLD_DEMAND", "counting")];
    assert_eq!(demanded(&variable, None), Property::Counting.into());
    assert_eq!(demanded(&variable, Some(Properties::NONE)), Properties::NONE);
    let variable = [("LEASEHOLD_DEMAND", "speed")];
    let failure = load(file, &variable, None, Flags::default()).unwrap_err();
    assert_eq!(failure.code, exit::CONFIG);
    assert!(failure.message.contains("unknown store property \"speed\""), "{failure}");
}

#[test]
fn a_bad_value_names_where_it_came_from() {
    let bad = |file, variables: &[_]| load(file, variables, None, Flags::default()).unwrap_err();
    let failure = bad("\n\nttl = \"30\"", &[]);
    assert_eq!(failure.code, exit::CONFIG);
    let message = failure.message;
    assert!(message.contains("config.toml:3: invalid value \"30\": it has no unit"), "{message}");
    let failure = bad("", &[("LEASEHOLD_GRACE", "soon")]);
    assert_eq!(failure.code, exit::CONFIG);
    assert!(failure.message.starts_with("LEASEHOLD_GRACE: invalid value \"soon\""), "{failure}");
    let failure = bad("store = \"memory:\"\ntt1 = \"3s\"\n", &[]);
    assert!(failure.message.contains("config.toml:2: unknown field `tt1`"), "{failure}");
    assert!(bad("history = false", &[]).message.contains("history = \"off\""));
    assert!(bad("store = 3", &[]).message.contains("config.toml:1:"));
    assert!(bad("store = \"", &[]).message.contains("config.toml:1:"));
}

#[test]
fn a_file_that_was_named_must_exist_and_the_default_need_not() {
    let load = |config: Option<&Path>, home: &str| {
        let home = OsString::from(home);
        let environment = move |name| (name == "HOME").then(|| home.clone());
        Settings::load(&common(config, None), Flags::default(), &environment)
    };
    assert_eq!(load(None, "/nonexistent").unwrap().store.origin, Origin::Default);
    let failure = load(Some(Path::new("/nonexistent/c.toml")), "/nonexistent").unwrap_err();
    assert_eq!(failure.code, exit::CONFIG);
    assert!(failure.message.contains("/nonexistent/c.toml"), "{failure}");
}

/// Otherwise, the lock would silently go to a private or differently named file.
#[test]
fn a_store_that_is_empty_or_not_utf_8_is_refused() {
    for (bytes, says) in
        [(&b""[..], "the value is empty"), (b"sqlite:/caf\xe9.db", "not valid UTF-8")]
    {
        let value = OsString::from_vec(bytes.to_vec());
        let environment = |name| (name == STORE_VARIABLE).then(|| value.clone());
        let config = common(Some(Path::new("/dev/null")), None);
        let failure = Settings::load(&config, Flags::default(), &environment).unwrap_err();
        assert_eq!(failure.code, exit::CONFIG);
        assert!(failure.message.starts_with("LEASEHOLD_STORE: "), "{failure}");
        assert!(failure.message.contains(says), "{failure}");
    }
}

#[test]
fn a_store_without_its_password_is_not_guessed() {
    let shown = "redis://app@locks.example:6379/0";
    let nested = |file: &str, url: &str, store| {
        let variables = [(STORE_VARIABLE, url), (REDACTED_VARIABLE, shown)];
        load(file, &variables, store, Flags::default())
    };
    let failure = nested("", shown, None).unwrap_err();
    assert_eq!(failure.code, exit::CONFIG);
    assert!(failure.message.contains("password"), "{failure}");
    // The file names a different store from the variable.
    assert!(nested("store = \"memory:\"", shown, None).is_err());
    // An explicitly chosen store is used, whether it comes from a flag or a changed variable.
    assert_eq!(nested("", shown, Some("memory:")).unwrap().store.value, "memory:");
    assert_eq!(nested("", "sqlite:/a", None).unwrap().store.value, "sqlite:/a");
    // The file names the same store, with its password.
    let file = "store = \"memory:\"";
    let variables = [(STORE_VARIABLE, "memory:"), (REDACTED_VARIABLE, "memory:")];
    assert_eq!(load(file, &variables, None, Flags::default()).unwrap().store.value, "memory:");
}

#[test]
fn the_command_is_told_when_a_password_was_taken_out() {
    let redacted = |url| store_url::command_environment(url, "shown", None, false)[1].1.clone();
    assert_eq!(redacted("redis://:secret@h/0"), "shown");
    assert_eq!(redacted("redis+unix:///run/r.sock?password=x"), "shown");
    assert_eq!(redacted("redis://h:6379/0"), "");
    assert_eq!(redacted("sqlite:/a@b:c.db"), "");
}

/// The default store is per user, so root's cron job and a deploy user do not exclude each other.
#[test]
fn the_store_of_the_machine_is_one_for_all_users() {
    let line = ["leasehold", "--config=/dev/null", "ls", "--system"];
    let common = crate::args::Args::parse_from(line).common;
    let environment = |name| (name == "LEASEHOLD_STORE").then(|| OsString::from("memory:"));
    let settings = Settings::load(&common, Flags::default(), &environment).unwrap();
    assert_eq!(settings.store.value, "sqlite:/var/lib/leasehold/leasehold.db");
    assert_eq!(settings.store.origin.to_string(), "--system");
    let both = ["leasehold", "ls", "--system", "--store=memory:"];
    assert!(crate::args::Args::try_parse_from(both).is_err());
}

/// Each working directory would get its own store, so a cron job and a shell could both hold the
/// lock.
#[test]
fn a_relative_store_is_only_for_the_command_line() {
    let load = |file: &str, variables: &[_], store| load(file, variables, store, Flags::default());
    for relative in ["sqlite:locks.db", "sqlite:./locks.db", "sqlite:locks.db?prefix=a"] {
        let variable = load("", &[(STORE_VARIABLE, relative)], None).unwrap_err();
        assert!(variable.message.starts_with("LEASEHOLD_STORE: "), "{variable}");
        let file = load(&format!("store = {relative:?}"), &[], None).unwrap_err();
        assert!(file.message.contains("config.toml:1: "), "{file}");
        for failure in [variable, file] {
            assert_eq!(failure.code, exit::CONFIG);
            assert!(failure.message.contains("an absolute path"), "{failure}");
        }
        assert_eq!(load("", &[], Some(relative)).unwrap().store.value, relative);
    }
    for whole in ["sqlite:", "sqlite:?prefix=a", "sqlite:/locks.db", "sqlite:///locks.db"] {
        assert!(load("", &[(STORE_VARIABLE, whole)], None).is_ok(), "{whole}");
    }
}

/// A configuration file entry, or a fragment of one.
fn entry_or_piece() -> impl Strategy<Value = String> {
    let names = ["store", "ttl", "grace", "wait", "max_hold", "note", "demand", "other"];
    let values = [
        "",
        "30s",
        "99999999999999999999s",
        "99999999999h",
        "sqlite:",
        "sqlite:locks.db",
        "redis://:secret@[::1]",
        "line,",
        "\\u0000",
        "é",
    ];
    let pieces = ["ttl", "=", "\n", "#", "\"", "\"\"\"", "'", "[", "]", "{", "\\", "1", "\u{0}"];
    let entry = (select(names.to_vec()), select(values.to_vec()));
    prop_oneof![
        4 => entry.prop_map(|(name, value)| format!("{name} = \"{value}\"\n")),
        1 => select(pieces.to_vec()).prop_map(ToOwned::to_owned),
    ]
}

const VARIABLES: &[&str] = &[
    "LEASEHOLD_STORE",
    "LEASEHOLD_TTL",
    "LEASEHOLD_GRACE",
    "LEASEHOLD_WAIT",
    "LEASEHOLD_MAX_HOLD",
    "LEASEHOLD_NOTE",
    "LEASEHOLD_DEMAND",
];

/// Fragments of values for [`VARIABLES`].
const VALUES: &[&[u8]] = &[
    b"30s",
    b"99999999999999999999",
    b"h",
    b"forever",
    b"sqlite:",
    b"/locks.db",
    b"redis://:secret@[::1]",
    b"line,",
    b"-",
    b"\n",
    b"\xff",
];

proptest! {
    #![proptest_config(ProptestConfig { failure_persistence: None, ..ProptestConfig::default() })]

    /// Even for a half-written file, an error names the file and the line.
    #[test]
    fn any_configuration_file_can_be_read(
        parts in proptest::collection::vec(entry_or_piece(), 0..4),
    ) {
        if let Err(failure) = load(&parts.concat(), &[], None, Flags::default()) {
            assert_eq!(failure.code, exit::CONFIG);
            assert!(failure.message.contains("config.toml:"), "{failure}");
        }
    }

    #[test]
    fn any_environment_variable_can_be_read(
        name in select(VARIABLES),
        parts in proptest::collection::vec(select(VALUES), 0..4),
    ) {
        let value = OsString::from_vec(parts.concat());
        let environment = |asked: &'static str| (asked == name).then(|| value.clone());
        let config = common(Some(Path::new("/dev/null")), None);
        if let Err(failure) = Settings::load(&config, Flags::default(), &environment) {
            assert_eq!(failure.code, exit::CONFIG);
            assert!(failure.message.starts_with(name), "{failure}");
        }
    }
}
