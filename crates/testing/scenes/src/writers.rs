//! Writers that record each of their critical sections, and a failover while they work.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use leasehold::{Client, Fence, Guard, Lock, Moment, Released, clock};
use tokio::task::JoinSet;

use crate::node::soon;

/// The number of writers of a key.
pub const WRITERS: usize = 3;

/// The time for which a client held a key.
#[derive(Debug, Clone, Copy)]
struct Section {
    key: &'static str,
    fence: Fence,
    from: Moment,
    to: Moment,
}

/// Clients that lock in a loop until this value is dropped.
#[derive(Default)]
pub struct Writers {
    tasks: JoinSet<()>,
    written: Arc<Mutex<Vec<Section>>>,
}

impl Writers {
    /// Starts the writers of a key. Each writer has its own client.
    pub fn start(&mut self, url: &str, ttl: Duration, key: &'static str) {
        for _ in 0..WRITERS {
            self.tasks.spawn(write_sections(mutex(url, ttl, key), key, Arc::clone(&self.written)));
        }
    }

    /// Waits until a key's writers have completed `count` more sections.
    pub async fn more(&self, key: &str, count: usize) {
        let ended = || self.written.lock().unwrap().iter().filter(|one| one.key == key).count();
        let goal = ended() + count;
        soon(async {
            while ended() < goal {
                // sleep: there is no event, so poll until there are enough entries.
                tokio::time::sleep(Duration::from_millis(5)).await;
            }
        })
        .await;
    }

    /// Each section, with the next section of its key.
    fn successions(&self) -> Vec<[Section; 2]> {
        let mut sections = self.written.lock().unwrap().clone();
        sections.sort_by_key(|section| (section.key, section.from));
        let pairs = sections.windows(2).map(|pair| [pair[0], pair[1]]);
        pairs.filter(|[first, next]| first.key == next.key).collect()
    }

    /// Asserts that a key's sections never overlap, fencing tokens increase, and no writer failed.
    pub fn assert_safe(mut self) {
        for pair @ [first, next] in self.successions() {
            assert!(first.to < next.from, "two at a time: {pair:?}");
            assert!(first.fence < next.fence, "a fence that does not grow: {pair:?}");
        }
        assert!(self.tasks.try_join_next().is_none(), "a writer has failed");
    }
}

fn mutex(url: &str, ttl: Duration, key: &str) -> Lock {
    Client::builder().url(url).ttl(ttl).build().unwrap().mutex(key).unwrap()
}

/// Each section lasts from the first successful check of a hold until the last successful check.
async fn write_sections(mutex: Lock, key: &'static str, written: Arc<Mutex<Vec<Section>>>) {
    loop {
        let guard = mutex.lock().await.unwrap();
        let (fence, mut section) = (guard.fence(), None);
        for _ in 0..20 {
            let now = clock::now();
            if guard.check().is_err() {
                break;
            }
            section.get_or_insert(Section { key, fence, from: now, to: now }).to = now;
            // sleep: the critical section takes some time.
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
        written.lock().unwrap().extend(section);
        // The server may be unreachable.
        let _ = guard.release().await;
    }
}

/// A store that has just lost its locks. One client held [`Failover::HELD`] while writers waited
/// for it, and other writers contended for a second key.
///
/// The test needs a multi-threaded runtime, so that the writers keep running while it waits for a
/// server.
pub struct Failover {
    writers: Writers,
    guard: Guard,
    /// From the grant until the deadline that the holder had before the failover.
    promised: Section,
    /// From the cut until the end of the failover.
    took: Duration,
}

impl Failover {
    pub const TTL: Duration = Duration::from_secs(15);
    pub const HELD: &str = "held";
    const BUSY: &str = "busy";

    /// Calls `cut` before the holder gets its lock, and `fail_over` afterwards.
    pub async fn stage(url: &str, cut: impl FnOnce(), fail_over: impl AsyncFnOnce()) -> Self {
        let mut writers = Writers::default();
        writers.start(url, Self::TTL, Self::BUSY);
        writers.more(Self::BUSY, 10).await;
        let began = clock::now();
        cut();
        let guard = soon(mutex(url, Self::TTL, Self::HELD).lock()).await.unwrap();
        let (fence, from) = (guard.fence(), clock::now());
        writers.start(url, Self::TTL, Self::HELD);
        writers.more(Self::BUSY, 3).await;
        let promised = Section { key: Self::HELD, fence, from, to: guard.deadline() };
        fail_over().await;
        Self { writers, guard, promised, took: clock::now().since(began) }
    }

    /// Whether enough of the lease is left for the clients to reconnect. On a slow machine it may
    /// not be, and the caller must repeat the scenario.
    pub fn was_in_time(&self) -> bool {
        self.took < Self::TTL / 2
    }

    /// Asserts that the hold survives the quarantine, all writers resume, and safety holds.
    pub async fn assert_the_hold_is_kept(self) {
        self.writers.more(Self::BUSY, 10).await;
        let is_late = clock::now() > self.promised.to;
        assert!(is_late, "the writers went on before the forgotten leases had ended");
        self.assert_the_hold_is_restored().await;
    }

    /// Like [`Failover::assert_the_hold_is_kept`], but the writers may resume at any time.
    pub async fn assert_the_hold_is_restored(self) {
        let Self { writers, guard, promised, .. } = self;
        writers.more(Self::BUSY, 10).await;
        let to = clock::now();
        guard.check().expect("the hold was put back and renewed");
        assert_eq!(soon(guard.release()).await.unwrap(), Released::Held);
        writers.written.lock().unwrap().push(Section { to, ..promised });
        writers.more(Self::HELD, 10).await;
        writers.assert_safe();
    }

    /// Asserts that no writer gets the lock before the holder's deadline, all writers resume, and
    /// safety holds. The holder may lose its hold.
    pub async fn assert_the_deadline_is_kept(self) {
        self.writers.written.lock().unwrap().push(self.promised);
        for key in [Self::HELD, Self::BUSY] {
            self.writers.more(key, 10).await;
        }
        self.writers.assert_safe();
    }

    /// Asserts that a writer gets the lock before the holder's deadline.
    pub async fn assert_two_hold(self) {
        self.writers.written.lock().unwrap().push(self.promised);
        self.writers.more(Self::HELD, 1).await;
        let pairs = self.writers.successions();
        assert!(pairs.iter().any(|[first, next]| first.to >= next.from), "{pairs:?}");
    }
}
