//! Identifies the machine's current boot, and reads the clock that all of its processes share.
//! Lease expiry is measured on this clock, which restarts with each boot.

use std::io;

use leasehold_core::Moment;
use leasehold_store::clock;
use leasehold_store::error::ErrorKind;
use leasehold_system::boot;

use super::failure::{Failure, FailureExt as _};

/// One boot of the machine. Times from different boots are not comparable.
#[derive(Debug, Clone)]
pub(super) struct Boot {
    id: String,
    /// How far this process's clock is ahead of the machine's, in nanoseconds.
    ahead: i64,
}

impl Boot {
    pub(super) fn current() -> Result<Self, Failure> {
        Ok(Self { id: boot_id()?, ahead: boot::clock_offset() })
    }

    #[cfg(test)]
    pub(super) fn named(id: &str) -> Self {
        Self { id: id.to_owned(), ahead: 0 }
    }

    pub(super) fn id(&self) -> &str {
        &self.id
    }

    /// The machine's clock in nanoseconds.
    pub(super) fn now(&self) -> i64 {
        nanos(clock::now()).saturating_sub(self.ahead)
    }

    pub(super) fn micros(&self) -> i64 {
        self.now() / 1_000
    }
}

/// An `i64` of nanoseconds covers 292 years of uptime.
pub(super) fn nanos(moment: Moment) -> i64 {
    i64::try_from(moment.as_nanos()).unwrap_or(i64::MAX)
}

fn boot_id() -> Result<String, Failure> {
    let id = match boot::id() {
        Ok(id) => id,
        Err(error) if error.kind() == io::ErrorKind::NotFound => {
            let detail = format!(
                "{} is missing, so a lease from an earlier boot could be mistaken for a current \
                 one. Mount /proc in this chroot, or use a server-based store",
                boot::SOURCE
            );
            return Err(Failure::new(ErrorKind::Unsupported, detail));
        }
        Err(error) => {
            let doing = "identify the current boot from";
            return Err(Failure::io(doing, boot::SOURCE.as_ref(), error));
        }
    };
    let id = id.trim();
    if id.is_empty() {
        return Err(Failure::new(
            ErrorKind::Unsupported,
            "this system has no boot id, so leases from an earlier boot cannot be recognized. Use \
             a different store",
        ));
    }
    Ok(id.to_owned())
}
