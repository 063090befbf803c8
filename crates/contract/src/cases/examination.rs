//! Examining a store reports which guarantees hold on its servers, and has no harmful effects.

use std::sync::Arc;

use leasehold::store::Store;
use leasehold::{ErrorKind, Examination, Property, Severity};

use crate::actor::{Actor, LASTING_TTL, assert_names_store, claim, client, is_lost, soon, until};
use crate::needs::{Need, lacks};
use crate::{Bench, Reach};
use leasehold_torture::chaos::{Call, Chaos, Fault};

async fn examine(store: Arc<dyn Store>) -> leasehold::Result<Examination> {
    let client = client(store, LASTING_TTL);
    // No extra timeout, because a bucket may stall each racing write for seconds.
    let found = client.examine("try/").await;
    client.close().await.expect("failed to close");
    found
}

pub(crate) async fn an_examination_reports_latency_and_findings(bench: &dyn Bench) {
    let found = examine(bench.handle()).await.expect("failed to examine");
    assert!(found.probe.is_some(), "{found:#?}");
    let severities: Vec<_> = found.findings.iter().map(|finding| finding.severity).collect();
    assert!(severities.iter().rev().is_sorted(), "not sorted by severity: {severities:?}");
    assert_eq!(found.worst(), severities[0]);
    for finding in &found.findings {
        let topic = finding.topic;
        assert!(topic.chars().all(|c| c.is_ascii_lowercase() || c == '-'), "{topic}");
        assert!(finding.says.ends_with(['.', ')']), "not a sentence: {}", finding.says);
        assert!(finding.change.as_ref().is_none_or(|change| !change.is_empty()), "{finding:?}");
        let named = finding.server.as_ref();
        assert!(
            named.is_none_or(|name| found.servers.iter().any(|server| server.name == *name)),
            "{finding:?} names an unlisted server"
        );
    }
    let probed = found.about("probe").map(|finding| finding.severity);
    assert!(probed.eq([Severity::Fine]), "{found:#?}");
    for server in &found.servers {
        let round_trip = server.round_trip.expect("the request failed");
        assert!(round_trip.min <= round_trip.median && round_trip.median <= round_trip.max);
    }
    assert_eq!(found.servers.is_empty(), bench.reach() == Reach::Process);
}

pub(crate) async fn an_examination_has_no_side_effects(bench: &dyn Bench) {
    let [alice, bob] = [Actor::long_lived(bench).await, Actor::long_lived(bench).await];
    let (held, waits) = (claim("k"), claim("k"));
    alice.holds(&held).await;
    bob.waits(&waits).await;
    examine(bench.handle()).await.expect("failed to examine");
    let chaos = Chaos::new(bench.handle());
    // The caller cancels during the probe's `enter`. The probe must still release its claim.
    chaos.once(Call::Enter, Fault::HoldReply);
    let watched: Arc<dyn Store> = Arc::new(chaos.clone());
    let impatient = client(watched, LASTING_TTL);
    tokio::select! {
        _ = impatient.examine("try/") => panic!("the response should be delayed"),
        () = chaos.arrived(Call::Enter, 1) => {}
    }
    chaos.let_go();
    soon("the probe's session to close", chaos.arrived(Call::Close, 1)).await;
    // The probe's last request may still be in flight.
    until("the probe's keys are gone", || async {
        alice.store.keys("try/").await.expect("failed to list").is_empty()
    })
    .await;
    let keys = alice.store.keys("").await.expect("failed to list");
    assert_eq!(keys, std::slice::from_ref(&held.key));
    assert!(!is_lost(&alice.renew(std::slice::from_ref(&held)).await, &held));
    if alice.store.guarantees().has(Property::Line) {
        assert_eq!(alice.line("k").await, (vec![held.id], vec![waits.id]));
        assert!(!is_lost(&bob.renew(std::slice::from_ref(&waits)).await, &waits));
    } else {
        assert_eq!(alice.line("k").await, (vec![held.id], vec![]), "unexpected waiters");
    }
}

pub(crate) async fn a_failed_probe_is_reported_as_a_finding(bench: &dyn Bench) {
    for call in [Call::Open, Call::Enter, Call::Renew, Call::Leave, Call::Close] {
        let chaos = Chaos::new(bench.handle());
        chaos.always(call, Fault::Fail);
        let watched: Arc<dyn Store> = Arc::new(chaos.clone());
        let found = client(watched, LASTING_TTL).examine("try/").await.expect("failed to examine");
        let probed = found.about("probe").next().expect("no finding about the probe");
        assert_eq!(probed.severity, Severity::Danger, "{call:?}: {probed:?}");
        assert!(probed.says.contains("chaos refused it"), "{call:?}: {probed:?}");
        assert!(found.probe.is_none() && found.worst() == Severity::Danger, "{call:?}");
    }
}

pub(crate) async fn rule_9_an_examination_shows_no_secret(bench: &dyn Bench) {
    let alice = Actor::long_lived(bench).await;
    let held = claim("k");
    alice.holds(&held).await;
    let found = examine(bench.handle()).await.expect("failed to examine");
    let text = format!("{found:?}");
    assert!(!text.contains(&held.id.to_hex()), "a token is shown: {text}");
    assert!(!text.contains(alice.session.as_str()), "a session is shown: {text}");
    if let Some(secret) = bench.secret() {
        assert!(!text.contains(secret), "the password is shown: {text}");
    }
}

pub(crate) async fn an_examination_of_a_dead_server_is_an_error(bench: &dyn Bench) {
    let Some(server) = bench.server() else {
        // There is no server to kill.
        examine(bench.handle()).await.expect("failed to examine");
        return lacks(Need::Server);
    };
    let store = bench.handle();
    examine(Arc::clone(&store)).await.expect("failed to examine");
    server.kill();
    let error = examine(Arc::clone(&store)).await.expect_err("the server is down");
    assert_eq!(error.kind(), ErrorKind::Unavailable, "{error}");
    assert_names_store(&error, &*store);
    server.start();
    examine(store).await.expect("failed to examine after the restart");
}
