//! The native engine for Node. Its only caller is `clients/node/src/native.cjs`.
//!
//! Each thread of Node has a [`Bridge`]. Calls and answers are JSON, and JavaScript knows stores,
//! holds and streams by numbers. So the garbage collector ends no hold. An answer is
//! `{"value": …}` or `{"problem": …}`.

mod thread;

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use leasehold_binding::{
    CredentialsOptions, Engine, EngineOptions, Work, check_built, configured_credentials,
    default_store, fence,
};
use napi::Env;
use napi::bindgen_prelude::{External, Function, Uint8Array};
use napi_derive::napi;
use serde_json::{Value, json};

use crate::thread::{NodeThread, to_json};

/// When a call begins. `addon.cjs` has the same numbers.
#[napi]
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Start {
    /// At once, even before gathered calls.
    Now = 0,
    /// As soon as the gathered calls have begun.
    InOrder = 1,
    /// The same, and the caller waits for the answer for a moment.
    Lingering = 2,
    /// With [`Bridge::send_gathered`], or after about a millisecond.
    Gathered = 3,
}

/// The rarer options of [`Bridge::open`].
#[napi(object)]
#[derive(Debug, Default)]
pub struct OpenOptions {
    /// Whether the client answers `credentials_wanted`.
    pub credentials: Option<bool>,
    /// A program that prints the credentials, with its arguments.
    pub credentials_command: Option<Vec<String>>,
    /// The keys that the metrics distinguish.
    pub metric_keys: Option<Vec<String>>,
    /// Whether the URL is that of [`Bridge::default_store`].
    pub configured: Option<bool>,
}

/// The way from one thread of Node to the engine.
#[napi]
#[derive(Debug)]
pub struct Bridge {
    thread: Arc<NodeThread>,
}

#[napi]
#[expect(clippy::needless_pass_by_value, reason = "napi gives the arguments by value")]
impl Bridge {
    /// `hear` gets the answers that come later, with the ids of their calls, and the lines of the
    /// log. It does not keep the event loop alive.
    #[napi(constructor, catch_unwind)]
    pub fn new(env: Env, hear: Function<'_, String, ()>) -> napi::Result<Self> {
        let thread = NodeThread::open(&hear)?;
        // A worker that is terminated runs no more JavaScript.
        env.add_env_cleanup_hook(Arc::clone(&thread), |thread| thread.finish(&[]))?;
        Ok(Self { thread })
    }

