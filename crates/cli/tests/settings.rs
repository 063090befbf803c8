//! Settings as people and their tools write them. A slip must not lead to another lock silently.

use std::fs;

use crate::lab::{Finished, Lab, Process};

/// Runs the program with these variables, and without the store of the lab.
fn with(lab: &Lab, variables: &[(&str, &str)], line: &str) -> Finished {
    let mut command = lab.leasehold(&line.split(' ').collect::<Vec<_>>());
    Process::of(command.env_remove("LEASEHOLD_STORE").envs(variables.iter().copied())).finish()
}

const TRY: &str = "run k --try -q -- true";

#[test]
fn text_after_the_store_leads_to_no_other_lock() {
    let lab = Lab::new();
    assert_eq!(lab.run(&["acquire", "k", "--ttl", "1h"]).code, Some(0));
    for (end, codes) in [(" ", [75, 75, 75]), ("  # shared", [64, 78, 78])] {
        let url = format!("{}{end}", lab.store());
        fs::write(lab.path("c.toml"), format!("store = {url:?}")).unwrap();
        let done = [
            lab.run(&["run", "k", "--try", "--store", &url, "--", "true"]),
            with(&lab, &[("LEASEHOLD_STORE", &url)], TRY),
            with(&lab, &[("LEASEHOLD_CONFIG", "c.toml ")], TRY),
        ];
        for (done, code) in done.iter().zip(codes) {
            assert_eq!(done.code, Some(code), "{done:?}");
            assert_eq!(done.stderr.contains("comment"), code != 75, "{done:?}");
        }
    }
    let state = format!("{} # mine", lab.path("state").display());
    for variable in [
        ("LEASEHOLD_CONFIG", "c.toml # mine"),
        ("LEASEHOLD_TTL", "30s # short"),
        ("XDG_STATE_HOME", &state),
    ] {
        let done = with(&lab, &[variable], TRY);
        assert!(done.code == Some(78) && done.stderr.contains("comment"), "{done:?}");
    }
}

#[test]
fn a_file_that_a_blank_named_is_not_left_behind() {
    let lab = Lab::new();
    assert_eq!(lab.run(&["acquire", "k", "--ttl", "1h"]).code, Some(0));
    let rename = |from: &str, to: &str| {
        for end in ["", "-wal"].into_iter().filter(|end| lab.path(&format!("{from}{end}")).exists())
        {
            fs::rename(lab.path(&format!("{from}{end}")), lab.path(&format!("{to}{end}"))).unwrap();
        }
    };
    rename("locks.db", "locks.db ");
    let done = with(&lab, &[("LEASEHOLD_STORE", &format!("{} ", lab.store()))], TRY);
    assert!(done.code == Some(78) && done.stderr.contains("ends with a space"), "{done:?}");
    rename("locks.db ", "locks.db");
    assert_eq!(with(&lab, &[("LEASEHOLD_STORE", &lab.store())], TRY).code, Some(75));
}

#[test]
fn a_key_with_the_rest_of_its_line_gets_a_warning() {
    let lab = Lab::new();
    for (line, says) in [
        (&["run", "nightly  # report", "--", "true"][..], "comment"),
        (&["once", "j", "--version", "v1 ", "--", "true"], "whitespace"),
    ] {
        let done = lab.run(line);
        assert!(done.code == Some(0) && done.stderr.contains(says), "{done:?}");
    }
    assert_eq!(lab.run(&["run", "two words#1", "--", "true"]).stderr, "");
}

#[test]
fn a_store_that_went_missing_gets_a_warning() {
    let lab = Lab::new();
    let warned = |variables: &[(&str, &str)], says: &str| {
        let done = with(&lab, variables, TRY);
        assert!(done.code == Some(0) && done.stderr.contains(says), "{variables:?}: {done:?}");
        assert!(!done.stderr.contains("sesame"), "{done:?}");
        let cured = with(&lab, &[variables, &[("LEASEHOLD_STORE", "sqlite:")]].concat(), TRY);
        assert_eq!(cured.stderr, "", "{variables:?}");
    };
    let says = "ignoring the unknown variable LEASEHOLD_LOCKS. Did you mean LEASEHOLD_STORE?";
    warned(&[("LEASEHOLD_LOCKS", "redis://:sesame@127.0.0.1:1")], says);
    warned(&[("LEASEHOLD_CONFIG", "")], "LEASEHOLD_CONFIG is empty");
    for text in ["", "# store = \"redis://h\"\nttl = \"9s\"\n"] {
        fs::write(lab.path("c.toml"), text).unwrap();
        warned(&[("LEASEHOLD_CONFIG", "c.toml")], "c.toml does not set a store");
    }
    assert!(with(&lab, &[], "ls --config c.toml").stderr.contains("does not set a store"));
    fs::write(lab.path("c.toml"), "store = \"sqlite:\"").unwrap();
    let own = [("LEASEHOLD_CONFIG", "c.toml"), ("LEASEHOLD_VERSION", "1"), ("LEASEHOLD_URL", "x")];
    assert_eq!(with(&lab, &own, TRY).stderr, "");
    let done = with(&lab, &[own[0], ("LEASEHOLD_MAXHOLD", "1h")], TRY);
    assert!(done.stderr.contains("Did you mean LEASEHOLD_MAX_HOLD?"), "{done:?}");

    assert_eq!(with(&lab, &[], TRY).stderr, "", "no setting is no slip");
    fs::create_dir_all(lab.path("config/leasehold")).unwrap();
    fs::write(lab.path("config/leasehold.toml"), "").unwrap();
    warned(&[], "leasehold.toml is not read");
    fs::write(lab.path("config/leasehold/config.toml"), "").unwrap();
    warned(&[], "config.toml is empty");
}

#[test]
fn a_file_for_a_newer_version_is_told_from_a_mistake() {
    let lab = Lab::new();
    for (text, code, says) in [
        ("format = 1\nttl = \"1h, 30m\"", 0, ""),
        ("format = 2\n[store]\nurl = 1", 65, "Upgrade leasehold"),
        ("format = 0", 78, "c.toml:1: "),
        ("\nmax-hold = \"1h\"", 78, "c.toml:2: unknown field `max-hold`. Did you mean `max_hold`?"),
        ("url = \"sqlite:\"", 78, "Did you mean `store`?"),
        ("LEASEHOLD_TTL = \"9s\"", 78, "Did you mean `ttl`?"),
        ("\nttl =\u{a0}\"9s\"", 78, "The line contains U+00A0"),
        ("fairness = \"strict\"", 78, "If the setting is from a newer version"),
    ] {
        fs::write(lab.path("c.toml"), text).unwrap();
        let done = lab.run(&["ls", "--config", "c.toml"]);
        assert!(done.code == Some(code) && done.stderr.contains(says), "{text}: {done:?}");
    }
}
