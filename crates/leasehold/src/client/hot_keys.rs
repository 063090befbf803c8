//! Tracks hot keys, which recently made a `lock_all` call wait, but only briefly.
//!
//! With hot keys, an atomic attempt on all keys nearly always fails, and releasing one key to wait
//! for another only sends the caller to the back of a short queue. Acquiring the keys in order
//! needs fewer requests.

use std::collections::VecDeque;
use std::time::Duration;

use leasehold_core::{Key, Moment};
use parking_lot::Mutex;

/// The longest wait that counts as brief. A call that acquires hot keys in order also keeps its
/// earlier keys for at most this long after it starts.
pub(crate) const MAX_BRIEF_WAIT: Duration = Duration::from_millis(250);

/// How long a key stays busy or hot, measured from the end of its last brief wait.
const BUSY_DURATION: Duration = Duration::from_millis(100);

const HOT_DURATION: Duration = Duration::from_secs(5);

const MAX_HOT_KEYS: usize = 32;

/// What a client knows about contention on a call's keys.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Heat {
    /// The keys may be free, or may be held for a long time.
    Cold,
    /// Recent waits for all of the keys were brief.
    Hot,
    /// The keys are hot, and calls for them had to wait a moment ago.
    Busy,
}

/// A client's hot keys, each with the time at which its last brief wait ended.
#[derive(Debug, Default)]
pub(crate) struct HotKeys(Mutex<VecDeque<(Key, Moment)>>);

impl HotKeys {
    pub(crate) fn heat(&self, key: &Key, now: Moment) -> Heat {
        match self.0.lock().iter().find(|(hot, _)| hot == key).map(|(_, at)| now.since(*at)) {
            Some(age) if age < BUSY_DURATION => Heat::Busy,
            Some(age) if age < HOT_DURATION => Heat::Hot,
            _ => Heat::Cold,
        }
    }

    /// Records that a call's atomic attempt was rejected, but that it got all its locks within
    /// [`MAX_BRIEF_WAIT`].
    pub(crate) fn remember(&self, key: &Key, now: Moment) {
        let mut keys = self.0.lock();
        keys.retain(|(hot, at)| hot != key && now.since(*at) < HOT_DURATION);
        keys.truncate(MAX_HOT_KEYS - 1);
        keys.push_front((key.clone(), now));
    }

    /// Records that a call with `key` gave up, or is taking longer than [`MAX_BRIEF_WAIT`].
    pub(crate) fn forget(&self, key: &Key) {
        self.0.lock().retain(|(hot, _)| hot != key);
    }
}
