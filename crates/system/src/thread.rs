//! Statistics for the calling thread.

/// Returns how often this thread has blocked, on the disk or anything else. Linux only.
#[must_use]
pub fn waits() -> Option<std::ffi::c_long> {
    #[cfg(linux)]
    {
        use nix::sys::resource::{UsageWho, getrusage};
        getrusage(UsageWho::RUSAGE_THREAD).ok().map(|usage| usage.voluntary_context_switches())
    }
    #[cfg(not(linux))]
    None
}
