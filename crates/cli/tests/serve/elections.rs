//! Elections over HTTP, and streams of events.

use leasehold_testbed::{Output, Process, require};
use serde_json::{Value, json};

use crate::lab::Lab;
use crate::serve::gateway::{Gateway, over_each};

/// Reads a stream of events.
pub(crate) struct Events(Process);

impl Events {
    pub(crate) fn of(lab: &Lab, gateway: &Gateway, path: &str) -> Self {
        let url = format!("http://{}{path}", gateway.address);
        let arguments = ["--noproxy", "*", "-sSN", &url].map(Into::into);
        let log = lab.path("curl.log");
        let curl = require("curl", "curl");
        Self(Process::start(&curl, &arguments, &[], &log, Output::Lines))
    }

    /// The next event; `None` at the end of the stream.
    fn next(&mut self) -> Option<Value> {
        loop {
            if let Some(data) = self.0.line()?.strip_prefix("data: ") {
                return Some(serde_json::from_str(data).unwrap());
            }
        }
    }

    /// The next event in short.
    pub(crate) fn told(&mut self) -> String {
        let event = self.next().unwrap_or_default();
        let text = |name: &str| event[name].as_str().unwrap_or("-").to_owned();
        format!("{} {}", text("event"), text("note"))
    }
}

#[test]
fn a_leader_is_elected_proclaims_and_resigns() {
    over_each(|lab| {
        let [a, b] = [lab.gateway(&[]), lab.gateway(&[])];
        let mut events = Events::of(lab, &b, "/v1/elections/boss/events");
        assert_eq!(events.told(), "vacant -");

        let mut ask = json!({ "note": "one", "owner": "first", "ttl_ms": 600_000 });
        let first = a.post("/v1/elections/boss/campaign", &ask).body;
        assert_eq!(events.told(), "leads one");
        (ask["note"], ask["owner"]) = (json!("two"), json!("second"));
        let refused = b.post("/v1/elections/boss/campaign", &ask);
        assert_eq!((refused.status, &refused.body["holder"]["note"]), (409, &json!("one")));
        (ask["wait_ms"], ask["keep_place"]) = (json!(10), json!(true));
        let waits = b.post("/v1/elections/boss/campaign", &ask);
        assert_eq!(waits.status, 202, "{waits:?}");

        // Any gateway answers for any leader.
        let hold = json!({ "token": first["token"], "note": "three" });
        let office = b.post("/v1/elections/boss/proclaim", &hold);
        assert_eq!(office.status, 200, "{office:?}");
        let leader = json!({ "fence": first["fence"], "owner": "first", "note": "three" });
        assert_eq!(a.get("/v1/elections/boss").body["leader"], leader);
        assert_eq!(events.told(), "leads three");
        let hold = json!({ "token": first["token"] });
        assert_eq!(b.post("/v1/locks/boss/renew", &hold).status, 200);
        let resigned = b.post("/v1/elections/boss/resign", &hold).body;
        assert_eq!(resigned["held"], true);
        assert_eq!(events.told(), "vacant -");

        (ask["place"], ask["wait_ms"]) = (waits.body["place"].clone(), json!(50_000));
        let second = a.post("/v1/elections/boss/campaign", &ask).body;
        assert!(second["fence"].as_u64() > first["fence"].as_u64(), "{second}");
        assert_eq!(events.told(), "leads two");
        // The answer was lost, so the client asks again. Observers are not told twice.
        let again = b.post("/v1/elections/boss/campaign", &ask).body;
        assert_eq!(again["fence"], second["fence"]);
        let late =
            a.post("/v1/elections/boss/proclaim", &json!({ "token": first["token"], "note": "x" }));
        assert_eq!((late.status, late.problem()), (410, "lost"));
        let hold = json!({ "token": second["token"] });
        assert_eq!(a.post("/v1/elections/boss/resign", &hold).body["held"], true);
        assert_eq!(events.told(), "vacant -");
        assert_eq!(a.get("/v1/elections/boss").body["leader"], Value::Null);
    });
}

#[test]
fn leaders_of_the_program_and_over_http_exclude_each_other() {
    over_each(|lab| {
        let gateway = lab.gateway(&[]);
        let elect = || lab.run(&["elect", "boss", "--as", "other", "--try", "--", "true"]).code;
        let ask = json!({ "note": "10.0.0.7:80", "ttl_ms": 600_000 });
        let grant = gateway.post("/v1/elections/boss/campaign", &ask).body;
        assert_eq!(lab.run(&["leader", "boss"]).stdout, "10.0.0.7:80\n");
        assert_eq!(elect(), Some(75));
        gateway.post("/v1/elections/boss/resign", &json!({ "token": grant["token"] }));
        assert_eq!(elect(), Some(0));
    });
}

/// The TTL is so long that only the gateway can have removed the claims.
#[test]
fn a_candidate_that_hangs_up_does_not_lead() {
    over_each(|lab| {
        let gateway = lab.gateway(&[]);
        let ask = json!({ "ttl_ms": 3_600_000, "wait_ms": 50_000 });
        let leader = gateway.post("/v1/elections/boss/campaign", &ask).body;
        let waiting = gateway.begin("/v1/elections/boss/campaign", &ask);
        gateway.wait_for_line("boss", 1, 1);
        drop(waiting);
        gateway.post("/v1/elections/boss/resign", &json!({ "token": leader["token"] }));
        gateway.wait_for_line("boss", 0, 0);
    });
}

