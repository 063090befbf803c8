//! Identifies the current boot, since [`clock::now`](crate::clock::now) restarts on every boot.
#![cfg_attr(not(target_os = "linux"), expect(unsafe_code, reason = "std does not name boots"))]

use std::io;

/// Where the system keeps the boot id.
pub const SOURCE: &str = if cfg!(target_os = "linux") {
    "/proc/sys/kernel/random/boot_id"
} else if cfg!(windows) {
    "KUSER_SHARED_DATA"
} else {
    "kern.bootsessionuuid"
};

/// Returns the boot id, possibly with surrounding whitespace. It is the same for all processes, and
/// does not change when the machine is suspended or the clock is set.
#[cfg(target_os = "linux")]
pub fn id() -> io::Result<String> {
    std::fs::read_to_string(SOURCE)
}

/// Returns the boot id. `kern.boottime` is unsuitable, because it changes when the clock is set.
#[cfg(target_os = "macos")]
pub fn id() -> io::Result<String> {
    let name = std::ffi::CString::new(SOURCE)?;
    let mut id = [0_u8; 64];
    let (place, mut size) = (id.as_mut_ptr().cast(), id.len());
    // SAFETY: The name is a C string, and the buffer has `size` bytes (Apple's `sysctl(3)`).
    let failed =
        unsafe { libc::sysctlbyname(name.as_ptr(), place, &raw mut size, std::ptr::null_mut(), 0) };
    if failed != 0 {
        return Err(io::Error::last_os_error());
    }
    Ok(id.iter().take_while(|byte| **byte != 0).copied().map(char::from).collect())
}

/// Returns the boot id: the kernel's random pointer-encoding value (`Cookie` in Microsoft's
/// `KUSER_SHARED_DATA`).
///
/// Processes decode their pointers with it, so it cannot change while the kernel and its clock keep
/// running, which includes hibernation and Fast Startup.
///
/// Windows documents no boot id. Its boot time moves when the clock is set, and `BootId` may be
/// missing from the registry (<https://github.com/boostorg/interprocess/issues/96>).
#[cfg(windows)]
pub fn id() -> io::Result<String> {
    /// `MM_SHARED_USER_DATA_VA` plus the offset that ntddk.h asserts.
    const COOKIE: usize = 0x7ffe_0000 + 0x330;
    // SAFETY: This page is mapped at this address in every process.
    match unsafe { std::ptr::with_exposed_provenance::<u32>(COOKIE).read_volatile() } {
        0 => boot_time().map(|time| format!("time-{time:x}")),
        cookie => Ok(format!("cookie-{cookie:08x}")),
    }
}

/// The boot time, excluding later clock changes. This is the fallback for Wine, which has no
/// cookie.
#[cfg(windows)]
fn boot_time() -> io::Result<u64> {
    #[link(name = "ntdll")]
    unsafe extern "system" {
        fn NtQuerySystemInformation(class: i32, data: *mut u64, size: u32, used: *mut u32) -> i32;
    }
    /// `SystemTimeOfDayInformation`, which has `BootTime` at offset 0 and `BootTimeBias` at 32.
    const TIME_OF_DAY: i32 = 3;
    let (mut times, size) = ([0; 6], crate::win32::size::<[u64; 6]>());
    // SAFETY: The buffer has `size` bytes, and the last output is optional.
    match unsafe {
        NtQuerySystemInformation(TIME_OF_DAY, times.as_mut_ptr(), size, std::ptr::null_mut())
    } {
        0 => Ok(times[0].wrapping_sub(times[4])),
        status => Err(io::Error::other(format!("NtQuerySystemInformation returned {status:#x}"))),
    }
}

/// Returns how far this process's clock is ahead of the machine's, in nanoseconds. On Linux, a
/// container may have its own time namespace (`time_namespaces(7)`).
#[must_use]
pub fn clock_offset() -> i64 {
    // The file does not exist if the kernel has no time namespaces.
    let read = || std::fs::read_to_string("/proc/self/timens_offsets").ok();
    cfg!(target_os = "linux").then(read).flatten().map_or(0, |text| parse_offset(&text))
}

/// Parses the line `boottime SECONDS NANOSECONDS`.
fn parse_offset(text: &str) -> i64 {
    text.lines()
        .find_map(|line| {
            let mut words = line.split_ascii_whitespace();
            // Older kernels identify clocks by number, and 7 is CLOCK_BOOTTIME.
            matches!(words.next()?, "boottime" | "7").then_some(())?;
            let seconds: i64 = words.next()?.parse().ok()?;
            let nanos: i64 = words.next()?.parse().ok()?;
            seconds.checked_mul(1_000_000_000)?.checked_add(nanos)
        })
        .unwrap_or(0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_offset_of_a_time_namespace_is_read() {
        assert_eq!(parse_offset("monotonic           0         0\nboottime            0   0\n"), 0);
        assert_eq!(parse_offset("monotonic 5 0\nboottime  -86400  7\n"), -86_399_999_999_993);
        assert_eq!(parse_offset("boottime x y\n"), 0);
        assert_eq!(parse_offset(""), 0);
    }
}
