//! Keeps the timers for lock renewals running while a task blocks a Tokio worker.
//!
//! Only one worker polls timers and sockets. If a task blocks that worker, the others stay parked
//! and no timer fires (<https://github.com/tokio-rs/tokio/issues/4730>), so the task's lock would
//! not be renewed. Spawning an empty task from another thread wakes a worker, which then polls the
//! timers.

use std::sync::mpsc::{self, RecvTimeoutError, Sender};
use std::thread;
use std::time::Duration;

use tokio::runtime::{Handle, RuntimeFlavor};

const STACK_SIZE: usize = 64 * 1024;

/// Wakes a worker periodically until the returned sender is dropped. Returns `None` if the runtime
/// has no second worker.
pub(super) fn start(runtime: &Handle, every: Duration) -> Option<Sender<()>> {
    if runtime.runtime_flavor() != RuntimeFlavor::MultiThread || runtime.metrics().num_workers() < 2
    {
        return None;
    }
    let (ends, ended) = mpsc::channel();
    let runtime = runtime.clone();
    let wake = move || {
        while ended.recv_timeout(every) == Err(RecvTimeoutError::Timeout) {
            runtime.spawn(async {});
        }
    };
    let thread =
        thread::Builder::new().name("leasehold".to_owned()).stack_size(STACK_SIZE).spawn(wake);
    thread
        .inspect_err(|error| {
            tracing::debug!(
                %error,
                "failed to start the thread that keeps the runtime awake"
            );
        })
        .ok()?;
    Some(ends)
}

#[cfg(test)]
mod tests {
    use std::thread::sleep;
    use std::time::Duration;

    use crate::Client;

    #[test]
    fn a_task_that_blocks_its_thread_keeps_its_lock() {
        let ttl = Duration::from_secs(6);
        // With two workers, only one is left to poll the timers.
        let blocked = [2, 4].map(|workers| {
            let runtime = tokio::runtime::Builder::new_multi_thread();
            let runtime = { runtime }.worker_threads(workers).enable_all().build().unwrap();
            let client = Client::builder().url("memory:").ttl(ttl).build().unwrap();
            let blocked = runtime.spawn(async move {
                let guard = client.mutex("k").unwrap().lock().await.unwrap();
                // sleep: makes this task resume on the worker that polls the timers, which it then
                // blocks for longer than the lease.
                tokio::time::sleep(Duration::from_millis(50)).await;
                sleep(ttl * 7 / 6);
                guard.check()
            });
            (runtime, blocked)
        });
        for (runtime, blocked) in blocked {
            runtime.block_on(blocked).unwrap().expect("the hold was renewed");
        }
    }
}
