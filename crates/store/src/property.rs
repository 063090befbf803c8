//! Machine-readable guarantees that a caller can require of a store.

use std::fmt;
use std::ops::{BitOr, Sub};
use std::str::FromStr;

use crate::error::{Error, ErrorKind, Result};

/// A guarantee or capability of a store.
///
/// Each built-in store lists the test that demonstrates it in its crate's `tests/properties.txt`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
#[non_exhaustive]
pub enum Property {
    /// Mutual exclusion between processes on one machine.
    Processes,
    /// Mutual exclusion between machines.
    Machines,
    /// Mutual exclusion, in both directions, with clients that lock the same key using the store's
    /// native lock recipes.
    ForeignClients,
    /// Waiters are served in FIFO order. Without this, the next holder is chosen by chance.
    Line,
    /// The next waiter is notified of its grant. Without this, waiters poll.
    Wakes,
    /// Supports limits above 1 (semaphores and concurrent readers), and amending holds.
    Counting,
    /// Stores records, which elections, jobs and limiters use for their state.
    Records,
    /// A killed process's holds are freed immediately instead of after their TTL. Detached holds
    /// never have this property, because they are meant to outlive their process.
    FreesAtOnce,
    /// No grant is lost when the store's processes crash. A client that requires this cannot use
    /// jobs or limiters on a store whose records may be lost in a crash.
    SurvivesCrash,
    /// No grant is lost in a power failure, provided that the disks keep the data that they
    /// acknowledged. Either the store syncs a grant before responding, or the holder restores it
    /// before the store grants the lock to another client. Records are treated as for
    /// `SurvivesCrash`.
    SurvivesPowerLoss,
    /// No grant is lost when fewer than half of the servers fail, even if they include the leader.
    SurvivesMemberLoss,
    /// No acknowledged grant or renewal is lost in a failover. This includes those acknowledged by
    /// an old server that does not yet know that it was replaced.
    SurvivesFailover,
    /// Fencing tokens keep increasing after a crash or power failure.
    FencesSurviveCrash,
    /// Fencing tokens keep increasing after all data is deleted or restored from a backup, provided
    /// that the store's clock is not also set back.
    FencesSurviveDataLoss,
    /// Fencing tokens keep increasing after a failover, regardless of what the new server has lost.
    /// If they come from a clock, the new server's clock must not lag by more than the failover
    /// took.
    FencesSurviveFailover,
}

impl Property {
    /// All properties.
    pub const ALL: [Self; 15] = [
        Self::Processes,
        Self::Machines,
        Self::ForeignClients,
        Self::Line,
        Self::Wakes,
        Self::Counting,
        Self::Records,
        Self::FreesAtOnce,
        Self::SurvivesCrash,
        Self::SurvivesPowerLoss,
        Self::SurvivesMemberLoss,
        Self::SurvivesFailover,
        Self::FencesSurviveCrash,
        Self::FencesSurviveDataLoss,
        Self::FencesSurviveFailover,
    ];

    /// Returns the name used in settings, in lowercase with hyphens, such as `survives-failover`.
    #[must_use]
    pub const fn as_str(self) -> &'static str {
        self.name_and_meaning().0
    }

    /// Returns a short description for use in a table.
    #[must_use]
    pub const fn meaning(self) -> &'static str {
        self.name_and_meaning().1
    }

    const fn name_and_meaning(self) -> (&'static str, &'static str) {
        match self {
            Self::Processes => ("processes", "mutual exclusion between processes"),
            Self::Machines => ("machines", "mutual exclusion between machines"),
            Self::ForeignClients => {
                ("foreign-clients", "mutual exclusion with the store's native lock recipes")
            }
            Self::Line => ("line", "first come, first served"),
            Self::Wakes => ("wakes", "the next waiter is notified of its grant"),
            Self::Counting => ("counting", "semaphores and shared locks"),
            Self::Records => ("records", "stores the state of elections, jobs and limiters"),
            Self::FreesAtOnce => {
                ("frees-at-once", "a killed process's locks are freed immediately")
            }
            Self::SurvivesCrash => ("survives-crash", "grants survive a store crash"),
            Self::SurvivesPowerLoss => ("survives-power-loss", "grants survive a power failure"),
            Self::SurvivesMemberLoss => {
                ("survives-member-loss", "grants survive losing a minority of servers")
            }
            Self::SurvivesFailover => {
                ("survives-failover", "grants and renewals survive a failover")
            }
            Self::FencesSurviveCrash => {
                ("fences-survive-crash", "tokens keep increasing after a crash")
            }
            Self::FencesSurviveDataLoss => {
                ("fences-survive-data-loss", "tokens keep increasing after total data loss")
            }
            Self::FencesSurviveFailover => {
                ("fences-survive-failover", "tokens keep increasing after a failover")
            }
        }
    }

    const fn bit(self) -> u32 {
        1 << self as u32
    }
}

