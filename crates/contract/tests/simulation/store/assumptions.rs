//! Everything that the model assumes about a store, with the tests that show it on real servers.
//!
//! A model that promises more than the servers do hides bugs. When the model gains a behavior, add a
//! row here. The tests fail if a request of the model has no row, or if a row names no existing test.

use std::collections::BTreeSet;
use std::path::Path;

use leasehold_contract::CASES;

use super::kind::Kind;

/// A method of the model's `Server`, what it assumes, and the proof: a contract case, or `FILE::TEST`
/// below `crates` for behavior that only some stores have.
#[rustfmt::skip]
const ASSUMPTIONS: &[(&str, &str, &str)] = &[
    ("open", "a session expires after its TTL", "an_unrenewed_hold_expires_but_not_before_its_ttl"),
    ("open_as", "a claim's id determines its session", "a_repeated_request_gets_its_own_hold"),
    ("renew", "it extends the listed claims", "a_renewed_hold_does_not_expire"),
    ("renew", "a shared lease covers unlisted claims", "a_lease_is_extended_according_to_its_scope"),
    ("renew", "an unlisted claim with its own lease expires", "rule_6_a_late_enter_leaves_no_permanent_claim"),
    ("renew", "it reports released claims as lost", "renewing_a_released_claim_reports_it_lost"),
    ("renew", "a late copy revives nothing", "rule_1_nothing_revives_an_expired_hold"),
    ("holds", "`renew_hold` fails for an ended hold", "renew_hold_detects_a_released_claim"),
    ("shorten", "a lease with a hold loses no time", "only_a_lease_without_a_hold_is_shortened"),
    ("close", "it releases all claims", "closing_a_session_releases_all_its_claims"),
    ("close", "the session accepts no new claim", "a_closed_session_cannot_lock"),
    ("close", "not even from a request in flight", "a_late_request_neither_blocks_nor_frees_a_key"),
    ("enter", "the queue is FIFO", "twenty_waiters_are_served_in_order"),
    ("enter", "grants follow the one rule", "random_operations_match_the_reference_model"),
    ("enter", "it is idempotent", "a_retry_keeps_its_position_and_fencing_token"),
    ("enter", "it extends a claim's own lease", "a_lease_is_extended_according_to_its_scope"),
    ("enter", "fencing tokens increase", "rule_5_fences_increase_however_a_hold_ends"),
    ("enter", "a rejected try leaves nothing", "a_rejected_try_lock_leaves_no_state"),
    ("enter", "`Stay` never joins", "a_claim_released_elsewhere_does_not_rejoin"),
    ("enter", "limits must agree", "claims_with_a_different_limit_are_rejected"),
    ("enter", "a stored result rejects a new attempt at its id", "a_seal_requires_the_hold_and_is_idempotent"),
    ("enter", "it may run long after its `leave`", "a_very_late_request_does_not_block_the_key"),
    ("enter", "expired waiters are skipped", "many_dead_waiters_cost_one_ttl"),
    ("enter_all", "all claims hold, or none", "enter_all_grants_every_claim_or_none"),
    ("enter_all", "earlier grants survive", "a_rejected_enter_all_keeps_earlier_grants"),
    ("leave", "a late copy releases nobody else", "rule_1_a_second_leave_does_not_free_the_next_holder"),
    ("leave", "other waiters keep their order", "leaving_the_queue_keeps_the_other_waiters_in_order"),
    ("revoke", "it removes only the named claim", "revoking_must_match_the_claim_and_the_key"),
    ("fence", "`revoke_waiter` spares a holder", "revoke_waiter_never_revokes_a_holder"),
    ("amend", "the hold keeps its token", "amending_the_note_keeps_the_fencing_token"),
    ("amend", "freed units are granted", "amending_a_writer_to_a_reader_admits_readers"),
    ("reserve", "tokens lie between grants", "reserved_fences_lie_between_the_grants_around_them"),
    ("inspect", "it shows the current queue", "inspect_reports_holders_and_waiters"),
    ("read", "it returns the last write", "a_record_is_read_as_it_was_written"),
    ("read", "a record expires", "a_record_expires_after_its_retention_time"),
    ("write_if", "compare-and-set is atomic", "increments_of_a_record_are_not_lost"),
    ("write_if", "a lost hold cannot write", "a_write_under_a_hold_fails_once_the_hold_is_gone"),
    ("write_if", "the driver sends it once", "a_lost_write_response_is_not_reported_as_a_conflict"),
    ("seal", "it is atomic and idempotent", "a_seal_requires_the_hold_and_is_idempotent"),
    ("take", "it does what `Order::fill` does", "an_atomic_take_matches_the_core_algorithm"),
    ("news_of_claim", "a grant wakes its waiter", "a_release_wakes_the_waiter"),
    ("news_of_claim", "no wake-up is missed", "a_notification_before_the_wait_is_not_lost"),
    ("news_of_session", "a revoked holder is told", "revoking_frees_the_key_and_notifies_the_holder"),
    ("keys", "it lists held keys by prefix", "keys_are_listed_by_literal_prefix"),
    ("records", "it lists records with their expiry", "records_are_listed_with_their_retention_time"),
    ("counter", "`raise_fences` raises later tokens",
        "cli/tests/moving.rs::a_fleet_moves_through_postgres_etcd_and_mysql_and_back"),
    ("roll_back", "tokens keep increasing", "rule_5_fences_increase_across_server_restarts"),
    ("roll_back", "durable holds survive", "stores/postgres/tests/quarantine.rs::holds_that_nobody_puts_back_survive_a_crash"),
    ("roll_back", "PostgreSQL starts a quarantine",
        "stores/postgres/tests/quarantine.rs::nothing_new_is_granted_until_the_forgotten_leases_have_ended"),
    ("roll_back", "Redis starts a quarantine",
        "stores/redis/tests/quarantine.rs::nothing_new_is_granted_until_forgotten_leases_have_ended"),
    ("accept", "holders restore their holds", "a_hold_survives_a_server_crash_if_guaranteed"),
    ("accept", "PostgreSQL keeps the later of two holds",
        "stores/postgres/tests/reclaim.rs::of_two_holds_that_come_back_the_later_one_stays"),
    ("accept", "Redis keeps the later of two holds",
        "stores/redis/tests/quarantine.rs::of_two_holds_that_come_back_the_later_one_stays"),
];

