//! `leasehold move`, between real servers, and the restore of a backup.

use std::os::unix::fs::PermissionsExt as _;
use std::process::Command;

use leasehold_testbed::{Etcd, Mysql, Postgres, Redis, ZooKeeper};

use crate::lab::{Finished, Lab, Process, SHORT_LEASE, eventually};

const MIGRATION: [&str; 7] = ["once", "schema", "--version", "7", "--", "echo", "it ran"];

fn fence(lab: &Lab) -> u64 {
    lab.run(&["run", "k", "--", "sh", "-c", "echo $LEASEHOLD_FENCE"]).stdout.trim().parse().unwrap()
}

fn move_to(old: &Lab, new: &Lab, options: &[&str]) -> Finished {
    let kind: &[&str] = if options.contains(&"--final") { &[] } else { &["--rehearsal"] };
    old.run(&[&["move", "--to", &new.store()], kind, options].concat())
}

/// Gives a store a migration, an id and the number of a deployment.
fn used(lab: Lab) -> Lab {
    assert_eq!(lab.run(&MIGRATION).stdout, "it ran\n");
    lab.run(&["idempotent", "evt/1", "--", "sh", "-c", "echo charged > $LEASEHOLD_RESULT"]);
    assert_eq!(lab.run(&["run", "deploy", "--sequence", "9", "--", "true"]).code, Some(0));
    lab
}

fn assert_remembers(lab: &Lab) {
    assert_eq!(lab.run(&MIGRATION).stdout, "", "{}", lab.store());
    assert_eq!(lab.run(&["idempotent", "evt/1", "--", "false"]).stdout, "charged\n");
    assert_eq!(lab.run(&["run", "deploy", "--sequence", "8", "--", "true"]).code, Some(94));
    assert!(lab.run(&["jobs"]).stdout.contains("schema"));
}

fn assert_closed(lab: &Lab) {
    for line in ["run k -- echo ran", "acquire k --ttl=1m", "once new --version 1 -- echo ran"] {
        let Finished { code, stdout, stderr, .. } = &lab.run(&line.split(' ').collect::<Vec<_>>());
        assert!(*code == Some(64) && stdout.is_empty() && stderr.contains("moved to"), "{stderr}");
    }
}

#[test]
fn a_move_needs_a_choice_and_only_a_final_one_closes() {
    let (old, new) = (used(Lab::new()), Lab::new());
    let unclear = old.run(&["move", "--to", &new.store()]);
    assert!(unclear.code == Some(64) && unclear.stderr.contains("--final"), "{unclear:?}");
    assert_eq!(old.run(&["move", "--to", &new.store(), "--dry-run"]).code, Some(0));
    assert_eq!(move_to(&old, &new, &[]).code, Some(0));
    assert_remembers(&old);
    assert_eq!(move_to(&old, &new, &["--final", "--overwrite"]).code, Some(0));
    assert_closed(&old);
    assert!(old.run(&["doctor"]).stdout.contains("moved"));
    assert!(old.run(&["jobs"]).stdout.contains("schema"));
    assert_eq!(old.run(&["move", "--reopen"]).code, Some(0));
    assert_remembers(&old);
}

#[test]
fn an_undo_file_has_a_limit() {
    let lab = Lab::new();
    std::fs::File::create(lab.path("huge")).unwrap().set_len(1 << 36).unwrap();
    for file in ["huge", "/dev/zero"] {
        let done = lab.run(&["move", "--restore", file]);
        assert!(done.code == Some(64) && done.stderr.contains("limit of 256 MiB"), "{done:?}");
    }
}

#[test]
fn a_fleet_moves_through_postgres_etcd_and_mysql_and_back() {
    let (redis, postgres, etcd, mysql) =
        (Redis::start(), Postgres::start(), Etcd::start(), Mysql::version_9().start());
    let other = Lab::patient(format!("{}?prefix=other/", etcd.url()));
    let mut old = used(Lab::patient(redis.url()));
    for url in [postgres.url(), format!("{}?prefix=app/", etcd.url()), mysql.url(), redis.url()] {
        // The new store has given tokens before, so it does not begin with the time of the move.
        let new = Lab::patient(url);
        new.run(&["run", "k", "--", "true"]);
        let last = fence(&old);
        let moved = move_to(&old, &new, &["--overwrite", "--final"]);
        assert_eq!(moved.code, Some(0), "{moved:?}");
        assert_closed(&old);
        assert!(fence(&new) > last, "{moved:?}");
        let grant = new.run(&["acquire", "held", "--ttl=30s"]).json();
        assert_eq!(new.inspect("held")["holders"][0]["fence"], grant["fence"]);
        new.run(&["release", "held", "--token", grant["token"].as_str().unwrap()]);
        assert_remembers(&new);
        old = new;
    }
    assert!(fence(&other) < 1 << 40, "another fleet at etcd keeps its tokens");
}

