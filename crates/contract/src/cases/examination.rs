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
    client.close().await.expect("nothing is held");
    found
}

pub(crate) async fn an_examination_measures_and_judges(bench: &dyn Bench) {
    let found = examine(bench.handle()).await.expect("examines");
    assert!(found.probe.is_some(), "{found:#?}");
    let severities: Vec<_> = found.findings.iter().map(|finding| finding.severity).collect();
    assert!(severities.iter().rev().is_sorted(), "the worst first: {severities:?}");
    assert_eq!(found.worst(), severities[0]);
    for finding in &found.findings {
        let topic = finding.topic;
        assert!(topic.chars().all(|c| c.is_ascii_lowercase() || c == '-'), "{topic}");
        assert!(finding.says.ends_with(['.', ')']), "a sentence: {}", finding.says);
        assert!(finding.change.as_ref().is_none_or(|change| !change.is_empty()), "{finding:?}");
        let named = finding.server.as_ref();
        assert!(
            named.is_none_or(|name| found.servers.iter().any(|server| server.name == *name)),
            "{finding:?} is about a server that is listed"
        );
    }
    let probed = found.about("probe").map(|finding| finding.severity);
    assert!(probed.eq([Severity::Fine]), "{found:#?}");
    for server in &found.servers {
        let round_trip = server.round_trip.expect("it answers");
        assert!(round_trip.min <= round_trip.median && round_trip.median <= round_trip.max);
    }
    assert_eq!(found.servers.is_empty(), bench.reach() == Reach::Process);
}

pub(crate) async fn an_examination_leaves_nothing_and_disturbs_nobody(bench: &dyn Bench) {
    let [alice, bob] = [Actor::long_lived(bench).await, Actor::long_lived(bench).await];
    let (held, waits) = (claim("k"), claim("k"));
    alice.holds(&held).await;
    bob.waits(&waits).await;
    examine(bench.handle()).await.expect("examines");
    let chaos = Chaos::new(bench.handle());
    // The caller cancels during the probe's `enter`. The probe must still release its claim.
    chaos.once(Call::Enter, Fault::HoldReply);
    let watched: Arc<dyn Store> = Arc::new(chaos.clone());
    let impatient = client(watched, LASTING_TTL);
    tokio::select! {
        _ = impatient.examine("try/") => panic!("it ended although its enter was held back"),
        () = chaos.arrived(Call::Enter, 1) => {}
    }
    chaos.let_go();
    soon("the end of the probe's session", chaos.arrived(Call::Close, 1)).await;
    // The probe's last request may still be in flight.
    until("no trace of the probe", || async {
        alice.store.keys("try/").await.expect("lists").is_empty()
    })
    .await;
    let keys = alice.store.keys("").await.expect("lists");
    assert_eq!(keys, std::slice::from_ref(&held.key));
    assert!(!is_lost(&alice.renew(std::slice::from_ref(&held)).await, &held));
    if alice.store.guarantees().has(Property::Line) {
        assert_eq!(alice.line("k").await, (vec![held.id], vec![waits.id]));
        assert!(!is_lost(&bob.renew(std::slice::from_ref(&waits)).await, &waits));
    } else {
        assert_eq!(alice.line("k").await, (vec![held.id], vec![]), "no line is kept");
    }
}

pub(crate) async fn a_lock_that_cannot_be_taken_is_a_finding(bench: &dyn Bench) {
    for call in [Call::Open, Call::Enter, Call::Renew, Call::Leave, Call::Close] {
        let chaos = Chaos::new(bench.handle());
        chaos.always(call, Fault::Fail);
        let watched: Arc<dyn Store> = Arc::new(chaos.clone());
        let found = client(watched, LASTING_TTL).examine("try/").await.expect("examines");
        let probed = found.about("probe").next().expect("the probe is told of");
        assert_eq!(probed.severity, Severity::Danger, "{call:?}: {probed:?}");
        assert!(probed.says.contains("chaos refused it"), "{call:?}: {probed:?}");
        assert!(found.probe.is_none() && found.worst() == Severity::Danger, "{call:?}");
    }
}

pub(crate) async fn rule_9_an_examination_shows_no_secret(bench: &dyn Bench) {
    let alice = Actor::long_lived(bench).await;
    let held = claim("k");
    alice.holds(&held).await;
    let found = examine(bench.handle()).await.expect("examines");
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
        examine(bench.handle()).await.expect("examines");
        return lacks(Need::Server);
    };
    let store = bench.handle();
    examine(Arc::clone(&store)).await.expect("examines");
    server.kill();
    let error = examine(Arc::clone(&store)).await.expect_err("nobody listens");
    assert_eq!(error.kind(), ErrorKind::Unavailable, "{error}");
    assert_names_store(&error, &*store);
    server.start();
    examine(store).await.expect("examines again");
}
