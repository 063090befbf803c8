//! Leader election through the client API.

use std::pin::pin;

use futures::{Stream, StreamExt as _};
use leasehold::{Client, Election, ErrorKind, Leadership, Observed, Property, Released};
use leasehold_core::{Provided, Record};

use crate::Bench;
use crate::actor::{Actor, LASTING_TTL, chaos_client, claim, client, key, soon, spawn};
use crate::needs::{Need, lacks};
use leasehold_torture::chaos::{Call, Fault};

fn named(bench: &dyn Bench, owner: &str) -> Client {
    let builder = Client::builder().shared_store(bench.handle()).ttl(LASTING_TTL).owner(owner);
    builder.build().expect("a client")
}

fn address(seen: &Observed) -> Option<&str> {
    match seen {
        Observed::Leads(leadership) => Some(leadership.note.as_str()),
        _ => None,
    }
}

pub(crate) async fn one_leads_and_the_next_follows(bench: &dyn Bench) {
    let [alice, bob] = [named(bench, "alice"), named(bench, "bob")];
    let [ours, theirs] =
        [alice.election("office"), bob.election("office")].map(|office| office.expect("an office"));
    assert_eq!(ours.leader().await.expect("answers"), None);
    let first = soon("the first", ours.campaign("a:1")).await.expect("leads");
    let told = theirs.leader().await.expect("answers").expect("somebody leads");
    let Leadership { owner, note, .. } = &told;
    // A quorum store does not keep owner names.
    if alice.store().guarantees().has(Property::Records) {
        assert_eq!((owner.as_str(), note.as_str()), ("alice", "a:1"));
        assert_eq!(told.term, Some(first.term()));
    }
    assert!(theirs.try_campaign("b:1").await.expect("answers").is_none());
    let campaigning = spawn(async move { theirs.campaign("b:2").await });
    let term = first.term();
    first.check().expect("leads");
    assert_eq!(first.resign().await.expect("resigns"), Released::Held);
    let second = soon("the second", campaigning).await.expect("no panic").expect("leads");
    assert!(second.term() > term);
    drop(second);
    let third = soon("after one that was dropped", ours.campaign("a:2")).await.expect("leads");
    assert_eq!(third.resign().await.expect("resigns"), Released::Held);
}

/// A dead candidate reaches the front of the queue before its lease expires.
pub(crate) async fn a_dead_candidate_is_no_leader_without_a_term(bench: &dyn Bench) {
    let alice = named(bench, "alice");
    let office = alice.election("office").expect("an office");
    let first = soon("the first", office.campaign("a")).await.expect("leads");
    let dead = Actor::long_lived(bench).await;
    dead.waits(&claim("office")).await;
    let mut seen = pin!(office.observe());
    assert!(matches!(next(&mut seen).await, Observed::Leads(_)));
    let mut last = Some(first.term());
    assert_eq!(first.resign().await.expect("resigns"), Released::Held);
    let now = office.leader().await.expect("answers");
    assert!(now.as_ref().is_none_or(|now| now.term > last), "{now:?}");
    match next(&mut seen).await {
        // Without records, an observer only sees the queue, where the dead candidate is the holder.
        Observed::Leads(now) if !alice.store().guarantees().has(Property::Records) => {
            assert!(now.term > last, "{now:?}");
        }
        other => assert_eq!(other, Observed::Vacant),
    }
    dead.close().await;
    let leader = soon("the next", office.campaign("b")).await.expect("leads");
    // A quorum store may not know the term.
    while alice.store().guarantees().has(Property::Records) && last != Some(leader.term()) {
        if let Observed::Leads(now) = next(&mut seen).await {
            assert!(now.term > last, "{now:?} after {last:?}");
            last = now.term;
        }
    }
    assert_eq!(leader.resign().await.expect("resigns"), Released::Held);
}

