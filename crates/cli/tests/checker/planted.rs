//! Plants a bug in a copy of the CLI, by overwriting part of a Lua script, and expects the checker
//! to find it.

use std::os::unix::fs::PermissionsExt as _;

use leasehold_testbed::{Redis, next_seed};

use crate::lab::{LEASEHOLD, Lab};

fn assert_found(correct: &str, wrong: &str, verdict: &str) {
    let (redis, lab) = (Redis::start(), Lab::new());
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
    let done = Lab::of(&planted, redis.url()).start(&options).finish_slowly();
    assert!(done.code == Some(2) && done.stdout.contains(verdict), "{done:?}");
}

#[test]
fn a_key_that_the_fast_path_ignores_is_found() {
    assert_found(
        "absent[2 * i], absent[2 * i + 1] = KEYS[6 * i - 4], KEYS[6 * i - 3]",
        "absent[2*i],absent[2*i+1]=KEYS[i<count and 6*i-4 or 3],KEYS[6*i-3]",
        "two holders",
    );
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
