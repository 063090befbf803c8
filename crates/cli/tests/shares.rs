//! `leasehold run --shared` and `--slots`: several holders at a time.

use crate::lab::{ANSWERED, LEASEHOLD, Lab};

/// Holds the lock until the file `go` is there.
const HOLD: &str = "while ! test -e go; do sleep 0.02; done; echo $LEASEHOLD_FENCE >> fences";

fn let_go(lab: &Lab) {
    std::fs::write(lab.path("go"), "").unwrap();
}

#[test]
fn readers_run_beside_each_other_and_a_writer_alone() {
    let lab = Lab::new();
    let readers: Vec<_> =
        (0..2).map(|_| lab.start(&["run", "k", "--shared", "--", "sh", "-c", HOLD])).collect();
    lab.wait_for_line("k", 2, 0);
    let busy = lab.run(&["run", "k", "--try", "--", "true"]);
    assert_eq!(busy.code, Some(75), "{busy:?}");
    let writer = lab.start(&["run", "k", "--", "sh", "-c", HOLD]);
    lab.wait_for_line("k", 2, 1);
    let late = lab.run(&["run", "k", "--shared", "--try", "--", "true"]);
    assert_eq!(late.code, Some(75), "a reader does not overtake the writer: {late:?}");
    let_go(&lab);
    for process in readers.into_iter().chain([writer]) {
        let done = process.finish();
        assert_eq!(done.code, Some(0), "{done:?}");
    }
    let fences: Vec<u64> =
        lab.wait_for("fences").lines().map(|line| line.parse().unwrap()).collect();
    assert!(fences.len() == 3 && fences[2] > fences[0].max(fences[1]), "{fences:?}");
}

#[test]
fn so_many_slots_run_at_a_time() {
    let lab = Lab::new();
    let slots = ["run", "k", "--slots", "3"];
    let start = |units: &str| {
        lab.start(&[&slots[..], &["--units", units, "--", "sh", "-c", HOLD]].concat())
    };
    let one = start("1");
    let two = start("2");
    lab.wait_for_line("k", 2, 0);
    let full = lab.run(&[&slots[..], &["--try", "--", "true"]].concat());
    assert_eq!(full.code, Some(75), "{full:?}");
    let other = lab.run(&["run", "k", "--slots", "5", "--", "true"]);
    assert_eq!(other.code, Some(64), "{other:?}");
    assert!(
        other.stderr.contains("with 3 slots") && other.stderr.contains("with 5 slots"),
        "{other:?}"
    );
    let_go(&lab);
    for process in [one, two] {
        let done = process.finish();
        assert_eq!(done.code, Some(0), "{done:?}");
    }
    let free = lab.run(&["run", "k", "--slots", "5", "--", "true"]);
    assert_eq!(free.code, Some(0), "{free:?}");
}

#[test]
fn a_share_that_cannot_be_is_bad_usage() {
    let lab = Lab::new();
    for flags in [
        &["--slots", "0"][..],
        &["--slots", "3", "--units", "0"],
        &["--slots", "3", "--units", "4"],
        &["--slots", "4294967295"],
        &["--units", "2"],
        &["--shared", "--slots", "3"],
    ] {
        let done = lab.run(&[&["run", "k"], flags, &["--", "touch", "ran"]].concat());
        assert_eq!(done.code, Some(64), "{flags:?}: {done:?}");
        assert!(!done.stderr.is_empty() && !lab.path("ran").exists(), "{flags:?}");
    }
}

#[test]
fn a_script_holds_a_share() {
    let lab = Lab::new();
    let acquire = |flags: &[&str]| {
        let done = lab.run(&[&["acquire", "k", "--ttl=30s", "--try"], flags].concat());
        assert_eq!(done.code, Some(0), "{done:?}");
        let grant = done.json();
        grant["token"].as_str().unwrap().to_owned()
    };
    let tokens = [acquire(&["--slots", "3"]), acquire(&["--slots", "3", "--units", "2"])];
    assert_eq!(lab.run(&["acquire", "k", "--ttl=30s", "--try", "--slots", "3"]).code, Some(75));
    for token in &tokens {
        for verb in ["check", "renew", "release"] {
            let done = lab.run(&[verb, "k", "--token", token]);
            assert_eq!(done.code, Some(0), "{verb}: {done:?}");
        }
        let gone = lab.run(&["check", "k", "--token", token]);
        assert_eq!(gone.code, Some(97), "{gone:?}");
    }
}