pub(crate) async fn a_leader_proclaims_without_losing_office(bench: &dyn Bench) {
    let (chaos, alice) = chaos_client(bench, LASTING_TTL);
    let office = alice.election("office").expect("an office");
    let leader = soon("the first", office.campaign("a:1")).await.expect("leads");
    let proclaimed = leader.proclaim("a:2").await;
    if !alice.store().guarantees().has(Property::Counting) {
        let error = proclaimed.expect_err("a store that cannot amend says so");
        assert_eq!(error.kind(), ErrorKind::Unsupported, "{error}");
        leader.check().expect("leads on");
        return lacks(Need::Counting);
    }
    proclaimed.expect("proclaims");
    // Repeat with a lost response.
    chaos.once(Call::Amend, Fault::DropReply);
    chaos.once(Call::Write, Fault::DropReply);
    leader.proclaim("a:3").await.expect("proclaims");
    let now = office.leader().await.expect("answers").expect("leads");
    assert_eq!((now.note.as_str(), now.term), ("a:3", Some(leader.term())));
    let error = leader.proclaim(&"x".repeat(1025)).await.expect_err("too long");
    assert_eq!(error.kind(), ErrorKind::Invalid, "{error}");
    assert_eq!(leader.resign().await.expect("resigns"), Released::Held);
}

pub(crate) async fn an_observer_is_told_of_every_leader(bench: &dyn Bench) {
    let [alice, bob] = [named(bench, "alice"), named(bench, "bob")];
    let office = alice.election("office").expect("an office");
    let mut seen = pin!(bob.election("office").expect("an office").observe());
    assert_eq!(next(&mut seen).await, Observed::Vacant);
    if !alice.store().guarantees().has(Property::Records) {
        let leader = office.campaign("a").await.expect("leads");
        assert!(matches!(next(&mut seen).await, Observed::Leads(_)));
        leader.resign().await.expect("resigns");
        assert_eq!(next(&mut seen).await, Observed::Vacant);
        return lacks(Need::Records);
    }
    // The observer reports all ten leaders in order, even if they all led between two polls.
    let mut terms = Vec::new();
    for n in 0..10 {
        let leader = office.campaign(&format!("a:{n}")).await.expect("leads");
        if n % 3 == 0 {
            leader.proclaim(&format!("a:{n} again")).await.expect("proclaims");
        }
        terms.push(leader.term());
        leader.resign().await.expect("resigns");
    }
    let mut told = Vec::new();
    let everything = async {
        while told.last().and_then(address) != Some("a:9 again") {
            told.push(next(&mut seen).await);
        }
    };
    soon("the tenth leader", everything).await;
    let notes: Vec<&str> = told.iter().filter_map(address).collect();
    let expected: Vec<String> = (0..10)
        .flat_map(|n| {
            let again = (n % 3 == 0).then(|| format!("a:{n} again"));
            [Some(format!("a:{n}")), again]
        })
        .flatten()
        .collect();
    assert_eq!(notes, expected);
    let seen_terms: Vec<_> = told
        .iter()
        .filter_map(|seen| match seen {
            Observed::Leads(leadership) => leadership.term,
            _ => None,
        })
        .collect();
    assert!(seen_terms.is_sorted() && terms.iter().all(|term| seen_terms.contains(term)));
    assert_eq!(next(&mut seen).await, Observed::Vacant);
}

async fn next<S>(seen: &mut S) -> Observed
where
    S: Stream<Item = leasehold::Result<Observed>> + Unpin,
{
    soon("a change", seen.next()).await.expect("goes on").expect("answers")
}

/// Becomes the leader and resigns immediately.
async fn reign(office: &Election, note: &str) {
    let leader = soon("a leader", office.campaign(note)).await.expect("leads");
    assert_eq!(leader.resign().await.expect("resigns"), Released::Held);
}

