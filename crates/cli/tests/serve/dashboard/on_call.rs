//! The dashboard only acts on what the operator saw, and never shows an unknown state as fine. The
//! browser's steps are in `on_call.mjs`.

use leasehold_testbed::{Process, Redis};

use super::{start_script, succeeds};
use crate::lab::Lab;
use crate::serve::access::{entry, guarded};
use crate::serve::gateway::Gateway;

fn start(lab: &Lab, gateway: &Gateway, scenario: &str) -> Process {
    start_script(lab, gateway, "dashboard/on_call.mjs", scenario)
}

fn play(scenario: &str) {
    let lab = Lab::new();
    succeeds(start(&lab, &lab.gateway(&[]), scenario));
}

/// Performs `step` when the scenario requests it by `name`.
fn on_request(scenario: &mut Process, name: &str, step: impl FnOnce()) {
    assert_eq!(scenario.line().as_deref(), Some(name), "{}", scenario.log());
    step();
    scenario.send("done");
}

#[test]
fn unfreeze_leaves_a_newer_freeze_in_place() {
    play("a replaced freeze stays");
}

#[test]
fn resume_and_retry_leave_a_newer_state_in_place() {
    play("a replaced pause and a later failure stay");
}

#[test]
fn a_deadlock_disappears_after_a_break() {
    play("a resolved deadlock disappears");
}

#[test]
fn a_deadlock_disappears_when_the_holder_changes() {
    play("a deadlock disappears with its holder");
}

#[test]
fn break_spares_the_survivor_of_a_resolved_deadlock() {
    play("the survivor of a deadlock is not broken");
}

#[test]
fn a_queued_freeze_can_be_lifted_and_is_no_caller() {
    play("a queued freeze is not a caller");
}

#[test]
fn hidden_keys_are_not_shown_as_an_empty_store() {
    let lab = Lab::new();
    let tokens = [
        entry("writer", "writer", r#"{ verbs = ["acquire"] }"#),
        entry("reader", "reader", r#"{ verbs = ["read"] }"#),
        entry("billing", "billing", r#"{ prefix = "billing/", verbs = ["read"] }"#),
    ];
    let mut gateway = guarded(&lab, &tokens.concat());
    gateway.address = gateway.address.replace("0.0.0.0", "127.0.0.1");
    gateway.token = Some("writer".to_owned());
    gateway.take("orders%2F1", 600_000);
    succeeds(start(&lab, &gateway, "a token does not see an empty store"));
}

#[test]
fn the_store_page_reports_an_outage_despite_the_cache() {
    let server = Redis::options().append_only().config("appendfsync", "everysec").start();
    let lab = Lab::patient(server.url());
    let gateway = lab.gateway(&[]);
    let mut scenario = start(&lab, &gateway, "the store page notices an outage");
    on_request(&mut scenario, "stop the store", || server.kill());
    succeeds(scenario);
}

#[test]
fn a_key_is_not_free_while_the_gateway_hangs() {
    let lab = Lab::new();
    let gateway = lab.gateway(&[]);
    let mut scenario = start(&lab, &gateway, "a hanging gateway is not live");
    on_request(&mut scenario, "pause the gateway", || gateway.process.pause());
    on_request(&mut scenario, "resume the gateway", || gateway.process.resume());
    succeeds(scenario);
}

#[test]
fn a_store_in_quarantine_is_neither_empty_nor_fine() {
    let server = Redis::start();
    let lab = Lab::patient(format!("{}?quarantine=15m", server.url()));
    succeeds(start(&lab, &lab.gateway(&[]), "a quarantined store is not empty"));
}

#[test]
fn a_trailing_space_does_not_make_a_held_key_free() {
    play("whitespace does not make a key free");
}

#[test]
fn an_overdue_job_is_not_titled_as_a_success() {
    play("an overdue job is titled overdue");
}

#[test]
fn a_job_shows_its_schedule_pause_and_break() {
    play("a job's page explains what can be done");
}

#[test]
fn no_page_overflows_at_any_width() {
    play("every page fits every width");
}
