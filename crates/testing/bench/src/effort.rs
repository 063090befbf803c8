//! Selects between a full benchmark and a quick smoke test.

use std::time::Duration;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Effort {
    /// Produces meaningful results.
    Full,
    /// Runs everything once. The results are meaningless.
    Quick,
}

impl Effort {
    const fn choose<T: Copy>(self, full: T, quick: T) -> T {
        match self {
            Self::Full => full,
            Self::Quick => quick,
        }
    }

    /// The measured rounds in a comparison, after one warm-up round. On a shared machine, a single
    /// round's ratio can be off by half.
    pub(crate) const fn rounds(self) -> usize {
        self.choose(15, 1)
    }

    /// The measured rounds for a result that has no comparison.
    pub(crate) const fn rounds_alone(self) -> usize {
        self.choose(3, 1)
    }

    /// Scales down a number of hand-offs or processes for a quick run.
    pub(crate) const fn count(self, full: usize) -> usize {
        self.choose(full, 2)
    }

    /// The length of a turn. It is short, because the speed of a shared machine changes within a
    /// second.
    pub(crate) const fn turn(self) -> Duration {
        self.choose(Duration::from_millis(300), Duration::from_millis(20))
    }
}
