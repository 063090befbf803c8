//! The protocol of docs/pipe.md as lines: the fields that each `op` takes, and those of its answer.

use std::io::{BufRead as _, BufReader, PipeWriter, Write as _};
use std::sync::mpsc::{Receiver, channel};

use serde_json::{Value, json};

use super::listing::{Lines, add_fields};
use super::owed::exits;
use crate::lab::{Lab, PATIENCE, Process};

/// Sends each `op` with each of its fields. The child refuses a field that it does not know.
/// `lab` has the histories of the keys `job` and `broken`.
pub(crate) fn add(lines: &mut Lines, lab: &Lab) {
    let ((input, requests), (answers, output)) =
        (std::io::pipe().unwrap(), std::io::pipe().unwrap());
    let _child = Process::of(lab.leasehold(&["pipe"]).stdin(input).stdout(output));
    let (sender, said) = channel();
    std::thread::spawn(move || {
        BufReader::new(answers).lines().map_while(Result::ok).try_for_each(|it| sender.send(it))
    });
    let has_recipes = lines.contains("verb freeze");
    let mut pipe = Pipe { lines, requests, said, id: 0 };
    let mut open = json!({
        "protocol": 1, "store": lab.store(), "demand": "line", "history": true, "linger_ms": 0,
    });
    if has_recipes {
        open["response_timeout_ms"] = 30_000.into();
    }
    pipe.ask("open", open);
    // The child gives up a hold that nobody asks about, and logs this.
    pipe.hold("acquire", json!({ "key": "left", "ttl_ms": 6000 }));
    add_locks(&mut pipe);
    add_elections(&mut pipe);
    add_jobs(&mut pipe, lab);
    if has_recipes {
        add_recipes(&mut pipe);
        add_files(&mut pipe, lab);
    }
    for away in ["open", "closed"] {
        // With a wait, a stall of the store is no failure.
        let take = json!({
            "key": away, "rate": "100/s", "burst": 5, "permits": 2, "wait_ms": 30_000, "away": away,
        });
        pipe.ask("take", take);
    }
    for key in ["job", "broken"] {
        pipe.ask("history", json!({ "key": key, "since_unix_ms": 0 }));
    }
    pipe.ask("history", json!({ "key": "job", "at_unix_ms": 1 }));
    pipe.ask("release_idle", json!({}));
    for line in ["pipe line .lost: number", "pipe line .log: string"] {
        while !pipe.lines.contains(line) {
            pipe.read();
        }
    }
}

/// Adds the options of a hold to the fields of a request.
fn held(mut fields: Value) -> Value {
    let options = json!({
        "ttl_ms": 600_000, "wait_ms": 30_000, "owner": "o", "max_hold_ms": 3_600_000,
        "detached": false,
    });
    for (name, value) in options.as_object().unwrap() {
        fields.as_object_mut().unwrap().entry(name).or_insert_with(|| value.clone());
    }
    fields
}

fn add_locks(pipe: &mut Pipe<'_>) {
    let outer = pipe.hold("acquire", held(json!({ "key": "k", "note": "n" })));
    pipe.ask("remaining", json!({ "holds": [outer] }));
    let shares = [json!({ "shared": true }), json!({ "slots": 3, "units": 2 })];
    for (op, field, keys) in [("acquire", "key", json!("a")), ("acquire_all", "keys", json!(["b"]))]
    {
        for share in shares.clone() {
            let mut fields = held(share);
            fields[field] = keys.clone();
            fields["note"] = "n".into();
            fields["within"] = json!([outer]);
            fields["on_deadlock"] = "fail".into();
            let hold = pipe.hold(op, fields);
            pipe.ask("release", json!({ "hold": hold }));
        }
    }

    let busy = pipe.send("acquire", json!({ "key": "k", "wait_ms": 4000 }));
    pipe.answer("acquire", busy);
    let waiting = pipe.send("acquire", json!({ "key": "k" }));
    pipe.write(&json!({ "id": waiting, "op": "cancel" }));
    pipe.answer("cancel", waiting);

    let stream = pipe.ask("events", json!({ "key": "k" }));
    pipe.ask("next", json!({ "stream": stream }));
    pipe.ask("unfollow", json!({ "stream": stream }));
    let fence = pipe.ask("inspect", json!({ "key": "k" }))["holders"][0]["fence"].take();
    pipe.ask("break", json!({ "key": "k", "fence": fence, "reason": "r" }));
    pipe.ask("release", json!({ "hold": outer }));

    let hold = pipe.hold("acquire", held(json!({ "key": "d", "detached": true })));
    let token = pipe.ask("detach", json!({ "hold": hold }));
    pipe.hold("adopt", json!({ "key": "d", "token": token }));
}

