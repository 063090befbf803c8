//! Reads the CPU time of servers from Linux's `/proc`.

use std::collections::HashMap;
use std::fs;
use std::time::Duration;

use crate::turn::figure;

/// The unit of times in `/proc` (`USER_HZ`).
const TICK: Duration = Duration::from_millis(10);

/// A server's CPU time and the pairs that it served, summed over all rounds, because a single turn
/// lasts too few ticks.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Cost {
    time: Duration,
    pairs: usize,
}

impl Cost {
    pub(crate) fn add(&mut self, time: Duration, pairs: usize) {
        self.time += time;
        self.pairs += pairs;
    }

    /// The time per pair. It is never zero, so that a quick run can divide by it.
    pub(crate) fn microseconds(self) -> f64 {
        self.time.max(TICK).as_secs_f64() * 1e6 / figure(self.pairs)
    }
}

/// Returns a process's parent and CPU time, unless it has exited.
fn stat(pid: u32) -> Option<(u32, Duration)> {
    let stat = fs::read_to_string(format!("/proc/{pid}/stat")).ok()?;
    // The process name may contain spaces, and ends at the last parenthesis.
    let (_, rest) = stat.rsplit_once(") ")?;
    let fields: Vec<u32> = rest.split(' ').map(|field| field.parse().unwrap_or(0)).collect();
    // See proc_pid_stat(5): ppid, then utime, stime, cutime and cstime.
    Some((fields[1], fields[11..15].iter().map(|ticks| TICK * *ticks).sum()))
}

/// The CPU time of all threads of a process.
pub(crate) fn of_process(pid: u32) -> Duration {
    stat(pid).expect("the process is running").1
}

/// The total CPU time of this process's descendants.
pub(crate) fn of_descendants() -> Duration {
    let entries = fs::read_dir("/proc").unwrap().flatten();
    let pids = entries.filter_map(|entry| entry.file_name().to_str()?.parse::<u32>().ok());
    let processes: HashMap<_, _> = pids.filter_map(|pid| Some((pid, stat(pid)?))).collect();
    let is_descendant = |mut pid: u32| {
        while let Some(&(parent, _)) = processes.get(&pid) {
            if parent == std::process::id() {
                return true;
            }
            pid = parent;
        }
        false
    };
    processes.iter().filter(|(pid, _)| is_descendant(**pid)).map(|(_, (_, time))| *time).sum()
}