pub(crate) async fn an_observer_tells_of_changes_in_their_order_and_once(bench: &dyn Bench) {
    let alice = named(bench, "alice");
    let (chaos, bob) = chaos_client(bench, LASTING_TTL);
    let office = alice.election("office").expect("an office");
    let watched = bob.election("office").expect("an office");
    if !alice.store().guarantees().has(Property::Records) {
        // The observer starts with the current leader.
        let leader = office.campaign("a").await.expect("leads");
        assert!(matches!(next(&mut pin!(watched.observe())).await, Observed::Leads(_)));
        leader.resign().await.expect("resigns");
        return lacks(Need::Records);
    }
    let seen = pin!(watched.observe());
    // Drive the stream continuously, so that the observer keeps polling the store.
    let (tell, mut told) = tokio::sync::mpsc::unbounded_channel();
    let asking = seen.for_each(|change| {
        let _ = tell.send(change.expect("answers"));
        std::future::ready(())
    });
    let mut expect = async |expected: &[&str]| {
        for expected in expected {
            let change = soon("a change", told.recv()).await.expect("goes on");
            assert_eq!(address(&change).unwrap_or_default(), *expected, "{change:?}");
        }
    };
    chaos.once(Call::Inspect, Fault::HoldReply);
    let scenes = async {
        // A leader comes and goes during the observer's first poll.
        soon("the first look", chaos.arrived(Call::Inspect, 1)).await;
        reign(&office, "a").await;
        chaos.let_go();
        expect(&["a", ""]).await;
        // The leader seen by this poll resigns before the response arrives.
        let leader = office.campaign("b").await.expect("leads");
        expect(&["b"]).await;
        let looks = chaos.count(Call::Inspect);
        chaos.once(Call::Inspect, Fault::HoldReply);
        soon("a look", chaos.arrived(Call::Inspect, looks + 1)).await;
        leader.resign().await.expect("resigns");
        let leader = office.campaign("c").await.expect("leads");
        chaos.let_go();
        expect(&["", "c"]).await;
        // The poll sees the current leader first, but must report the intermediate ones before it.
        let looks = chaos.count(Call::Inspect);
        chaos.once(Call::Inspect, Fault::HoldRequest);
        soon("a look", chaos.arrived(Call::Inspect, looks + 1)).await;
        leader.resign().await.expect("resigns");
        reign(&office, "d").await;
        let leader = office.campaign("e").await.expect("leads");
        chaos.let_go();
        expect(&["", "d", "", "e"]).await;
        leader.resign().await.expect("resigns");
        expect(&[""]).await;
        // The observer can see a leader before it appears in the record.
        let lock = office.lock().clone().note("f").expect("a note");
        let guard = lock.lock().await.expect("locks");
        expect(&["f"]).await;
        let leader = office.take_office(guard).await.expect("takes office");
        let looks = chaos.count(Call::Inspect);
        soon("two looks", chaos.arrived(Call::Inspect, looks + 2)).await;
        leader.resign().await.expect("resigns");
        reign(&office, "g").await;
        expect(&["", "g", ""]).await;
    };
    tokio::select! {
        () = scenes => {}
        () = asking => panic!("it goes on for ever"),
    }
}

/// A resigning leader holds the lock until its release arrives, but must not be reported again.
pub(crate) async fn a_leader_that_resigned_does_not_come_back(bench: &dyn Bench) {
    let (chaos, alice) = chaos_client(bench, LASTING_TTL);
    let office = alice.election("office").expect("an office");
    let mut observer = office.observer();
    let mut look = async || soon("a look", observer.look()).await.expect("answers");
    assert_eq!(look().await, [Observed::Vacant]);
    let leader = soon("a leader", office.campaign("a")).await.expect("leads");
    assert_eq!(look().await.iter().map(address).collect::<Vec<_>>(), [Some("a")]);
    chaos.once(Call::Leave, Fault::HoldRequest);
    let resigning = spawn(leader.resign());
    soon("the release", chaos.arrived(Call::Leave, 1)).await;
    assert_eq!(look().await, [Observed::Vacant]);
    assert!(look().await.is_empty(), "the lock is still held");
    chaos.let_go();
    let resigned = soon("the resignation", resigning).await.expect("no panic");
    assert_eq!(resigned.expect("resigns"), Released::Held);
    assert!(look().await.is_empty());
}

pub(crate) async fn an_observer_that_missed_changes_says_how_many(bench: &dyn Bench) {
    let [alice, bob] = [named(bench, "alice"), named(bench, "bob")];
    let office = alice.election("office").expect("an office");
    let mut seen = pin!(bob.election("office").expect("an office").observe());
    assert_eq!(next(&mut seen).await, Observed::Vacant);
    let leader = soon("a leader", office.campaign("0")).await.expect("leads");
    for n in 1..66 {
        leader.proclaim(&n.to_string()).await.expect("proclaims");
    }
    assert_eq!(next(&mut seen).await, Observed::Missed(2));
    for n in 2..66 {
        let change = next(&mut seen).await;
        assert_eq!(address(&change), Some(n.to_string().as_str()), "{change:?}");
    }
    leader.resign().await.expect("resigns");
    assert_eq!(next(&mut seen).await, Observed::Vacant);
}

