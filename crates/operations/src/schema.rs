//! Writes `schema.json`, from which `tools/generate.py` makes the options and the types of the
//! clients, and the tables of the pipe's page.

use std::collections::BTreeMap;

use leasehold::fence::redis;
use leasehold::{IdempotencyKey, PartitionGroup, Pool};
use leasehold_json::{Decision, History, Job, Leader, Party};
use serde_json::{Map, Value, json};
use utoipa::openapi::path::ParameterIn;
use utoipa::{IntoParams as _, ToSchema};

use crate::{
    BreakRequest, Event, FreezeRequest, Frozen, HistoryRequest, IdempotentRequest, Inspection,
    JobAnswer, JobRequest, LockRequest, RateRequest, Rebalance, RebalanceRequest, StoredResult,
};

/// The fields that the engine reads itself, each with its type and its meaning. They replace the
/// fields of the same name in a request, whose comments describe the gateway.
const COMMON: [(&str, &str, &str); 21] = [
    ("key", "string", "The key."),
    ("keys", "string[]", "The keys, at least one."),
    ("prefix", "string", "The beginning of the keys."),
    ("ttl_ms", "integer", "How long the hold lasts after each renewal. Default: 30 seconds."),
    ("wait_ms", "integer", "The longest wait. Zero tries once. Without it, the wait has no end."),
    ("owner", "string", "The name of the holder, for others to read. Default: the process."),
    ("max_hold_ms", "integer", "The hold is lost after this time, so work that hangs ends."),
    ("detached", "boolean", "Whether the hold may be handed to another process."),
    ("within", "integer[]", "The holds that the caller keeps while it waits, to find deadlocks."),
    ("away", "string", "While the store is down, `open` keeps the rate locally; `closed` fails."),
    ("hold", "integer", "The number of a hold."),
    ("holds", "integer[]", "The numbers of holds."),
    ("stream", "integer", "The number of a stream."),
    ("token", "string", "The token from `detach`."),
    ("ok", "boolean", "Whether the work has succeeded. Without it, the work was stopped."),
    ("code", "integer", "The exit code, if a program was run."),
    ("note", "string", "A text for others to read beside the name. A leader gives its address."),
    ("result", "string", "The result for later callers: a text of at most 8000 bytes."),
    ("path", "string", "The path of a file."),
    ("fence", "integer", "The fencing token of the writer."),
    ("from", "string", "The path of a file that has the new contents."),
];

const HOLD: &str = "ttl_ms wait_ms owner max_hold_ms";

/// Collects the types that the operations name.
#[derive(Default)]
struct Schema {
    types: BTreeMap<String, Value>,
    operations: Vec<Value>,
}

impl Schema {
    /// Adds a type with all that it refers to, and returns its fields.
    fn add<T: ToSchema>(&mut self) -> Map<String, Value> {
        let mut all = vec![(T::name().into_owned(), T::schema())];
        T::schemas(&mut all);
        self.types.extend(all.into_iter().map(|(name, schema)| (name, json!(schema))));
        self.types[&*T::name()]["properties"].as_object().cloned().unwrap_or_default()
    }

    /// `common` has names from [`COMMON`]. `value` describes the answer.
    fn operation(&mut self, op: &str, common: &str, mut fields: Map<String, Value>, value: &str) {
        for name in common.split_whitespace() {
            let (_, kind, description) = COMMON.iter().find(|(own, ..)| *own == name).unwrap();
            let schema = match kind.strip_suffix("[]") {
                Some(item) => {
                    json!({ "type": "array", "items": { "type": item }, "description": description })
                }
                None => json!({ "type": kind, "description": description }),
            };
            fields.insert(name.to_owned(), schema);
        }
        self.operations.push(json!({ "op": op, "fields": fields, "value": value }));
    }

    fn plain(&mut self, op: &str, common: &str, value: &str) {
        self.operation(op, common, Map::new(), value);
    }

    fn claims(&mut self) {
        let mut lock = self.add::<LockRequest>();
        lock.remove("place");
        lock["on_deadlock"]["description"] =
            "With `fail`, a wait that is part of a deadlock fails.".into();
        let without = |names: &[&str]| {
            lock.clone().into_iter().filter(|(name, _)| !names.contains(&&**name)).collect()
        };
        let (one, several) = (format!("key within {HOLD}"), format!("keys within {HOLD}"));
        let value = "a grant, or the problem `held` or `superseded`";
        self.operation("acquire", &format!("{one} detached"), without(&[]), value);
        let value = "a grant with a hold for each key, in their order";
        self.operation("acquire_all", &several, without(&LockRequest::ONE_KEY), value);
        let value = "a grant of the first key that is free. Its hold has the `key`.";
        let fields = without(&[&LockRequest::ONE_KEY[..], &["on_deadlock", "within"]].concat());
        self.operation("acquire_any", &format!("keys detached {HOLD}"), fields, value);
        let fields = without(&[&LockRequest::ONE_KEY[..], &LockRequest::SHARE].concat());
        self.operation("campaign", &one, fields, "a grant: you are the leader");
        let fields = self.add::<JobRequest>();
        let value = "a grant: run the job. Or an `action`, which is `skip` or `error`, with a \
                     `reason`, a `message`, and the name of the `error`.";
        self.operation("begin", &one, fields, value);
        let fields = self.add::<IdempotentRequest>();
        let value = "a grant: do the work. Or the stored `result`, or the problem `in-progress` or \
                     `payload-mismatch`.";
        self.operation("idempotent", &format!("key {HOLD} within"), fields, value);
        self.plain("adopt", "key token", "a grant for the hold that another process has detached");
    }

