//! The resource that the fleet's locks protect: a file with one counter per key. An exclusive
//! holder repeatedly increments the counter. The file accepts every write, so an increment is lost
//! if another process writes between the read and the write.
//!
//! Each write appends a line, so the file lists all writes in their true order, even if a writer is
//! killed right afterwards. After the run, the writes are replayed against a resource that checks
//! fencing tokens and must reject every stale write. `tests/peers` does the same for other lock
//! libraries.

use std::collections::HashMap;
use std::fs::{self, File, OpenOptions};
use std::io::{self, Read as _, Seek as _, SeekFrom, Write as _};
use std::path::{Path, PathBuf};
use std::sync::Mutex;

use futures::future::FutureExt as _;
use leasehold::fence::{Ledger as _, MemoryLedger};
use leasehold::{Fence, Moment};

use crate::fixtures::random_bytes;

/// The keys for a mutex, a semaphore and a read-write lock. All are mutexes if the store has no
/// shared locks.
pub(super) const KEYS: [&str; 3] = ["only", "pool", "book"];

/// Each line is one write call, which a kill can only interrupt at a page boundary. With this
/// length, no line crosses one.
const LINE_BYTES: usize = 128;

/// Statistics for the writes that processes made while holding a key exclusively.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Writes {
    /// The total number of writes. Each one increments a counter in a file.
    pub all: u64,
    /// The number of increments missing from the final counters because of a concurrent write. A
    /// paused process causes such lost updates on every store.
    pub lost: u64,
    /// The number of writes that a fenced resource rejected because it had seen a higher token.
    pub refused: u64,
    /// The number of writes that the fenced resource accepted after a later holder had written.
    pub accepted: u64,
}

impl Writes {
    /// Replays the writes against a resource that rejects tokens below the highest seen for each
    /// key, and counts the outcomes.
    pub(super) fn count(increments: &[Increment]) -> Self {
        let (mut writes, ledger) = (Self::default(), MemoryLedger::new(KEYS.len()));
        // Per key: the final counter, and the latest start of any hold that wrote.
        let (mut counters, mut latest) = (HashMap::new(), HashMap::new());
        for Increment { key, number, fence, held, deadline, .. } in increments {
            writes.all += 1;
            counters.insert(key, *number);
            // The in-memory ledger is always ready.
            let advanced = ledger.advance(key, *fence).now_or_never();
            if !matches!(advanced, Some(Ok(()))) {
                writes.refused += 1;
                continue;
            }
            let began = latest.entry(key).or_insert(*held);
            // Only a hold that began after this one's deadline is certainly later, because until
            // then a process may still be passing a revoked hold between its tasks.
            if *deadline < *began {
                writes.accepted += 1;
            }
            *began = (*began).max(*held);
        }
        // The final counters include exactly the increments that were not lost.
        writes.lost = writes.all - counters.into_values().sum::<u64>();
        writes
    }

    pub(super) fn check(self) -> Result<(), String> {
        if self.accepted > 0 {
            return Err("a resource that checks fencing tokens accepted a stale write".to_owned());
        }
        Ok(())
    }
}

/// One write, stored as one line in the file.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Increment {
    pub(crate) key: String,
    /// The counter value that the process read, plus 1.
    pub(crate) number: u64,
    /// A time before the write.
    pub(crate) at: Moment,
    pub(crate) fence: Fence,
    /// When the process learned of its grant.
    pub(crate) held: Moment,
    /// The hold's deadline, as known at the time of the write.
    pub(crate) deadline: Moment,
}

impl Increment {
    /// Always [`LINE_BYTES`] long, because a `u64` has at most 20 digits.
    fn line(&self) -> String {
        let Self { key, number, fence, .. } = self;
        let [at, held, deadline] = [self.at, self.held, self.deadline].map(Moment::as_nanos);
        format!("{key:<22}{number:21}{at:21}{fence:21}{held:21}{deadline:21}\n")
    }

    fn read(line: &[u8]) -> Option<Self> {
        let (key, rest) = str::from_utf8(line).ok()?.split_once(' ')?;
        let numbers = rest.split_whitespace().map(|number| number.parse().ok());
        let numbers: Vec<u64> = numbers.collect::<Option<_>>()?;
        let [number, at, fence, held, deadline] = numbers[..] else { return None };
        let [at, held, deadline] = [at, held, deadline].map(Moment::from_nanos);
        Some(Self { key: key.to_owned(), number, at, fence: Fence::new(fence), held, deadline })
    }
}

/// The parent's handle to the counter file. Dropping it deletes the file.
#[derive(Debug)]
pub(super) struct CounterFile(PathBuf);

impl CounterFile {
    pub(super) fn create() -> io::Result<Self> {
        let name = format!("leasehold-turmoil-{:032x}", u128::from_le_bytes(random_bytes()));
        let path = std::env::temp_dir().join(name);
        let file = File::create_new(&path)?;
        let made = Self(path);
        // The workers may run as different users.
        leasehold_system::control::share(&file)?;
        Ok(made)
    }