#[test]
fn an_operator_changes_the_number_of_slots_while_work_goes_on() {
    let lab = Lab::new();
    let start = || lab.start(&["run", "k", "--slots", "stored", "--", "sh", "-c", HOLD]);
    let unset = lab.run(&["run", "k", "--slots", "stored", "--", "true"]);
    assert_eq!(unset.code, Some(64), "{unset:?}");
    assert!(unset.stderr.contains("leasehold slots KEY N"), "{unset:?}");
    let unknown = lab.run(&["slots", "k"]);
    assert_eq!((unknown.code, unknown.stdout.as_str()), (Some(1), ""), "{unknown:?}");
    assert_eq!(lab.run(&["slots", "k", "0"]).code, Some(64));
    assert_eq!(lab.run(&["slots", "k", "1"]).code, Some(0));
    let told = lab.run(&["slots", "k"]);
    assert_eq!((told.code, told.stdout.as_str()), (Some(0), "1\n"), "{told:?}");

    let first = start();
    lab.wait_for_line("k", 1, 0);
    let raised = lab.run(&["slots", "k", "2"]);
    assert!(raised.code == Some(0) && raised.stderr.contains("leaves 0 slots free"), "{raised:?}");
    let busy = lab.run(&["run", "k", "--slots", "stored", "--try", "--", "true"]);
    assert_eq!(busy.code, Some(75), "who has the whole keeps it: {busy:?}");
    let_go(&lab);
    assert_eq!(first.finish().code, Some(0));
    std::fs::remove_file(lab.path("go")).unwrap();
    let both = [start(), start()];
    lab.wait_for_line("k", 2, 0);
    let seen = lab.run(&["inspect", "k"]);
    assert!(seen.stdout.contains("50.0 % of the capacity"), "{seen:?}");
    let raised = lab.run(&["slots", "k", "6"]);
    let told = "now has 6 slots. Its 2 current holders keep their share of the key until they \
                finish, which leaves 0 slots free";
    assert!(raised.stderr.contains(told), "{raised:?}");
    let held = lab.run(&["forget", "k"]);
    assert!(held.code == Some(75) && held.stderr.contains("is held by"), "{held:?}");
    let_go(&lab);
    for process in both {
        assert_eq!(process.finish().code, Some(0));
    }
    assert_eq!(lab.run(&["forget", "k"]).code, Some(0));
    assert_eq!(lab.run(&["slots", "k"]).code, Some(1));
}

/// Once, the advice was to update leasehold.
#[test]
fn a_key_with_another_use_can_be_forgotten() {
    let lab = Lab::new();
    let elect = || lab.run(&["elect", "k", "--", "true"]);
    assert_eq!(lab.run(&["slots", "k", "2"]).code, Some(0));
    let refused = elect();
    let told =
        refused.stderr.contains("stored slots uses this key") && refused.stderr.contains("forget");
    assert!(refused.code == Some(64) && told, "{refused:?}");
    assert_eq!(lab.run(&["forget", "k"]).code, Some(0));
    assert_eq!(elect().code, Some(0));
}