    /// The version of this library. The calls may differ between two versions.
    #[napi]
    #[must_use]
    pub fn version() -> &'static str {
        env!("CARGO_PKG_VERSION")
    }

    /// Answers with the URL of the store that `leasehold run` would use, and with its warnings.
    #[napi(catch_unwind)]
    #[must_use]
    pub fn default_store() -> String {
        to_json(default_store().map(|store| json!([store.url, store.warnings])))
    }

    /// The metrics of this process, as JSON. The first call turns them on.
    #[napi(catch_unwind)]
    #[must_use]
    pub fn metrics() -> String {
        leasehold_binding::metrics::snapshot().to_string()
    }

    /// Answers with the SQL for fences.
    #[napi(catch_unwind)]
    #[must_use]
    pub fn fence_sql(
        dialect: String,
        schema: String,
        table: Option<String>,
        key: Option<String>,
        column: Option<String>,
    ) -> String {
        let sql =
            fence::sql(&dialect, &schema, table.as_deref(), key.as_deref(), column.as_deref());
        to_json(sql.map(Value::from).map_err(Into::into))
    }

    /// Answers with the number of a store, and with its URL for other processes. The times are in
    /// milliseconds.
    #[napi(catch_unwind)]
    #[must_use]
    pub fn open(
        &self,
        url: String,
        demand: Option<String>,
        history: Option<bool>,
        linger: u32,
        response_timeout: Option<u32>,
        more: Option<OpenOptions>,
    ) -> String {
        let linger = Duration::from_millis(linger.into());
        let response_timeout = response_timeout.map(|time| Duration::from_millis(time.into()));
        let more = more.unwrap_or_default();
        let credentials = CredentialsOptions {
            has_callback: more.credentials == Some(true),
            command: more.credentials_command,
            configured: more.configured.filter(|is| *is).and_then(|_| configured_credentials(&url)),
        };
        let metric_keys = more.metric_keys.unwrap_or_default();
        let options = EngineOptions {
            demand,
            history,
            linger,
            response_timeout,
            for_parent: false,
            credentials,
            metric_keys,
        };
        let command = "CHECKOUT/tools/npm.sh packages --all-stores && npm install ./packages/*.tgz";
        let engine = check_built(&url, command).and_then(|()| Engine::open(&url, &options));
        let opened = engine.map(|engine| {
            let url = engine.url_for_others(&url);
            json!({ "engine": self.thread.dispatcher.handles.add_engine(engine), "url": url })
        });
        to_json(opened)
    }

    /// The first argument of the static methods that every lock uses. They are static because napi's
    /// checks of `this` take longer than their own work.
    #[napi(catch_unwind)]
    #[must_use]
    pub fn handle(&self) -> External<Bridge> {
        External::new(Self { thread: Arc::clone(&self.thread) })
    }

    /// Makes a call. Returns its answer, or nothing if `hear` gets the answer later.
    #[napi(catch_unwind)]
    #[must_use]
    pub fn call(bridge: &External<Bridge>, id: i64, call: String, start: Start) -> Option<String> {
        let thread = &bridge.thread;
        let waits = match start {
            Start::Now => false,
            Start::InOrder | Start::Lingering => thread.gathering.is_open(),
            Start::Gathered => true,
        };
        if waits {
            thread.gather(id, call);
            return None;
        }
        match thread.work_of(&call) {
            Ok(work) => thread.run(id, work, start == Start::Lingering),
            Err(problem) => Some(thread.reply(Err(problem))),
        }
    }

    /// Lets the gathered calls begin.
    #[napi(catch_unwind)]
    pub fn send_gathered(&self) {
        self.thread.gathering.send();
    }

    /// Like [`Bridge::call`], for a write under a fence.
    #[napi(catch_unwind)]
    #[must_use]
    pub fn write(&self, id: i64, path: String, token: i64, contents: Uint8Array) -> Option<String> {
        let (path, contents) = (PathBuf::from(path), contents.to_vec());
        let write = move || fence::write(&path, token.unsigned_abs(), &contents);
        self.thread.run(id, Work::blocking(write), false)
    }

    /// Gives up a wait. Its answer may be on its way already.
    #[napi(catch_unwind)]
    pub fn cancel(&self, id: i64) {
        self.thread.cancel(id);
    }

    /// The key of a hold; empty after its end.
    #[napi(catch_unwind)]
    #[must_use]
    pub fn key(&self, hold: i64) -> String {
        self.thread
            .dispatcher
            .handles
            .hold(hold)
            .map(|hold| hold.key().to_owned())
            .unwrap_or_default()
    }

    /// The milliseconds until the loss of a hold; 0 after its end.
    #[napi(catch_unwind)]
    #[must_use]
    pub fn remaining(bridge: &External<Bridge>, hold: i64) -> f64 {
        bridge
            .thread
            .dispatcher
            .handles
            .hold(hold)
            .map_or(0.0, |hold| hold.remaining().as_secs_f64() * 1000.0)
    }

    /// Ends all holds and waits of this thread, and blocks meanwhile. The runs of jobs in `ended`
    /// end with the exit code, and other runs are given back.
    #[napi(catch_unwind)]
    pub fn finish(&self, ended: Vec<i64>, code: i32) {
        self.thread.finish(&ended.into_iter().map(|hold| (hold, code)).collect::<Vec<_>>());
    }
}
