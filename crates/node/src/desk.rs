//! Runs the calls of one thread of Node, and ends its holds with it.

use std::collections::HashMap;
use std::fmt;
use std::panic::AssertUnwindSafe;
use std::sync::{Arc, OnceLock};
use std::task::{Poll, Waker};
use std::time::Duration;

use futures::future::{FutureExt as _, join, join_all};
use leasehold_binding::log::{self, Level};
use leasehold_binding::{Hold, Problem, Result, Runtime};
use napi::Status;
use napi::threadsafe_function::{ThreadsafeFunction, ThreadsafeFunctionCallMode};
use parking_lot::Mutex;
use serde_json::{Value, json};
use tokio::task::JoinHandle;
use tokio::time::timeout;

use crate::call::Work;
use crate::things::Things;

/// How long a call may block the event loop. The timers of tokio add up to a millisecond.
const LINGER: Duration = Duration::from_millis(1);
/// How long the end of a thread waits for the store. The TTL ends the holds that are left.
const FINISH: Duration = Duration::from_secs(3);

/// All threads of Node share it. It is never dropped, because the process may end at any moment.
static RUNTIME: OnceLock<Result<Runtime>> = OnceLock::new();
/// The desks that have not finished. The oldest gets the log.
static DESKS: Mutex<Vec<Arc<Desk>>> = Mutex::new(Vec::new());

type Listener = ThreadsafeFunction<String, (), String, Status, false, true>;

pub(crate) struct Desk {
    pub(crate) things: Arc<Things>,
    runtime: &'static Runtime,
    /// The calls that go on, each with [`Work::lasts`].
    calls: Mutex<HashMap<i64, (JoinHandle<()>, bool)>>,
    /// `None` after the end of the thread, when Node frees the function.
    listener: Mutex<Option<Listener>>,
}

impl fmt::Debug for Desk {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Desk").finish_non_exhaustive()
    }
}

pub(crate) fn answer(outcome: Result<Value>) -> Value {
    let (name, value) = match outcome {
        Ok(value) => ("value", value),
        Err(problem) => ("problem", problem.answer()),
    };
    Value::Object([(name.to_owned(), value)].into_iter().collect())
}

impl Desk {
    pub(crate) fn open(listener: Listener) -> Result<Arc<Self>> {
        let runtime = RUNTIME.get_or_init(|| {
            log::forward(|level, line| {
                if let Some(desk) = DESKS.lock().first() {
                    desk.tell(&json!({ "log": line, "warns": level <= Level::WARN }));
                }
            });
            Runtime::start()
        });
        let desk = Arc::new(Self {
            things: Arc::default(),
            runtime: runtime.as_ref().map_err(Clone::clone)?,
            calls: Mutex::default(),
            listener: Mutex::new(Some(listener)),
        });
        DESKS.lock().push(Arc::clone(&desk));
        Ok(desk)
    }

    fn tell(&self, news: &Value) {
        if let Some(listener) = &*self.listener.lock() {
            listener.call(news.to_string(), ThreadsafeFunctionCallMode::NonBlocking);
        }
    }

    /// Returns the answer, or `None` if the listener gets it later.
    ///
    /// The way to the thread of the runtime and back takes as long as a request to a server on this
    /// machine. So with `lingers`, this thread does the IO itself, for a moment.
    pub(crate) fn run(self: &Arc<Self>, id: i64, work: Work, lingers: bool) -> Option<Value> {
        let Work { mut future, lasts } = work;
        let at_once = if lingers {
            let lingering = async { timeout(LINGER, &mut future).await };
            self.runtime.block_on(lingering).map(|done| done.map_or(Poll::Pending, Poll::Ready))
        } else {
            self.runtime.poll(future.as_mut(), Waker::noop())
        };
        match at_once {
            Ok(Poll::Pending) => {}
            Ok(Poll::Ready(outcome)) => return Some(answer(outcome)),
            Err(problem) => return Some(answer(Err(problem))),
        }
        let desk = Arc::clone(self);
        let task = async move {
            let outcome = AssertUnwindSafe(future).catch_unwind().await;
            let bug = |_| Err(Problem::invalid("the engine has a bug; report the text on stderr"));
            let mut answer = answer(outcome.unwrap_or_else(bug));
            answer["id"] = id.into();
            desk.calls.lock().remove(&id);
            desk.tell(&answer);
        };
        // The task must not remove itself before it is there.
        let mut calls = self.calls.lock();
        match self.runtime.spawn(task) {
            Ok(task) => calls.insert(id, (task, lasts)).and(None),
            Err(problem) => Some(answer(Err(problem))),
        }
    }

    pub(crate) fn cancel(&self, id: i64) {
        let call = self.calls.lock().remove(&id);
        if let Some((task, _)) = call {
            task.abort();
        }
    }

    /// `ended` has the runs of jobs that end with an exit code. This may be called again.
    pub(crate) fn finish(self: &Arc<Self>, ended: &[(i64, i32)]) {
        DESKS.lock().retain(|desk| !Arc::ptr_eq(desk, self));
        self.listener.lock().take();
        let calls = std::mem::take(&mut *self.calls.lock()).into_values();
        let (lasting, waits): (Vec<_>, Vec<_>) = calls.partition(|(_, lasts)| *lasts);
        let end = async |(number, hold): (i64, Arc<Hold>)| match ended
            .iter()
            .find(|(run, _)| *run == number)
        {
            Some((_, code)) => hold.end(*code == 0, Some(*code)).await.is_ok(),
            None => hold.release().await,
        };
        let finishing = async {
            // A wait may end with a hold until its task is gone.
            join_all(waits.into_iter().map(|(task, _)| {
                task.abort();
                task
            }))
            .await;
            let holds = join_all(self.things.take_holds().into_iter().map(end));
            join(holds, join_all(lasting.into_iter().map(|(task, _)| task))).await;
            join_all(self.things.engines().iter().map(|engine| engine.close())).await;
        };
        // Nobody is left who could hear of a failure.
        let _ = self.runtime.block_on(async { timeout(FINISH, finishing).await });
    }
}
