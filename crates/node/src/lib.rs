//! The native engine for Node. Its only caller is `clients/node/src/native.cjs`.
//!
//! Each Node thread has a [`Bridge`]. Calls are JSON, and each response is `{"value": …}` or
//! `{"problem": …}`. JavaScript refers to stores, holds and streams by id, so garbage collection
//! never releases a hold.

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

/// When a call starts. Keep the values in sync with `addon.cjs`.
#[napi]
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Start {
    /// Immediately, even ahead of queued calls.
    Now = 0,
    /// As soon as the queued calls have started.
    InOrder = 1,
    /// Like `InOrder`, but the caller blocks briefly for the response.
    Lingering = 2,
    /// On [`Bridge::send_gathered`], or after about a millisecond.
    Gathered = 3,
}

/// Less common options for [`Bridge::open`].
#[napi(object)]
#[derive(Debug, Default)]
pub struct OpenOptions {
    /// Whether the client handles `credentials_wanted`.
    pub credentials: Option<bool>,
    /// A command that prints the credentials, with its arguments.
    pub credentials_command: Option<Vec<String>>,
    /// The keys that get their own metric labels.
    pub metric_keys: Option<Vec<String>>,
    /// Whether the URL came from [`Bridge::default_store`].
    pub configured: Option<bool>,
}

/// Connects one Node thread to the engine.
#[napi]
#[derive(Debug)]
pub struct Bridge {
    thread: Arc<NodeThread>,
}

#[napi]
#[expect(clippy::needless_pass_by_value, reason = "napi gives the arguments by value")]
impl Bridge {
    /// Creates a bridge. `hear` receives log lines and deferred responses with their call ids. It
    /// does not keep the event loop alive.
    #[napi(constructor, catch_unwind)]
    pub fn new(env: Env, hear: Function<'_, String, ()>) -> napi::Result<Self> {
        let thread = NodeThread::open(&hear)?;
        // A terminated worker runs no more JavaScript, so clean up natively.
        env.add_env_cleanup_hook(Arc::clone(&thread), |thread| thread.finish(&[]))?;
        Ok(Self { thread })
    }

    /// Returns this library's version. Calls may differ between versions.
    #[napi]
    #[must_use]
    pub fn version() -> &'static str {
        env!("CARGO_PKG_VERSION")
    }

    /// Returns the URL of the store that `leasehold run` would use, and any warnings about it.
    #[napi(catch_unwind)]
    #[must_use]
    pub fn default_store() -> String {
        to_json(default_store().map(|store| json!([store.url, store.warnings])))
    }

    /// Returns the process's metrics as JSON. The first call enables them.
    #[napi(catch_unwind)]
    #[must_use]
    pub fn metrics() -> String {
        leasehold_binding::metrics::snapshot().to_string()
    }

    /// Returns the SQL for fencing.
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

    /// Opens a store, and returns its id and a URL for other processes. Durations are in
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

    /// Forgets a store's id. Its connections close once its holds, streams and calls have ended.
    #[napi(catch_unwind)]
    pub fn close(&self, engine: i64) {
        self.thread.remove_engine(engine);
    }

    /// Returns the first argument for the static methods that every lock uses. They are static
    /// because napi's `this` checks cost more than the methods themselves.
    #[napi(catch_unwind)]
    #[must_use]
    pub fn handle(&self) -> External<Bridge> {
        External::new(Self { thread: Arc::clone(&self.thread) })
    }

    /// Makes a call. Returns the response, or nothing if `hear` will receive it later.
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

    /// Starts the queued calls.
    #[napi(catch_unwind)]
    pub fn send_gathered(&self) {
        self.thread.gathering.send();
    }

    /// Performs a fenced file write, responding like [`Bridge::call`].
    #[napi(catch_unwind)]
    #[must_use]
    pub fn write(&self, id: i64, path: String, token: i64, contents: Uint8Array) -> Option<String> {
        let (path, contents) = (PathBuf::from(path), contents.to_vec());
        let write = move || fence::write(&path, token.unsigned_abs(), &contents);
        self.thread.run(id, Work::blocking(write), false)
    }

    /// Cancels a wait. Its response may already be on its way.
    #[napi(catch_unwind)]
    pub fn cancel(&self, id: i64) {
        self.thread.cancel(id);
    }

    /// Returns a hold's key, or an empty string after its release.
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

    /// Returns the milliseconds until a hold is lost, or 0 after its release.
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

    /// Blocks while releasing this thread's holds and cancelling its waits. The job runs in `ended`
    /// finish with the exit code `code`, and other runs are given up.
    #[napi(catch_unwind)]
    pub fn finish(&self, ended: Vec<i64>, code: i32) {
        self.thread.finish(&ended.into_iter().map(|hold| (hold, code)).collect::<Vec<_>>());
    }
}