/// The gateway asked for the leaders of all offices at once, however many there were.
#[test]
fn offices_are_listed_a_page_at_a_time() {
    let lab = Lab::new();
    let gateway = lab.gateway(&[]);
    gateway.take("b-lock", 600_000);
    for office in ["a", "b", "c"] {
        let ask = json!({ "note": format!("{office}:80"), "ttl_ms": 600_000 });
        let elected = gateway.post(&format!("/v1/elections/{office}/campaign"), &ask);
        assert_eq!(elected.status, 200, "{elected:?}");
    }
    let page = gateway.get("/v1/elections?skip=1&most=1").body;
    assert_eq!((&page["found"], &page["is_complete"]), (&json!(3), &json!(true)), "{page}");
    let offices = page["offices"].as_array().unwrap().iter();
    let offices: Vec<_> = offices.map(|it| it["leader"]["note"].as_str().unwrap()).collect();
    assert_eq!(offices, ["b:80"]);
    let refused = gateway.get("/v1/elections?most=few");
    assert_eq!((refused.status, refused.problem()), (422, "invalid"), "{refused:?}");
}

/// A job keeps its record under the key, so nobody can take the office.
#[test]
fn an_office_that_cannot_be_taken_is_not_held() {
    over_each(|lab| {
        let gateway = lab.gateway(&[]);
        let run = gateway.post("/v1/jobs/report/begin", &json!({ "version": "v1" })).body;
        assert_eq!(gateway.release("report", &run["turn"]["token"]), true);
        let ask = json!({ "ttl_ms": 3_600_000 });
        let refused = gateway.post("/v1/elections/report/campaign", &ask);
        assert_eq!((refused.status, refused.problem()), (422, "invalid"), "{refused:?}");
        gateway.wait_for_line("report", 0, 0);
    });
}

#[test]
fn the_events_of_a_key_come_in_order() {
    over_each(|lab| {
        let gateway = lab.gateway(&[]);
        let mut events = Events::of(lab, &gateway, "/v1/locks/k/events");
        assert_eq!(events.told(), "free -");
        let ask = json!({ "note": "one", "ttl_ms": 600_000 });
        let first = gateway.post("/v1/locks/k/acquire", &ask).body;
        let held = events.next().unwrap();
        assert_eq!((&held["event"], &held["fence"]), (&json!("held"), &first["fence"]));
        let ask = json!({ "note": "two", "ttl_ms": 600_000, "wait_ms": 50_000 });
        let waiting = gateway.begin("/v1/locks/k/acquire", &ask);
        assert_eq!(events.told(), "waiting two");
        gateway.release("k", &first["token"]);
        assert_eq!([events.told(), events.told()], ["ended one", "held two"]);
        drop(waiting);
    });
}

/// A traced `leasehold run` has such a note. It looked like the address of a leader.
#[test]
fn no_answer_shows_the_span_of_a_holder() {
    let lab = Lab::new();
    let gateway = lab.gateway(&[]);
    let ask = json!({ "owner": "web-1", "note": "traceparent=00-1-2-01", "ttl_ms": 600_000 });
    assert_eq!(gateway.post("/v1/locks/k/acquire", &ask).status, 200);
    for (path, event) in [("/v1/locks/k", "held "), ("/v1/elections/k", "leads ")] {
        let answer = gateway.get(path).text;
        assert!(answer.contains(r#""note":"""#), "{answer}");
        assert_eq!(Events::of(&lab, &gateway, &format!("{path}/events")).told(), event);
    }
    assert_eq!(lab.run(&["leader", "k"]).stdout, "web-1\n");
}

/// A client that had just been elected was told that the office is vacant, because another client
/// followed the office already.
#[test]
fn a_stream_does_not_begin_with_an_old_state() {
    over_each(|lab| {
        let gateway = lab.gateway(&[]);
        let follow = |path: &str| Events::of(lab, &gateway, path);
        let [office, line] = ["/v1/elections/boss/events", "/v1/locks/boss/events"];
        let mut others = [follow(office), follow(line)];
        assert_eq!(others.each_mut().map(Events::told), ["vacant -", "free -"]);
        for _ in 0..3 {
            let ask = json!({ "note": "one", "ttl_ms": 600_000 });
            let leader = gateway.post("/v1/elections/boss/campaign", &ask).body;
            let began = [office, line].map(|path| follow(path).told());
            assert_eq!(began, ["leads one", "held one"]);
            gateway.post("/v1/elections/boss/resign", &json!({ "token": leader["token"] }));
            let began = [office, line].map(|path| follow(path).told());
            assert_eq!(began, ["vacant -", "free -"]);
        }
    });
}

#[test]
fn a_gateway_that_ends_ends_its_streams() {
    let lab = Lab::new();
    let mut gateway = lab.gateway(&["--max-waiting", "1"]);
    let mut events = Events::of(&lab, &gateway, "/v1/locks/k/events");
    assert_eq!(events.told(), "free -");
    let refused = gateway.get("/v1/elections/boss/events");
    assert_eq!((refused.status, refused.problem()), (503, "overloaded"));
    gateway.process.terminate();
    assert_eq!(events.next(), None);
    assert_eq!(gateway.process.wait(), 0, "{}", gateway.process.log());
}