pub(crate) async fn who_loses_the_office_before_taking_it_campaigns_again(bench: &dyn Bench) {
    let (chaos, alice) = chaos_client(bench, LASTING_TTL);
    let office = alice.election("office").expect("an office");
    let elsewhere = alice.mutex("elsewhere").expect("a mutex");
    let guard = soon("another lock", elsewhere.lock()).await.expect("locks");
    let error = office.take_office(guard).await.expect_err("it is of another key");
    assert_eq!((error.kind(), error.key()), (ErrorKind::Invalid, Some(office.lock().key())));
    soon("given back", elsewhere.lock()).await.expect("locks").release().await.expect("ends");
    if !alice.store().guarantees().has(Property::Records) {
        reign(&office, "a").await;
        return lacks(Need::Records);
    }
    chaos.once(Call::Read, Fault::Fail);
    let leader = soon("a leader", office.campaign("a")).await.expect("leads, through trouble");
    let term = leader.term();
    leader.resign().await.expect("resigns");
    // The candidate is not notified of the revocation.
    chaos.always(Call::Disturbed, Fault::Freeze);
    let writes = chaos.count(Call::Write);
    chaos.once(Call::Write, Fault::HoldRequest);
    let campaigning = spawn({
        let office = office.clone();
        async move { office.campaign("b").await }
    });
    soon("the taking of office", chaos.arrived(Call::Write, writes + 1)).await;
    let operator = Actor::long_lived(bench).await;
    let (holders, _) = operator.line("office").await;
    assert!(operator.store.revoke(&key("office"), &holders[0]).await.expect("answers"));
    chaos.let_go();
    let leader = soon("a leader", campaigning).await.expect("no panic").expect("leads at last");
    assert!(leader.term() > term);
    let (after, _) = operator.line("office").await;
    assert!(after.len() == 1 && after != holders, "by another hold");
    leader.check().expect("leads");
    assert_eq!(leader.resign().await.expect("resigns"), Released::Held);
}

pub(crate) async fn an_observer_outlasts_trouble_and_tells_of_it(bench: &dyn Bench) {
    let alice = client(bench.handle(), LASTING_TTL);
    let (chaos, bob) = chaos_client(bench, LASTING_TTL);
    let mut seen = pin!(bob.election("office").expect("an office").observe());
    assert_eq!(next(&mut seen).await, Observed::Vacant);
    chaos.all(Fault::Fail);
    let error = soon("the trouble", seen.next()).await.expect("goes on").expect_err("is told");
    assert!(error.is_transient(), "{error}");
    let office = alice.election("office").expect("an office");
    let leader = office.campaign("a").await.expect("leads");
    chaos.heal();
    let told = async {
        loop {
            // The observer may have seen further errors before the outage ended.
            if let Ok(told) = seen.next().await.expect("goes on") {
                return told;
            }
        }
    };
    let told = soon("the leader", told).await;
    assert!(matches!(told, Observed::Leads(_)), "{told:?}");
    leader.resign().await.expect("resigns");
}

pub(crate) async fn an_office_whose_record_is_of_something_else_is_refused(bench: &dyn Bench) {
    let alice = client(bench.handle(), LASTING_TTL);
    for (bytes, kind) in [
        (&b"not JSON"[..], ErrorKind::Corrupt),
        (b"{}", ErrorKind::Corrupt),
        (br#"{"leasehold":"job/1"}"#, ErrorKind::Invalid),
        (br#"{"leasehold":"election/1"}"#, ErrorKind::Corrupt),
    ] {
        let record = Record::new(bytes, Record::MAX_KEEP).expect("a record");
        let version = alice.store().read(&key("k")).await.expect("answers").written;
        let provided = Provided::Unchanged(version.map(|written| written.version));
        assert!(alice.store().write(&key("k"), provided, &record).await.expect("answers"));
        let office = alice.election("k").expect("an office");
        let error = soon("campaign", office.campaign("a")).await.expect_err("another's record");
        assert_eq!(error.kind(), kind, "{error}");
        assert_eq!(error.key(), Some(&key("k")), "{error}");
        let read = &alice.store().read(&key("k")).await.expect("answers").written;
        assert_eq!(&*read.as_ref().expect("is there").value, bytes, "it is left as it was");
    }
    let mut seen = pin!(alice.election("k").expect("an office").observe());
    let error = soon("a look", seen.next()).await.expect("tells").expect_err("another's record");
    assert_eq!(error.kind(), ErrorKind::Corrupt, "{error}");
    assert!(soon("the end", seen.next()).await.is_none(), "asking again does not mend it");
    let free = alice.mutex("k").expect("a mutex");
    soon("the office was given back", free.lock())
        .await
        .expect("locks")
        .release()
        .await
        .expect("ends");
}
