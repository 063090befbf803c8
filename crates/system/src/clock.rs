//! The monotonic and wall clocks.
//!
//! A lease keeps running while a laptop is suspended, so the monotonic clock must count that time.
//! `std::time::Instant` does not on Linux or macOS.
#![cfg_attr(not(target_os = "linux"), expect(unsafe_code, reason = "std lacks these clocks"))]

use std::time::{SystemTime, UNIX_EPOCH};

use leasehold_core::Moment;

/// Returns the current time on a monotonic clock that includes suspended time. All processes on the
/// machine share this clock, and it restarts on every boot.
#[must_use]
#[inline]
pub fn now() -> Moment {
    Moment::from_nanos(nanos())
}

/// Returns the wall clock in microseconds since 1970.
#[must_use]
#[inline]
pub fn wall_micros() -> u64 {
    let since = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    since.as_secs().saturating_mul(1_000_000).saturating_add(since.subsec_micros().into())
}

/// `CLOCK_BOOTTIME` is `CLOCK_MONOTONIC` plus suspended time (`clock_gettime(2)`).
#[cfg(target_os = "linux")]
#[inline]
fn nanos() -> u64 {
    let now = rustix::time::clock_gettime(rustix::time::ClockId::Boottime);
    in_nanos(now.tv_sec, now.tv_nsec)
}

/// `CLOCK_MONOTONIC_RAW` keeps running while a Mac sleeps, and is unaffected by time adjustments
/// (Apple's `clock_gettime(3)`).
#[cfg(target_os = "macos")]
fn nanos() -> u64 {
    let mut now = libc::timespec { tv_sec: 0, tv_nsec: 0 };
    // SAFETY: The pointer is to a `timespec`. The call fails only for an unknown clock.
    let failed = unsafe { libc::clock_gettime(libc::CLOCK_MONOTONIC_RAW, &raw mut now) };
    assert_eq!(failed, 0, "macOS has this clock since 10.12");
    in_nanos(now.tv_sec, now.tv_nsec)
}

#[cfg(not(any(target_os = "linux", target_os = "macos", windows)))]
compile_error!("leasehold knows no clock of this system that counts the time asleep");

#[cfg(unix)]
#[inline]
fn in_nanos(seconds: impl TryInto<u64>, nanos: impl TryInto<u64>) -> u64 {
    let (seconds, nanos) = (seconds.try_into().unwrap_or(0), nanos.try_into().unwrap_or(0));
    seconds.saturating_mul(1_000_000_000).saturating_add(nanos)
}

/// The performance counter includes standby, hibernation and connected standby (Microsoft,
/// "Acquiring high-resolution time stamps").
#[cfg(windows)]
fn nanos() -> u64 {
    use windows_sys::Win32::System::Performance::{
        QueryPerformanceCounter, QueryPerformanceFrequency,
    };
    let (mut ticks, mut per_second) = (0, 1);
    // SAFETY: Both pointers are to an `i64`. Neither call can fail on Windows XP or later.
    unsafe {
        QueryPerformanceCounter(&raw mut ticks);
        QueryPerformanceFrequency(&raw mut per_second);
    }
    u64::try_from(i128::from(ticks) * 1_000_000_000 / i128::from(per_second)).unwrap_or(u64::MAX)
}
