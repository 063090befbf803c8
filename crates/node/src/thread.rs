//! Runs the calls of one Node thread (the main thread or a worker) on the shared Tokio runtime,
//! delivers their responses, and releases the thread's holds when it exits.

use std::fmt::{self, Write as _};
use std::future::poll_fn;
use std::io::Write as _;
use std::mem;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::pin::Pin;
use std::sync::{Arc, OnceLock};
use std::task::{Context, Poll, Waker};
use std::time::Duration;

use leasehold_binding::log::{self, Level};
use leasehold_binding::{Call, Dispatcher, Gathering, Problem, Reply, Result, Runtime, Work};
use napi::Status;
use napi::bindgen_prelude::Function;
use napi::threadsafe_function::{ThreadsafeFunction, ThreadsafeFunctionCallMode};
use parking_lot::Mutex;
use serde_json::{Value, json};
use tokio::sync::oneshot;
use tokio::task::JoinHandle;
use tokio::time::timeout;

/// How long a call may block the event loop to do its own I/O. Tokio's timer resolution can add
/// another millisecond.
const MAX_BLOCKING_TIME: Duration = Duration::from_millis(1);

/// Shared by all Node threads. Never dropped, because the process may exit at any time.
static RUNTIME: OnceLock<Result<Runtime>> = OnceLock::new();
/// The live threads. The oldest receives the log.
static THREADS: Mutex<Vec<Arc<NodeThread>>> = Mutex::new(Vec::new());

/// Wakes the event loop, which then collects all pending responses.
type Listener = ThreadsafeFunction<(), (), String, Status, false, true>;

type Task = Pin<Box<dyn Future<Output = ()> + Send>>;

pub(crate) struct NodeThread {
    pub(crate) dispatcher: Arc<Dispatcher>,
    /// Calls are queued as JSON, which is much smaller than their futures, because freeing memory
    /// on a different thread is expensive.
    pub(crate) gathering: Gathering<(i64, String)>,
    runtime: &'static Runtime,
    /// `None` after the thread exits, when Node frees the function.
    listener: Mutex<Option<Listener>>,
    /// Pending responses as an unterminated JSON array: `[id,response,id,response`. A log line has
    /// the id 0. They are batched because calling into JavaScript costs far more than parsing.
    responses: Arc<Mutex<String>>,
}

impl fmt::Debug for NodeThread {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("NodeThread").finish_non_exhaustive()
    }
}