#[test]
fn every_assumption_is_tested_on_real_servers() {
    let crates = Path::new(env!("CARGO_MANIFEST_DIR")).join("..");
    for (method, assumption, proof) in ASSUMPTIONS {
        let exists = match proof.split_once("::") {
            Some((file, test)) => std::fs::read_to_string(crates.join(file))
                .is_ok_and(|source| source.contains(&format!("fn {test}("))),
            None => CASES.iter().any(|case| case.name == *proof),
        };
        assert!(exists, "{method} assumes that {assumption}, but {proof} does not exist");
    }
}

#[test]
fn every_request_of_the_model_has_an_assumption() {
    let (_, requests) = include_str!("server.rs").split_once("/// The requests.").unwrap();
    let (requests, _) = requests.split_once("\n}\n").unwrap();
    let methods = requests.split(" fn ").skip(1).filter_map(|rest| rest.split('(').next());
    let listed: BTreeSet<_> = ASSUMPTIONS.iter().map(|(method, ..)| *method).collect();
    let missing: Vec<_> = methods.filter(|it| *it != "new" && !listed.contains(it)).collect();
    assert!(missing.is_empty(), "add a row to ASSUMPTIONS for {missing:?}");
}

/// Opening a store performs no I/O, so this needs no server.
#[test]
fn the_model_has_the_capabilities_of_the_real_stores() {
    let capabilities = |it: leasehold::store::Guarantees| {
        let steps = [it.reserves, it.shortens, it.seals, it.takes_permits, it.enters_together];
        (it.lease, steps, it.connects_sessions, it.freezes, it.tells_time_left, it.put_back)
    };
    for kind in Kind::ALL {
        let url = match kind {
            Kind::Redis => "redis://127.0.0.1:1",
            Kind::RedisWithQuarantine => "redis://127.0.0.1:1?quarantine=30s",
            Kind::Postgres => "postgres://user@127.0.0.1:1/db",
            Kind::Etcd => "etcd://127.0.0.1:1",
            Kind::ZooKeeper => "zookeeper://127.0.0.1:1",
            // This kind represents four stores, whose capabilities `leasehold-register` defines.
            Kind::Register => continue,
        };
        let real = leasehold::stores::connect(url).unwrap_or_else(|error| panic!("{error}"));
        assert_eq!(capabilities(kind.guarantees()), capabilities(real.guarantees()), "{kind:?}");
    }
}
