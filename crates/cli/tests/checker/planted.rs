//! Plants a bug in a copy of the CLI, by overwriting part of a Lua script or SQL statement, and
//! expects the checker to find it.

use std::os::unix::fs::PermissionsExt as _;

use leasehold_testbed::{Postgres, Redis, next_seed};

use crate::lab::{LEASEHOLD, Lab};

fn assert_found(correct: &str, wrong: &str, verdict: &str) {
    assert_found_at(&Redis::start().url(), correct, wrong, verdict);
}

fn assert_found_at(url: &str, correct: &str, wrong: &str, verdict: &str) {
    assert!(wrong.len() <= correct.len(), "the bug must fit into the binary");
    let lab = Lab::new();
    let mut binary = std::fs::read(LEASEHOLD).unwrap();
    let wrong = format!("{wrong:0$}", correct.len());
    let places: Vec<usize> =
        (0..binary.len()).filter(|at| binary[*at..].starts_with(correct.as_bytes())).collect();
    assert!(!places.is_empty(), "no script contains {correct}");
    for at in places {
        binary[at..at + correct.len()].copy_from_slice(wrong.as_bytes());
    }
    let planted = lab.path("leasehold");
    std::fs::write(&planted, binary).unwrap();
    std::fs::set_permissions(&planted, std::fs::Permissions::from_mode(0o755)).unwrap();
    let options = ["torture", "--for", "30s", "--seed", &next_seed().to_string()];
    let done = Lab::of(&planted, url).start(&options).finish_slowly();
    assert!(done.code == Some(2) && done.stdout.contains(verdict), "{done:?}");
}

#[test]
fn a_busy_key_that_a_batch_grants_is_found() {
    assert_found("KEYS[2 * count + i], '0'", "KEYS[2 * count + i], '1'", "A rule was broken");
}

#[test]
fn a_renewal_of_an_expired_claim_is_found() {
    assert_found("outcome[i], is_done = '0', false", "outcome[i] = '1'", "A rule was broken");
}

#[test]
fn a_compare_and_set_without_a_version_is_found() {
    assert_found(
        "elseif string.sub(old or '', 1, 16) ~= ARGV[5] then",
        "elseif false then",
        "A rule was broken",
    );
}

/// A reservation of one token is still correct.
#[test]
fn a_reservation_of_undrawn_tokens_is_found() {
    assert_found_at(
        &Postgres::start().url(),
        "many := least(many, highest - lowest);",
        "many := many * 2 - 1;",
        "a fencing token did not increase",
    );
}

/// Tokens are eight apart, so the rounded ones still increase.
#[test]
fn a_rounded_token_in_a_notification_is_found() {
    assert_found_at(
        &Postgres::start().url(),
        "'granted ' || c.id || ' ' || drawn);",
        "'granted '||c.id||' '||drawn/7*7);",
        "a waiter was told a wrong token",
    );
}

#[test]
fn a_reused_id_that_keeps_its_old_expiry_is_found() {
    assert_found_at(
        &Postgres::start().url(),
        "kept_until = excluded.kept_until,",
        "",
        "a record expired with the one that it replaced",
    );
}