fn add_elections(pipe: &mut Pipe<'_>) {
    let fields = json!({ "key": "office", "note": "n", "within": [], "on_deadlock": "fail" });
    let hold = pipe.hold("campaign", held(fields));
    pipe.ask("proclaim", json!({ "hold": hold, "note": "m" }));
    pipe.ask("leader", json!({ "key": "office" }));
    let stream = pipe.ask("observe", json!({ "key": "office" }));
    pipe.ask("next", json!({ "stream": stream }));
}

/// Brings about each `outcome` of `begin`.
fn add_jobs(pipe: &mut Pipe<'_>, lab: &Lab) {
    let version = |key, version| held(json!({ "key": key, "version": version, "retries": 0 }));
    let period = |key| json!({ "key": key, "every_ms": 80_000 * 3_600_000_u64 });
    for (key, ok, code) in [("j/good", true, 0), ("j/bad", false, 3)] {
        let hold = pipe.hold("begin", version(key, "v1"));
        pipe.ask("begin", json!({ "key": key, "version": "v1", "wait_ms": 0 }));
        pipe.ask("end", json!({ "hold": hold, "ok": ok, "code": code }));
        pipe.ask("begin", version(key, "v1"));
    }
    // This is how the provider of ShedLock asks.
    let trigger = "1b4e28ba-2fa1-41d2-883f-0016d3cca427";
    let too_soon =
        json!({ "key": "j/good", "version": trigger, "at_least_ms": 3_600_000, "wait_ms": 0 });
    pipe.ask("begin", too_soon);
    let cron =
        json!({ "key": "j/cron", "cron": "0 0 29 2 *", "zone": "UTC", "too_long_after_ms": 1000 });
    let hold = pipe.hold("begin", cron);
    pipe.ask("release", json!({ "hold": hold }));
    let mut late = period("j/late");
    late["no_later_than_ms"] = 1.into();
    pipe.ask("begin", late);
    exits(0, lab, "once j/paused --version v1", Some("true"));
    exits(0, lab, "pause j/paused --reason r --for 1h", None);
    pipe.ask("begin", period("j/paused"));
    pipe.ask("jobs", json!({ "prefix": "j/" }));
}

