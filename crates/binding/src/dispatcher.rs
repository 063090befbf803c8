//! The calls of one client that go on, and their end together with the client.

use std::collections::HashMap;
use std::panic::AssertUnwindSafe;
use std::sync::Arc;
use std::time::Duration;

use futures::future::{BoxFuture, FutureExt as _, join, join_all};
use parking_lot::Mutex;
use tokio::task::JoinHandle;
use tokio::time::timeout;

use crate::call::Work;
use crate::handles::Handles;
use crate::hold::{Hold, Reply};
use crate::problem::{Problem, Result};

/// How long the end of a client waits for the store. The TTL ends the holds that are left.
const FINISH: Duration = Duration::from_secs(3);

/// Runs the calls of one thread of Node, or of one pipe.
#[derive(Debug, Default)]
pub struct Dispatcher {
    /// The stores, holds and streams of the client.
    pub handles: Arc<Handles>,
    /// The calls that go on, each with [`Work::lasts`].
    calls: Mutex<HashMap<i64, (JoinHandle<()>, bool)>>,
}

impl Dispatcher {
    /// Lets `spawn` run the work in the background, and gives its result to `answer`.
    pub fn start(
        self: &Arc<Self>,
        id: i64,
        Work { future, lasts }: Work,
        spawn: impl FnOnce(BoxFuture<'static, ()>) -> Result<JoinHandle<()>>,
        answer: impl FnOnce(Result<Reply>) + Send + 'static,
    ) -> Result<()> {
        let dispatcher = Arc::clone(self);
        let task = async move {
            let outcome = AssertUnwindSafe(future).catch_unwind().await;
            let bug = |_| Err(Problem::invalid("the engine has a bug; report the text on stderr"));
            // This comes first, so that `finish` finds either the task or its holds.
            answer(outcome.unwrap_or_else(bug));
            dispatcher.calls.lock().remove(&id);
        };
        // The task must not remove itself before it is there.
        let mut calls = self.calls.lock();
        calls.insert(id, (spawn(Box::pin(task))?, lasts));
        Ok(())
    }

    pub(crate) fn is_open(&self, id: i64) -> bool {
        self.calls.lock().contains_key(&id)
    }

    /// Gives up a wait, and returns whether there was one. On another thread than that of the
    /// runtime, its answer may be on its way already.
    pub fn cancel(&self, id: i64) -> bool {
        let mut calls = self.calls.lock();
        let is_wait = calls.get(&id).is_some_and(|(_, lasts)| !lasts);
        is_wait && calls.remove(&id).inspect(|(task, _)| task.abort()).is_some()
    }

    /// Ends all waits, holds and sessions. `ended` has the runs of jobs that end with an exit code;
    /// other runs are given back. This may be called again.
    pub async fn finish(&self, ended: &[(i64, i32)]) {
        let calls = std::mem::take(&mut *self.calls.lock()).into_values();
        let (lasting, waits): (Vec<_>, Vec<_>) = calls.partition(|(_, lasts)| *lasts);
        let end = async |(number, hold): (i64, Arc<Hold>)| {
            let code = ended.iter().find_map(|(run, code)| (*run == number).then_some(*code));
            match code.and_then(|code| hold.end(Some(code == 0), Some(code)).ok()) {
                Some(ending) => ending.await.is_ok(),
                None => hold.release().await,
            }
        };
        let finishing = async {
            // A wait may end with a hold until its task is gone.
            join_all(waits.into_iter().map(|(task, _)| {
                task.abort();
                task
            }))
            .await;
            let holds = join_all(self.handles.take_holds().into_iter().map(end));
            join(holds, join_all(lasting.into_iter().map(|(task, _)| task))).await;
            join_all(self.handles.engines().iter().map(|engine| engine.close())).await;
        };
        // Nobody is left who could hear of a failure.
        let _ = timeout(FINISH, finishing).await;
    }
}