pub(crate) fn to_json(outcome: Result<Value>) -> String {
    let (name, value) = match outcome {
        Ok(value) => ("value", value),
        Err(problem) => ("problem", problem.answer()),
    };
    format!(r#"{{"{name}":{value}}}"#)
}

impl NodeThread {
    pub(crate) fn open(callback: &Function<'_, String, ()>) -> napi::Result<Arc<Self>> {
        let responses = Arc::<Mutex<String>>::default();
        let unread = Arc::clone(&responses);
        let listener = callback.build_threadsafe_function::<()>().weak::<true>();
        let listener =
            listener.build_callback(move |_| Ok(mem::take(&mut *unread.lock()) + "]"))?;
        let runtime = RUNTIME.get_or_init(|| {
            log::forward(|level, line| {
                if let Some(thread) = THREADS.lock().first() {
                    let line = json!({ "log": line, "warns": level <= Level::WARN });
                    thread.deliver(0, &line.to_string());
                }
            });
            Runtime::start()
        });
        let runtime = runtime.as_ref().map_err(|it| napi::Error::from_reason(&it.detail))?;
        let thread = Arc::new(Self {
            dispatcher: Arc::default(),
            gathering: Gathering::new(),
            runtime,
            listener: Mutex::new(Some(listener)),
            responses,
        });
        THREADS.lock().push(Arc::clone(&thread));
        Ok(thread)
    }

    /// Queues a response. Returns whether it is the first, in which case the loop must be woken.
    fn queue_response(&self, id: i64, response: &str) -> bool {
        let mut responses = self.responses.lock();
        let is_first = responses.is_empty();
        let _ = write!(responses, "{}{id},{response}", if is_first { '[' } else { ',' });
        is_first
    }

    fn wake(&self) {
        if let Some(listener) = &*self.listener.lock() {
            listener.call((), ThreadsafeFunctionCallMode::NonBlocking);
        }
    }

    fn deliver(&self, id: i64, response: &str) {
        if self.queue_response(id, response) {
            self.wake();
        }
    }

    /// Queues a call's result, and wakes the loop only after the other ready tasks have run.
    /// Otherwise the loop would collect a batch's responses one by one, and its next calls would
    /// not form a batch.
    fn delivery(self: &Arc<Self>, id: i64) -> impl FnOnce(Result<Reply>) + use<> {
        let thread = Arc::clone(self);
        move |outcome| {
            if thread.queue_response(id, &thread.reply(outcome)) {
                tokio::spawn(async move { thread.wake() });
            }
        }
    }

    /// Returns the response, or `None` if the listener will receive it later.
    ///
    /// A round trip to the runtime's thread takes as long as a request to a local server. With
    /// `lingers`, this thread therefore briefly does the I/O itself.
    pub(crate) fn run(self: &Arc<Self>, id: i64, mut work: Work, lingers: bool) -> Option<String> {
        let first_poll = if lingers {
            let lingering = async { timeout(MAX_BLOCKING_TIME, &mut work.future).await };
            self.runtime.block_on(lingering).map(|done| done.map_or(Poll::Pending, Poll::Ready))
        } else {
            self.runtime.poll(work.future.as_mut(), Waker::noop())
        };
        match first_poll {
            Ok(Poll::Pending) => {}
            Ok(Poll::Ready(outcome)) => return Some(self.reply(outcome)),
            Err(problem) => return Some(self.reply(Err(problem))),
        }
        let spawn = |task| self.runtime.spawn(task);
        let started = self.dispatcher.start(id, work, spawn, self.delivery(id));
        started.err().map(|problem| self.reply(Err(problem)))
    }

    pub(crate) fn work_of(&self, call: &str) -> Result<Work> {
        Call::read(call.as_bytes())?.begin(&self.dispatcher.handles)
    }

    pub(crate) fn gather(self: &Arc<Self>, id: i64, call: String) {
        let Some(gate) = self.gathering.add((id, call)) else { return };
        let thread = Arc::clone(self);
        let task = async move { thread.gathering.serve(gate, || thread.spawn_next()).await };
        if self.runtime.spawn(task).is_err() {
            self.run_all_gathered();
        }
    }

    /// Spawns a task that runs the oldest queued call. The task receives its own join handle,
    /// because it only learns on its first poll which call to register that handle for.
    fn spawn_next(self: &Arc<Self>) {
        let (thread, (sender, own)) = (Arc::clone(self), oneshot::channel());
        let _ = sender.send(tokio::spawn(async move {
            let (mut own, mut running) = (own.await.ok(), None::<Task>);
            poll_fn(|context| {
                if let Some(own) = own.take() {
                    let begin = |(id, call)| thread.run_in_task(id, call, own, context);
                    running = thread.gathering.begin_next(begin).flatten();
                    return if running.is_some() { Poll::Pending } else { Poll::Ready(()) };
                }
                running.as_mut().map_or(Poll::Ready(()), |task| task.as_mut().poll(context))
            })
            .await;
        }));
    }

    /// Polls a call once in the task `own`. Returns its future if it is still pending.
    fn run_in_task(
        self: &Arc<Self>,
        id: i64,
        call: String,
        own: JoinHandle<()>,
        context: &mut Context<'_>,
    ) -> Option<Task> {
        let mut running = None;
        self.run_gathered(id, call, |work| {
            let adopt = |task| {
                running = Some(task);
                Ok(own)
            };
            let started = self.dispatcher.start(id, work, adopt, self.delivery(id));
            running.take_if(|task| task.as_mut().poll(context).is_ready());
            started.err().map(|problem| self.reply(Err(problem)))
        });
        running
    }

    fn run_gathered(&self, id: i64, call: String, run: impl FnOnce(Work) -> Option<String>) {
        // A panic would otherwise keep later calls from ever starting.
        let ran = catch_unwind(AssertUnwindSafe(move || self.work_of(&call).map(run)));
        let ran = ran.unwrap_or_else(|_| Err(Problem::panicked()));
        if let Some(response) = ran.unwrap_or_else(|problem| Some(self.reply(Err(problem)))) {
            self.deliver(id, &response);
        }
    }

    /// Starts all queued calls, because the dispatcher only knows about started ones.
    fn run_all_gathered(self: &Arc<Self>) {
        self.gathering.begin_all(|(id, call)| {
            self.run_gathered(id, call, |work| self.run(id, work, false));
        });
    }

    pub(crate) fn remove_engine(self: &Arc<Self>, engine: i64) {
        self.run_all_gathered();
        let Ok(removing) = self.dispatcher.handles.remove_engine(engine) else { return };
        let work = Work::lasting(async move {
            removing.await;
            Ok(Value::Null)
        });
        // Nobody waits for the response, and JavaScript's call ids are positive.
        self.run(-engine, work, false);
    }

    pub(crate) fn cancel(self: &Arc<Self>, id: i64) {
        if !self.dispatcher.cancel(id) {
            self.run_all_gathered();
            self.dispatcher.cancel(id);
        }
    }

    /// Serializes a result. A grant lists each hold's id and fencing token, and for a job run its
    /// attempt and scheduled time.
    pub(crate) fn reply(&self, outcome: Result<Reply>) -> String {
        match outcome {
            Ok(Reply::Holds(all)) => {
                let mut text = String::with_capacity(64);
                text.push_str(r#"{"value":{"holds":["#);
                for (at, hold) in all.into_iter().enumerate() {
                    let (comma, fence) = (if at == 0 { "" } else { "," }, hold.fence());
                    let run = hold.run().map(|run| format!(",{}", serde_json::json!(run)));
                    let (id, run) = (self.dispatcher.handles.keep(hold), run.unwrap_or_default());
                    let _ = write!(text, "{comma}[{id},{fence}{run}]");
                }
                text + "]}}"
            }
            Ok(Reply::Value(value)) => to_json(Ok(value)),
            Err(problem) => to_json(Err(problem)),
        }
    }

    /// Cancels this thread's waits and releases its holds. `ended` lists the job runs that
    /// finished, with their exit codes. Can be called repeatedly.
    pub(crate) fn finish(self: &Arc<Self>, ended: &[(i64, i32)]) {
        THREADS.lock().retain(|thread| !Arc::ptr_eq(thread, self));
        self.listener.lock().take();
        self.run_all_gathered();
        if let Ok(Err(problem)) = self.runtime.block_on(self.dispatcher.finish(ended)) {
            // The event loop has stopped, so a logged warning would never appear.
            let _ = writeln!(std::io::stderr(), "leasehold: {}", problem.detail);
        }
    }
}