#[test]
#[cfg(feature = "dynamodb")]
fn a_fleet_moves_to_dynamodb_and_back() {
    let server = leasehold_testbed::Dynalite::start();
    let mut old = used(Lab::new());
    for new in [Lab::at(server.url()), Lab::new()] {
        fence(&new);
        let last = fence(&old);
        let moved = move_to(&old, &new, &["--overwrite"]);
        assert_eq!(moved.code, Some(0), "{moved:?}");
        assert!(fence(&new) > last, "{moved:?}");
        assert_remembers(&new);
        old = new;
    }
}

#[test]
fn a_move_refuses_locks_and_newer_records_and_may_be_killed() {
    let server = Redis::start();
    let (old, new) = (used(Lab::patient(server.url())), Lab::new());
    for lab in [&old, &new] {
        lab.run(&["freeze", "busy", "--reason", "a test"]);
        let refused = move_to(&old, &new, &[]);
        assert!(refused.code == Some(75) && refused.stderr.contains("\"busy\""), "{refused:?}");
        lab.run(&["unfreeze", "busy"]);
    }
    let killed = old.start(&["move", "--final", "--to", &new.store()]);
    eventually("the closing", || {
        server.cli(&["KEYS", "*:leasehold:closed"]).contains("closed").then_some(())
    });
    killed.signal("KILL");
    drop(killed.finish());
    for expected in ["records: ", "records: 0 copied"] {
        let moved = move_to(&old, &new, &[]);
        assert!(moved.code == Some(0) && moved.stdout.starts_with(expected), "{moved:?}");
    }
    assert_remembers(&new);
    new.run(&["once", "schema", "--version", "8", "--", "true"]);
    let refused = move_to(&old, &new, &[]);
    assert!(refused.code == Some(64) && refused.stderr.contains("--overwrite"), "{refused:?}");
    assert_eq!(new.run(&["once", "schema", "--version", "8", "--", "echo", "ran"]).stdout, "");
    // It was a rehearsal.
    new.run(&["idempotent", "rehearsed", "--", "true"]);
    let refused = move_to(&old, &new, &["--overwrite"]);
    assert!(refused.code == Some(64) && refused.stderr.contains("\"rehearsed\""), "{refused:?}");
    for (choice, ran) in [("--merge", ""), ("--delete", "ran\n")] {
        assert_eq!(move_to(&old, &new, &["--overwrite", choice]).code, Some(0));
        assert_eq!(new.run(&["idempotent", "rehearsed", "--", "echo", "ran"]).stdout, ran);
    }
    assert_remembers(&new);
}

#[test]
fn zookeeper_keeps_its_tokens_and_says_so() {
    let server = ZooKeeper::start();
    let (old, new) = (used(Lab::new()), Lab::patient(server.url()));
    let refused = move_to(&old, &new, &[]);
    assert!(refused.code == Some(64) && refused.stderr.contains("cannot be raised"), "{refused:?}");
    assert_eq!(move_to(&old, &new, &["--allow-lower-fences"]).code, Some(0));
    assert_remembers(&new);
}

#[test]
fn a_mistyped_source_is_refused_and_a_wipe_is_restored() {
    let (wrong, new) = (Lab::new(), used(Lab::new()));
    for flags in [&[][..], &["--overwrite", "--delete"], &["--delete", "--dry-run"]] {
        let Finished { code, stderr, .. } = move_to(&wrong, &new, flags);
        assert!(code == Some(64) && stderr.contains("Check both URLs"), "{stderr}");
        assert!(!stderr.contains("--delete"), "{stderr}");
    }
    let forced =
        |flags: &[&str]| move_to(&wrong, &new, &[&["--delete", "--force"], flags].concat());
    let dry = forced(&["--dry-run", "--json"]).json();
    let ids = dry["plan"].as_array().unwrap().iter().find(|row| row["kind"] == "idempotency");
    assert!(ids.unwrap()["delete"] == 1 && dry["done"] == false && dry["error"].is_null(), "{dry}");
    for file in ["missing/undo.json", "locks.db"] {
        assert_eq!(forced(&["--undo-file", file]).code, Some(64));
    }
    assert_remembers(&new);
    let wiped = forced(&["--json"]).json();
    assert!(!new.run(&["jobs"]).stdout.contains("schema"), "{wiped}");
    let file = wiped["undo_file"].as_str().unwrap();
    assert_eq!(std::fs::metadata(file).unwrap().permissions().mode() & 0o077, 0);
    let text = std::fs::read_to_string(file).unwrap();
    for (text, code) in
        [(&*text.replace("undo/1", "undo/2"), 65), (&text[..text.len() / 2], 65), (&text, 0)]
    {
        std::fs::write(file, text).unwrap();
        let restored = new.run(&["move", "--restore", file]);
        assert_eq!(restored.code, Some(code), "{restored:?}");
    }
    assert_remembers(&new);
}

