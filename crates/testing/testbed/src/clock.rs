//! The wall clock of one server, which a test can set.

use std::ffi::OsString;
use std::fs::{self, File, Permissions};

use std::os::unix::fs::{FileExt as _, PermissionsExt as _};
use std::path::{Path, PathBuf};

use rustix::time::{ClockId, clock_gettime};

use crate::preload::preload;

/// Debian's `libfaketime` cannot be used, because it hangs with the memory allocator of Redis.
const SOURCE: &str = include_str!("clock.c");

/// A clock that is ahead of the machine's clock, or behind it.
#[derive(Debug)]
pub(crate) struct Clock {
    offset: PathBuf,
}

impl Clock {
    /// A clock that is right, with its files in this directory.
    pub(crate) fn make(directory: &Path) -> Self {
        let clock = Self { offset: directory.join("clock-offset") };
        fs::write(&clock.offset, [0; 24]).expect("cannot write the offset");
        fs::set_permissions(&clock.offset, Permissions::from_mode(0o644)).expect("it is ours");
        clock
    }

    /// The variables that give a process this clock.
    pub(crate) fn env(&self) -> Vec<(OsString, OsString)> {
        vec![
            preload("clock.so", SOURCE),
            ("CLOCK_OFFSET".into(), self.offset.clone().into_os_string()),
        ]
    }

    /// Sets the clock ahead of the machine's clock by this many seconds, or behind it.
    pub(crate) fn set_ahead(&self, seconds: i64) {
        self.write(0, seconds);
    }

    /// Lets the clock run faster by so many percent from now on. A clock can be sped up only once.
    pub(crate) fn speed_up(&self, percent: u8) {
        let now = clock_gettime(ClockId::Monotonic);
        self.write(1, now.tv_sec * 1_000_000_000 + now.tv_nsec);
        self.write(2, percent.into());
    }

    fn write(&self, index: u64, number: i64) {
        // The file is mapped, so it must not become shorter for a moment.
        let file = File::options().write(true).open(&self.offset).expect("it is there");
        file.write_all_at(&number.to_ne_bytes(), index * 8).expect("cannot write the offset");
    }
}