    pub(super) fn path(&self) -> &Path {
        &self.0
    }

    /// All writes so far, in their true order.
    pub(super) fn increments(&self) -> Vec<Increment> {
        let bytes = fs::read(&self.0).expect("the file is there");
        let lines = bytes.chunks(LINE_BYTES).map(Increment::read);
        lines.map(|increment| increment.expect("a line of a worker")).collect()
    }
}

impl Drop for CounterFile {
    fn drop(&mut self) {
        let _ = fs::remove_file(&self.0);
    }
}

/// The counters in the file, protected only by the locks under test.
#[derive(Debug)]
pub(super) struct Counters(Mutex<File>);

impl Counters {
    pub(super) fn open(path: &Path) -> io::Result<Self> {
        OpenOptions::new().read(true).append(true).open(path).map(Mutex::new).map(Self)
    }

    /// Reads a key's counter. Writes alternate between keys, so it is near the end of the file.
    pub(super) fn get(&self, key: &str) -> u64 {
        let mut line = [0; LINE_BYTES];
        let mut file = self.0.lock().expect("no panic");
        let mut end = file.metadata().expect("the file has a size").len();
        while end > 0 {
            end -= LINE_BYTES as u64;
            file.seek(SeekFrom::Start(end))
                .and_then(|_| file.read_exact(&mut line))
                .expect("the file can be read");
            if line.starts_with(key.as_bytes()) {
                return Increment::read(&line).expect("a line of a worker").number;
            }
        }
        0
    }

    pub(super) fn append(&self, increment: &Increment) {
        let line = increment.line();
        self.0
            .lock()
            .expect("no panic")
            .write_all(line.as_bytes())
            .expect("the file can be written");
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Counts writes to `only`, given as `[token, hold start, deadline]`. Ignores lost increments.
    fn count(writes: &[[u64; 3]]) -> Writes {
        let increments = writes.iter().map(|[fence, held, deadline]| {
            let [held, deadline] = [held, deadline].map(|at| Moment::from_nanos(*at));
            let (key, fence) = ("only".to_owned(), Fence::new(*fence));
            Increment { key, number: 1, at: held, fence, held, deadline }
        });
        Writes { lost: 0, ..Writes::count(&increments.collect::<Vec<_>>()) }
    }

    #[test]
    fn a_write_after_that_of_a_later_holder_is_refused() {
        let [old, new] = [[1, 10, 50], [2, 55, 90]];
        // Until the new holder writes, the resource cannot know of it.
        assert_eq!(count(&[old, old, new]), Writes { all: 3, ..Writes::default() });
        let writes = count(&[old, old, new, old, new]);
        assert_eq!(writes, Writes { all: 5, refused: 1, ..Writes::default() });
        writes.check().unwrap();
    }

    /// The later holder has the lower token.
    #[test]
    fn a_stale_write_that_passes_the_fence_is_counted() {
        let writes = count(&[[3, 55, 90], [7, 10, 50]]);
        assert_eq!(writes, Writes { all: 2, accepted: 1, ..Writes::default() });
        assert!(writes.check().unwrap_err().contains("accepted a stale write"));
    }

    /// An operator revokes the first process's hold. Before finding out, that process passes the
    /// hold to its next task, although the second process now has the key.
    #[test]
    fn a_write_beside_a_broken_hold_is_not_stale() {
        let [broken, next] = [[2, 17, 50], [300, 15, 55]];
        let writes = count(&[broken, next, broken]);
        assert_eq!(writes, Writes { all: 3, refused: 1, ..Writes::default() });
    }

    /// Lost updates must be counted from the file, because a process can be killed between making a
    /// write and reporting it.
    #[test]
    fn an_addition_is_lost_also_if_its_process_tells_nothing() {
        let file = CounterFile::create().unwrap();
        let [killed, other] = [file.path(); 2].map(|path| Counters::open(path).unwrap());
        let at = Moment::from_nanos(u64::MAX);
        let add = |counters: &Counters, key: &str, number| {
            let (key, fence) = (key.to_owned(), Fence::new(u64::MAX));
            counters.append(&Increment { key, number, at, fence, held: at, deadline: at });
        };
        add(&other, "book", other.get("book") + 1);
        let seen = killed.get("book");
        for counters in [&killed, &other] {
            add(counters, "book", seen + 1);
        }
        drop(killed);
        add(&other, "pool", other.get("pool") + 1);
        add(&other, "book", other.get("book") + 1);
        let increments = file.increments();
        let found: Vec<_> = increments.iter().map(|one| (one.key.as_str(), one.number)).collect();
        assert_eq!(found, [("book", 1), ("book", 2), ("book", 2), ("pool", 1), ("book", 3)]);
        assert_eq!(Writes::count(&increments), Writes { all: 5, lost: 1, ..Writes::default() });
        assert_eq!(other.get("only"), 0);
        let path = file.path().to_owned();
        drop(file);
        assert!(!path.exists());
    }
}