    fn holds(&mut self) {
        let value = "the `left_ms` of each, which is 0 for a hold that is lost or has ended";
        self.plain("remaining", "holds", value);
        let value = "whether the hold was still yours. A leader resigns, a job is given back \
                     without a result, and an idempotency key is free again.";
        self.plain("release", "hold", value);
        let value = "`null`: the run of a job is recorded and its hold is released. Without `ok`, \
                     the job is given back as by `release`, but a lost hold is the problem `lost`. \
                     After a problem, another client may run the job too.";
        self.plain("end", "hold ok code", value);
        let value = "`null`: the work for an idempotency key is recorded and its hold is released. \
                     After `invalid` with the `reason` `no-result`, it is recorded without its \
                     result. After another problem, another client may repeat it.";
        self.plain("finish", "hold result", value);
        self.plain("proclaim", "hold note", "`null`: the leader has the new note");
        self.plain("detach", "hold", "the token of a hold that is `detached`. The renewals end.");
        self.plain("release_idle", "", "`null`, when the holds that linger are given back");
    }

    fn others(&mut self) {
        let mut fields = self.add::<RateRequest>();
        fields.remove("total_wait_ms");
        let value = "`allowed`, `remaining`, `retry_after_ms`, `reset_after_ms`, and `alone` for a \
                     local decision";
        self.operation("take", "key wait_ms away", fields, value);
        let fields = self.add::<RebalanceRequest>();
        let value = "`release`, `acquire`, `wanted`, `join`, `warnings`, `state` and `again_ms`: \
                     [what the worker has to do](pool.md#a-worker-of-your-own)";
        self.operation("rebalance", "key", fields, value);
        self.plain("leader", "key", "as the gateway answers; `null` without a leader");
        self.plain("inspect", "key", "as the gateway answers");
        self.plain("jobs", "prefix", "a list of jobs, as the gateway has them");
        let fields = HistoryRequest::into_params(|| Some(ParameterIn::Query)).into_iter();
        let fields =
            fields.map(|it| (it.name, json!({ "type": "integer", "description": it.description })));
        self.operation("history", "key", fields.collect(), "as the gateway answers");
        let fields = self.add::<BreakRequest>();
        self.operation("break", "key", fields, "the holders that were ended");
        let fields = self.add::<FreezeRequest>();
        self.operation("freeze", "key", fields, "the `holders` that go on");
        self.plain("unfreeze", "key", "whether the key was frozen");
        let value = "`null`: the file refuses smaller tokens from now on. Or the problem `stale`.";
        self.plain("fence_check", "path fence", value);
        let value = "`null`: the file is replaced as a whole. Or the problem `stale`.";
        self.plain("fence_write", "path fence from", value);
        self.plain("events", "key", "the number of a stream of a lock");
        self.plain("observe", "key", "the number of a stream of an election");
        self.plain("next", "stream", "the next event, for which it waits");
        self.plain("unfollow", "stream", "`null`");
    }

    fn answers(&mut self) {
        for add in [
            Self::add::<Party>,
            Self::add::<Leader>,
            Self::add::<Inspection>,
            Self::add::<Event>,
            Self::add::<Job>,
            Self::add::<JobAnswer>,
            Self::add::<History>,
            Self::add::<Decision>,
            Self::add::<StoredResult>,
            Self::add::<Rebalance>,
            Self::add::<Frozen>,
        ] {
            add(self);
        }
    }
}

fn text() -> String {
    let mut schema = Schema::default();
    for part in [Schema::claims, Schema::holds, Schema::others, Schema::answers] {
        part(&mut schema);
    }
    let keys = ["report", "{report}:text", "a{b", "a}b", "{}x", ""];
    let constants = json!({
        "max_result_bytes": IdempotencyKey::MAX_RESULT,
        "max_pool_members": Pool::MAX_MEMBERS,
        "max_partitions": PartitionGroup::MAX_PARTITIONS,
        "redis_fence_script": redis::SCRIPT,
        "redis_fence_keys": keys.map(|key| json!([key, redis::fence_key(key).ok()])),
    });
    let Schema { types, operations } = schema;
    format!("{:#}\n", json!({ "operations": operations, "types": types, "constants": constants }))
}

#[test]
fn the_schema_of_the_clients_is_current() {
    let path = concat!(env!("CARGO_MANIFEST_DIR"), "/schema.json");
    if std::env::var_os("WRITE_SCHEMA").is_some() {
        std::fs::write(path, text()).unwrap();
    }
    let read = |text: &str| serde_json::from_str::<Value>(text).unwrap();
    let is_current = read(&std::fs::read_to_string(path).unwrap()) == read(&text());
    assert!(is_current, "schema.json is stale; run tools/generate.py --schema");
}