/// The requests and the fields that came with 0.2.1.
fn add_recipes(pipe: &mut Pipe<'_>) {
    let message = |digit: &str| {
        json!({
            "key": "id", "fingerprint": digit.repeat(64), "keep_ms": 3_600_000, "owner": "o",
            "ttl_ms": 600_000, "max_hold_ms": 3_600_000, "wait_ms": 0,
        })
    };
    let hold = pipe.hold("idempotent", message("a"));
    pipe.refused("idempotent", message("a"));
    pipe.ask("finish", json!({ "hold": hold, "result": "r" }));
    pipe.ask("idempotent", message("a"));
    pipe.refused("idempotent", message("b"));

    pipe.hold("acquire", held(json!({ "key": "newest", "newest": true })));
    pipe.hold("acquire", held(json!({ "key": "deploy", "sequence": 12 })));
    pipe.refused("acquire", json!({ "key": "deploy", "sequence": 11 }));
    pipe.ask("freeze", json!({ "key": "deploy", "reason": "r", "for_ms": 600_000 }));
    pipe.ask("unfreeze", json!({ "key": "deploy" }));

    pipe.hold("acquire_any", held(json!({ "keys": ["pool"], "slots": 3, "units": 2 })));
    pipe.hold("acquire_any", held(json!({ "keys": ["group"], "shared": true, "note": "m" })));
    pipe.ask("rebalance", json!({ "key": "group", "member": "m", "count": 2, "owned": [] }));
    pipe.ask("rebalance", json!({ "key": "group", "member": "m", "names": ["a"], "owned": [] }));

    pipe.hold(
        "begin",
        json!({ "key": "schema", "version": "v1", "migration": true, "within": [] }),
    );
    let year = 365 * 86_400_000_u64;
    pipe.hold("begin", json!({ "key": "alarm", "every_ms": year, "alarm_after_ms": 2 * year }));
    pipe.ask("history", json!({ "key": "job", "until_unix_ms": 1 }));
}

fn add_files(pipe: &mut Pipe<'_>, lab: &Lab) {
    let (path, from) = (lab.path("fenced.csv"), lab.path("new.csv"));
    std::fs::write(&from, "a").unwrap();
    pipe.ask("fence_write", json!({ "path": path, "fence": 2, "from": from }));
    pipe.ask("fence_check", json!({ "path": path, "fence": 2 }));
    pipe.refused("fence_check", json!({ "path": path, "fence": 1 }));
}

struct Pipe<'a> {
    lines: &'a mut Lines,
    requests: PipeWriter,
    said: Receiver<String>,
    id: u64,
}

impl Pipe<'_> {
    fn write(&mut self, request: &Value) {
        writeln!(self.requests, "{request}").unwrap();
    }

    fn read(&mut self) -> Value {
        let line = self.said.recv_timeout(PATIENCE).expect("a line of docs/pipe.md is missing");
        let line: Value = serde_json::from_str(&line).unwrap();
        if line.get("id").is_none() {
            add_fields(self.lines, "pipe line ", &line);
        }
        line
    }

    /// Returns the `id` of the request.
    fn send(&mut self, op: &str, mut request: Value) -> u64 {
        let fields = request.as_object().unwrap().keys();
        self.lines.extend(fields.map(|field| format!("pipe {op} takes {field}")));
        self.id += 1;
        (request["id"], request["op"]) = (self.id.into(), op.into());
        self.write(&request);
        self.id
    }

    fn answer(&mut self, op: &str, id: u64) -> Value {
        let answer = std::iter::repeat_with(|| self.read()).find(|line| line["id"] == id).unwrap();
        add_fields(self.lines, &format!("pipe {op} "), &answer);
        // Clients compare these words.
        for path in ["/problem/type", "/value/outcome", "/value/event"] {
            let word = answer.pointer(path);
            self.lines
                .extend(word.map(|it| format!("pipe {op} {} = {it}", path.replace('/', "."))));
        }
        answer
    }

    /// Returns the `value` of a request that must succeed.
    fn ask(&mut self, op: &str, request: Value) -> Value {
        let id = self.send(op, request);
        let answer = self.answer(op, id);
        answer.get("value").unwrap_or_else(|| panic!("the pipe refuses `{op}`: {answer}")).clone()
    }

    /// Sends a request that must fail.
    fn refused(&mut self, op: &str, request: Value) {
        let id = self.send(op, request);
        let answer = self.answer(op, id);
        assert!(answer.get("problem").is_some(), "the pipe accepts `{op}`: {answer}");
    }

    /// Returns the number of the first hold of a grant.
    fn hold(&mut self, op: &str, request: Value) -> Value {
        let grant = self.ask(op, request);
        grant.pointer("/holds/0/hold").unwrap_or_else(|| panic!("`{op}`: {grant}")).clone()
    }
}