#[test]
fn a_move_without_a_place_for_its_undo_file_needs_force() {
    for (has_temporary, is_forced) in [(true, false), (false, true), (false, false)] {
        let (old, new) = (used(Lab::new()), Lab::new());
        assert_eq!(move_to(&old, &new, &[]).code, Some(0));
        old.run(&["once", "schema", "--version", "8", "--", "true"]);
        // Not even root can create a file in /proc.
        let temporary = if has_temporary { old.path("") } else { "/proc".into() };
        let mut command =
            old.leasehold(&["move", "--rehearsal", "--to", &new.store(), "--overwrite", "--json"]);
        command.current_dir("/proc").env("XDG_STATE_HOME", "/proc").env("TMPDIR", temporary);
        let moved = Process::of(command.args(is_forced.then_some("--force"))).finish();
        let rerun = new.run(&["once", "schema", "--version", "8", "--", "echo", "ran"]).stdout;
        if has_temporary || is_forced {
            assert_eq!((moved.code, rerun.as_str()), (Some(0), ""), "{moved:?}");
            assert_eq!(moved.json()["undo_file"].is_string(), has_temporary, "{moved:?}");
        } else {
            assert_eq!((moved.code, rerun.trim()), (Some(64), "ran"), "{moved:?}");
        }
    }
}

/// The fleet has no record, so only its offset shows its prefix.
#[test]
fn a_whole_etcd_moves_with_the_offset_of_a_prefix() {
    let servers = [Etcd::start(), Etcd::start()];
    let [old, new] = servers.each_ref().map(|it| Lab::patient(it.url()));
    let [before, after] =
        servers.each_ref().map(|it| Lab::patient(format!("{}?prefix=app/", it.url())));
    let last = fence(&Lab::new());
    for moved in [move_to(&Lab::new(), &before, &[]), move_to(&old, &new, &[])] {
        assert_eq!(moved.code, Some(0), "{moved:?}");
    }
    assert!(fence(&after) > fence(&before).max(last));
}

#[test]
fn an_etcd_user_who_only_takes_locks_follows_a_move() {
    let etcd = Etcd::options().password("open-sesame-4711").start();
    etcd.ctl(&["role", "add", "locks"]);
    for prefix in ["app/", "leasehold:session:"] {
        etcd.ctl(&["role", "grant-permission", "--prefix", "locks", "readwrite", prefix]);
    }
    etcd.ctl(&["user", "add", "app:pass"]);
    etcd.ctl(&["user", "grant-role", "app", "locks"]);
    let [operator, user] = [etcd.url(), etcd.url_as("app:pass@", etcd.ports())]
        .map(|url| Lab::patient(format!("{url}?prefix=app/")));
    let first = used(Lab::new());
    let last = fence(&first);
    assert_eq!(move_to(&first, &operator, &[]).code, Some(0));
    assert!(fence(&user) > last);
    let moved = move_to(&operator, &Lab::new(), &["--final"]);
    assert_eq!(moved.code, Some(0), "{moved:?}");
    for done in [user.run(&["run", "k", "--", "true"]), move_to(&operator, &first, &[])] {
        assert!(done.code == Some(64) && done.stderr.contains("moved to"), "{done:?}");
    }
    assert_eq!(operator.run(&["move", "--reopen"]).code, Some(0));
    assert!(fence(&user) > last);
}

#[test]
fn the_backup_on_the_page_of_postgres_keeps_the_records() {
    let page =
        include_str!("../../stores/postgres/README.md").split_once("\n## Backups\n").unwrap().1;
    let mut blocks = page.split("```sh\n").skip(1).map(|it| it.split_once("```").unwrap().0);
    let server = Postgres::start();
    server.psql("CREATE DATABASE restored OWNER app");
    let (old, new) = (Lab::at(server.url()), Lab::at(server.url().replace("/locks", "/restored")));
    let mut follow_the_page = || {
        let mut shell = Command::new("sh");
        old.prepare(shell.args(["-ec", blocks.next().unwrap()]));
        let done =
            Process::of(shell.env("DATABASE_URL", old.store()).env("RESTORED_URL", new.store()))
                .finish();
        assert_eq!(done.code, Some(0), "{done:?}");
    };
    // The quarantine after the restore lasts for the longest TTL.
    let run = |lab: &Lab, verb: &[&str]| {
        let done =
            lab.run(&[verb, &SHORT_LEASE, &["--", "sh", "-c", "echo $LEASEHOLD_FENCE"]].concat());
        assert_eq!(done.code, Some(0), "{done:?}");
        done.stdout.trim().parse::<u64>().ok()
    };
    let works = [&MIGRATION[..4], &["idempotent", "payments/1"]];
    assert!(works.iter().all(|work| run(&old, work).is_some()));
    let grant = old.run(&["acquire", "k", "--ttl=1h"]).json();
    let token = grant["token"].as_str().unwrap();
    follow_the_page();
    old.run(&["release", "k", "--token", token]);
    let last = run(&old, &["run", "k"]);
    follow_the_page();
    assert_eq!(new.run(&["ls"]).stdout, "");
    assert!(run(&new, &["run", "k"]) > last);
    assert_eq!(new.run(&["check", "k", "--token", token]).code, Some(97));
    assert!(works.iter().all(|work| run(&new, work).is_none()));
}