impl fmt::Display for Property {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.as_str())
    }
}

impl FromStr for Property {
    type Err = Error;

    /// Parses a property name. The error lists all valid names.
    fn from_str(text: &str) -> Result<Self> {
        Self::ALL.into_iter().find(|property| property.as_str() == text).ok_or_else(|| {
            let all = Self::ALL.map(Self::as_str).join(", ");
            let text = crate::input::quoted(text);
            let detail = format!("unknown store property {text}. Valid properties: {all}");
            Error::new(ErrorKind::Invalid, "parse the demanded properties", detail)
        })
    }
}

/// A set of properties that a store has or a caller requires.
///
/// ```
/// # use leasehold_store::property as leasehold;
/// use leasehold::{Properties, Property};
/// let demand: Properties = "line,survives-crash".parse()?;
/// assert_eq!(demand, Property::Line | Property::SurvivesCrash);
/// assert_eq!((demand - Property::Line.into()).to_string(), "survives-crash");
/// # Ok::<(), leasehold_store::Error>(())
/// ```
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Default)]
pub struct Properties(u32);

impl Properties {
    /// The empty set.
    pub const NONE: Self = Self(0);

    /// Creates a set from a slice.
    #[must_use]
    pub const fn of(properties: &[Property]) -> Self {
        let (mut set, mut at) = (0, 0);
        while at < properties.len() {
            set |= properties[at].bit();
            at += 1;
        }
        Self(set)
    }

    /// Returns whether the set is empty.
    #[must_use]
    pub const fn is_empty(self) -> bool {
        self.0 == 0
    }

    /// Returns whether the set contains `property`.
    #[must_use]
    pub const fn contains(self, property: Property) -> bool {
        self.0 & property.bit() != 0
    }

    /// Returns the intersection of two sets.
    #[must_use]
    pub const fn common(self, other: Self) -> Self {
        Self(self.0 & other.0)
    }

    /// Removes the properties that a detached hold cannot have because it outlives its process.
    #[must_use]
    pub const fn of_detached(self) -> Self {
        Self(self.0 & !Property::FreesAtOnce.bit())
    }

    /// Iterates over the properties in the order of [`Property::ALL`].
    pub fn iter(self) -> impl Iterator<Item = Property> {
        Property::ALL.into_iter().filter(move |property| self.contains(*property))
    }
}

impl From<Property> for Properties {
    fn from(property: Property) -> Self {
        Self(property.bit())
    }
}

impl<const N: usize> From<[Property; N]> for Properties {
    fn from(properties: [Property; N]) -> Self {
        Self::of(&properties)
    }
}

impl FromIterator<Property> for Properties {
    fn from_iter<I: IntoIterator<Item = Property>>(properties: I) -> Self {
        properties.into_iter().fold(Self::NONE, |set, property| set | property)
    }
}

impl<P: Into<Self>> BitOr<P> for Properties {
    type Output = Self;

    fn bitor(self, other: P) -> Self {
        Self(self.0 | other.into().0)
    }
}

impl<P: Into<Properties>> BitOr<P> for Property {
    type Output = Properties;

    fn bitor(self, other: P) -> Properties {
        Properties::from(self) | other
    }
}

/// Set difference.
impl Sub for Properties {
    type Output = Self;

    fn sub(self, other: Self) -> Self {
        Self(self.0 & !other.0)
    }
}

/// Writes the names, separated by a comma and a space.
impl fmt::Display for Properties {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let names: Vec<_> = self.iter().map(Property::as_str).collect();
        f.write_str(&names.join(", "))
    }
}

impl FromStr for Properties {
    type Err = Error;

    /// Parses comma-separated names, with or without spaces.
    fn from_str(text: &str) -> Result<Self> {
        let names = text.split(',').map(str::trim).filter(|name| !name.is_empty());
        names.map(str::parse).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_read_as_they_are_written() {
        for property in Property::ALL {
            assert_eq!(property.to_string().parse::<Property>().unwrap(), property);
        }
        let all: Properties = Property::ALL.into_iter().collect();
        assert_eq!(all.to_string().parse::<Properties>().unwrap(), all);
        assert_eq!(all.iter().count(), Property::ALL.len(), "each has a bit of its own");
        assert_eq!(" line ,,".parse::<Properties>().unwrap(), Property::Line.into());
        let error = "line,fast".parse::<Properties>().unwrap_err().to_string();
        assert!(error.contains("\"fast\"") && error.contains("survives-failover"), "{error}");
    }

    #[test]
    fn what_is_missing_is_the_difference() {
        let has = Property::Line | Property::Counting;
        let wanted = Properties::from([Property::Wakes, Property::Line]);
        assert_eq!(wanted - has, Property::Wakes.into());
        assert!((has - has).is_empty() && has.contains(Property::Counting));
    }
}