#[test]
fn several_keys_are_held_together_or_not_at_all() {
    let lab = Lab::new();
    let hold =
        "while ! test -e go; do sleep 0.02; done; echo \"$LEASEHOLD_KEY $LEASEHOLD_FENCES\" > told";
    let holder = lab.start(&["run", "b", "--and", "a", "--note", "why", "--", "sh", "-c", hold]);
    lab.wait_for_line("a", 1, 0);
    lab.wait_for_line("b", 1, 0);
    let busy = lab.run(&["run", "c", "--and", "a", "--try", "--", "true"]);
    let told = busy.stderr.contains("\"a\" is not free: held by") && busy.stderr.contains("(why)");
    assert!(busy.code == Some(75) && told, "{busy:?}");
    let late = lab.run(&["run", "c", "--and", "b", ANSWERED, "--", "true"]);
    let told = late.stderr.contains("could not lock all keys")
        && late.stderr.contains("\"c\", \"b\" were not all granted");
    assert!(late.code == Some(124) && told, "{late:?}");
    let free = lab.run(&["run", "c", "--try", "--", "true"]);
    assert_eq!(free.code, Some(0), "nothing is kept: {free:?}");
    let twice = lab.run(&["run", "c", "--and", "c", "--", "true"]);
    assert!(twice.code == Some(64) && twice.stderr.contains("listed twice"), "{twice:?}");
    let waiter = lab.start(&["run", "a", "--and", "b", "--", "true"]);
    lab.wait_for_line("a", 1, 1);
    let_go(&lab);
    for process in [holder, waiter] {
        assert_eq!(process.finish().code, Some(0));
    }
    let told = lab.wait_for("told");
    let (key, fences) = told.trim().split_once(' ').unwrap();
    let fences: serde_json::Value = serde_json::from_str(fences).unwrap();
    assert!(key == "b" && fences["a"].is_u64() && fences["b"].is_u64(), "{told}");
}

#[test]
fn each_of_several_keys_has_a_share_of_its_own() {
    let lab = Lab::new();
    let beside = |other: &str| {
        let key = format!("tenant/{other}");
        lab.run(&["run", &key, "--and", "pool:slots=2", "--try", "--", "true"])
    };
    let pool = "while ! test -e go; do sleep 0.02; done";
    let first = lab.start(&["run", "tenant/1", "--and", "pool:slots=2", "--", "sh", "-c", pool]);
    lab.wait_for_line("pool", 1, 0);
    assert_eq!(beside("2").code, Some(0), "another tenant has the second slot");
    assert_eq!(beside("1").code, Some(75), "a tenant is alone");
    std::fs::write(lab.path("go"), "").unwrap();
    assert_eq!(first.finish().code, Some(0));
    let bad = lab.run(&["run", "a", "--and", "b:slots=0", "--", "true"]);
    assert!(bad.code == Some(64) && bad.stderr.contains("slots=0"), "{bad:?}");
}

#[test]
fn waiters_for_a_tenant_leave_the_slots_to_other_tenants() {
    let lab = Lab::new();
    let run = |tenant, rest: &[&str]| {
        lab.start(&[&["run", tenant, "--and", "all:slots=3"], rest].concat())
    };
    let big: Vec<_> = (0..4).map(|_| run("tenant/big", &["--", "sh", "-c", HOLD])).collect();
    lab.wait_for_line("tenant/big", 1, 3);
    lab.wait_for_line("all", 1, 0);
    assert_eq!(run("tenant/small", &["--try", "--", "true"]).finish().code, Some(0));
    let_go(&lab);
    for process in big {
        assert_eq!(process.finish().code, Some(0));
    }
}

/// Once, the inner command had the fences of the outer keys, and none for its own key.
#[test]
fn a_command_inside_another_is_told_the_fences_of_its_own_keys() {
    let lab = Lab::new();
    let inner = [LEASEHOLD, "run", "c", "--", "sh", "-c", "echo $LEASEHOLD_FENCES"];
    let done = lab.run(&[&["run", "a", "--and", "b", "--"][..], &inner].concat());
    let fences = done.json();
    let keys: Vec<_> = fences.as_object().unwrap().keys().collect();
    assert_eq!(keys, ["c"], "{done:?}");
}

#[test]
fn a_command_under_several_keys_ends_when_one_is_lost() {
    let lab = Lab::new();
    let script = "trap 'echo ended > ended; exit' TERM; touch began; while :; do sleep 0.02; done";
    let holder = lab.start(&["run", "a", "--and", "b", "--", "sh", "-c", script]);
    lab.wait_for("began");
    assert_eq!(lab.run(&["break", "b", "--yes"]).code, Some(0));
    let done = holder.finish();
    assert!(done.code == Some(97) && done.stderr.contains("lost the lock on \"b\""), "{done:?}");
    assert_eq!(lab.wait_for("ended").trim(), "ended");
    let free = lab.run(&["run", "a", "--try", "--", "true"]);
    assert_eq!(free.code, Some(0), "the other one is released: {free:?}");
}
