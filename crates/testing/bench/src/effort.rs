//! How long the measurement takes.

use std::time::Duration;

/// How long the measurement takes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Effort {
    /// For figures.
    Full,
    /// Runs everything once. The figures are of no use.
    Quick,
}

impl Effort {
    const fn choose<T: Copy>(self, full: T, quick: T) -> T {
        match self {
            Self::Full => full,
            Self::Quick => quick,
        }
    }

    /// The rounds that count in a comparison. One more round before them warms up. On a shared
    /// machine, the ratio of a single round can be wrong by half.
    pub(crate) const fn rounds(self) -> usize {
        self.choose(15, 1)
    }

    /// The same for a figure that is compared with nothing.
    pub(crate) const fn rounds_alone(self) -> usize {
        self.choose(3, 1)
    }

    /// A number of hand-offs or processes.
    pub(crate) const fn count(self, full: usize) -> usize {
        self.choose(full, 2)
    }

    /// The length of a turn. It is short, because the speed of a shared machine changes within a
    /// second.
    pub(crate) const fn turn(self) -> Duration {
        self.choose(Duration::from_millis(300), Duration::from_millis(20))
    }
}
