//! Locks of other projects, on the same server.

use std::cell::Cell;
use std::fs::File;
use std::path::PathBuf;
use std::thread;
use std::time::{Duration, Instant};

use futures::future::{FutureExt, LocalBoxFuture, join_all};
use rslock::LockManager;
use tokio_postgres::{NoTls, Statement};

use crate::rate;

const TTL: Duration = Duration::from_secs(30);

/// A lock that other projects offer.
pub(crate) trait Peer {
    fn name(&self) -> &'static str;

    /// `tasks` tasks want one lock, and take and release it `count` times together. Returns how
    /// often they did it in a second.
    fn pairs(&mut self, tasks: u32, count: u32) -> LocalBoxFuture<'_, f64>;
}

/// The crate `rslock` with its defaults, on one server or on a quorum.
pub(crate) struct Rslock(LockManager);

impl Rslock {
    pub(crate) fn new(urls: Vec<String>) -> Self {
        Self(LockManager::new(urls))
    }
}

impl Peer for Rslock {
    fn name(&self) -> &'static str {
        "rslock"
    }

    /// A waiter sleeps for up to 200 ms between two tries, and one task takes the lock again and
    /// again meanwhile. So the tasks share the count: with equal parts, the last ones would mostly
    /// sleep. The time ends with the last pair, and not with the tasks that still sleep then.
    fn pairs(&mut self, tasks: u32, count: u32) -> LocalBoxFuture<'_, f64> {
        let locks = &self.0;
        async move {
            let (done, took, began) = (Cell::new(0), Cell::new(Duration::ZERO), Instant::now());
            let task = async |_: u32| {
                while done.get() < count {
                    let lock = locks.acquire_no_guard(b"peer", TTL).await.unwrap();
                    locks.unlock(&lock).await;
                    done.set(done.get() + 1);
                    if done.get() == count {
                        took.set(began.elapsed());
                    }
                }
            };
            join_all((0..tasks).map(task)).await;
            f64::from(count) / took.get().as_secs_f64()
        }
        .boxed_local()
    }
}

/// PostgreSQL's advisory locks. Each task needs a connection of its own.
pub(crate) struct Advisory {
    url: String,
    /// The connections, each with the statements that take and release the lock.
    clients: Vec<(tokio_postgres::Client, [Statement; 2])>,
}

impl Advisory {
    pub(crate) fn new(url: String) -> Self {
        Self { url, clients: Vec::new() }
    }
}

impl Peer for Advisory {
    fn name(&self) -> &'static str {
        "`pg_advisory_lock`"
    }

    fn pairs(&mut self, tasks: u32, count: u32) -> LocalBoxFuture<'_, f64> {
        async move {
            while self.clients.len() < tasks as usize {
                let (client, connection) = tokio_postgres::connect(&self.url, NoTls).await.unwrap();
                tokio::spawn(connection);
                let take = client.prepare("SELECT pg_advisory_lock(1)").await.unwrap();
                let give = client.prepare("SELECT pg_advisory_unlock(1)").await.unwrap();
                self.clients.push((client, [take, give]));
            }
            let task = async |prepared: &(tokio_postgres::Client, [Statement; 2])| {
                let (client, [take, give]) = prepared;
                for _ in 0..count.div_ceil(tasks) {
                    client.execute(take, &[]).await.unwrap();
                    client.execute(give, &[]).await.unwrap();
                }
            };
            let clients = self.clients.iter().take(tasks as usize);
            rate(count, join_all(clients.map(task)).map(drop)).await
        }
        .boxed_local()
    }
}

/// `flock(2)` on a file, which has no lease and no fence.
pub(crate) struct Flock {
    path: PathBuf,
    /// Each task opens the file itself, because tasks that share an open file do not exclude each
    /// other.
    files: Vec<File>,
}

impl Flock {
    pub(crate) fn new(path: PathBuf) -> Self {
        Self { path, files: Vec::new() }
    }
}

impl Peer for Flock {
    fn name(&self) -> &'static str {
        "`flock(2)`"
    }

    /// The call blocks its thread, so each further task has a thread of its own.
    fn pairs(&mut self, tasks: u32, count: u32) -> LocalBoxFuture<'_, f64> {
        async move {
            while self.files.len() < tasks as usize {
                self.files.push(File::create(&self.path).unwrap());
            }
            let turns = count.div_ceil(tasks);
            let mut files = self.files.iter().take(tasks as usize);
            let own = files.next().unwrap();
            let work = async {
                thread::scope(|scope| {
                    for file in files {
                        scope.spawn(move || take_turns(file, turns));
                    }
                    take_turns(own, turns);
                });
            };
            rate(count, work).await
        }
        .boxed_local()
    }
}

fn take_turns(file: &File, turns: u32) {
    for _ in 0..turns {
        file.lock().unwrap();
        file.unlock().unwrap();
    }
}
