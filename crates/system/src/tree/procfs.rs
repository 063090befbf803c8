//! Finds and signals this process's descendants through Linux's `/proc`.

use std::collections::{HashMap, HashSet};
use std::io;

use rustix::process::{Pid, PidfdFlags, Signal, kill_process, pidfd_open, pidfd_send_signal};

/// A program that creates its own group and forwards every signal to it.
const FORWARDING_PROGRAM: &str = "timeout";

/// A process's entry in /proc. The ids are from /proc's PID namespace, which may differ from ours
/// (`unshare -pf` without `--mount-proc`).
#[derive(Debug, Default, PartialEq, Eq)]
struct Status {
    name: String,
    parent: u32,
    group: u32,
    session: u32,
    ended: bool,
    /// The mask of ignored signals. The lowest bit is signal 1.
    ignored: u64,
    /// The process's ids, from /proc's namespace down to its own.
    numbers: Vec<i32>,
}

fn parse(status: &str) -> Option<Status> {
    let (mut called, mut parent, mut ended, mut numbers) = ("", None, false, Vec::new());
    let (mut group, mut session, mut ignored) = (0, 0, 0);
    for line in status.lines() {
        // The process chooses the name on the first line, but line breaks in it are escaped.
        let Some((name, value)) = line.split_once(':') else { continue };
        match name {
            "Name" => called = value.trim(),
            "State" => ended = value.trim_start().starts_with(['Z', 'X']),
            "PPid" => parent = value.trim().parse().ok(),
            "NSpgid" => group = value.split_whitespace().next()?.parse().ok()?,
            "NSsid" => session = value.split_whitespace().next()?.parse().ok()?,
            "SigIgn" => ignored = u64::from_str_radix(value.trim(), 16).unwrap_or(0),
            "NSpid" => {
                numbers = value.split_whitespace().filter_map(|it| it.parse().ok()).collect();
            }
            _ => {}
        }
    }
    let name = called.to_owned();
    Some(Status { name, parent: parent?, group, session, ended, ignored, numbers })
}

fn status_of(number: u32) -> Option<Status> {
    parse(&std::fs::read_to_string(format!("/proc/{number}/status")).ok()?)
}

struct Processes {
    all: HashMap<u32, Status>,
    /// This process's id in /proc.
    own: u32,
    /// The index of our namespace in `Status::numbers`.
    depth: usize,
}

/// Returns this process's id in /proc, and the index of our namespace in `Status::numbers`.
fn own() -> io::Result<(u32, usize)> {
    let unusable = || io::Error::other("/proc does not show this process");
    let own: u32 = std::fs::read_link("/proc/self")?
        .to_str()
        .and_then(|number| number.parse().ok())
        .ok_or_else(unusable)?;
    let of_own = status_of(own).ok_or_else(unusable)?;
    let depth = of_own.numbers.len().checked_sub(1).ok_or_else(unusable)?;
    if of_own.numbers[depth] != rustix::process::getpid().as_raw_pid() {
        return Err(unusable());
    }
    Ok((own, depth))
}

/// Returns this thread's children. Only this thread reaps them, so their ids cannot have been
/// reused. Orphans are reparented to the main thread.
pub(super) fn children() -> io::Result<Vec<Pid>> {
    let (_, depth) = own()?;
    let children = std::fs::read_to_string("/proc/thread-self/children")?;
    let pid = |number: &str| {
        if depth == 0 {
            // /proc may hide a process's status, but not its id (hidepid in proc(5)).
            return Pid::from_raw(number.parse().ok()?);
        }
        let status = status_of(number.parse().ok()?)?;
        Pid::from_raw(*status.numbers.get(depth)?)
    };
    Ok(children.split_whitespace().filter_map(pid).collect())
}

fn processes() -> io::Result<Processes> {
    let (own, depth) = own()?;
    let all = std::fs::read_dir("/proc")?
        .flatten()
        .filter_map(|entry| entry.file_name().to_str()?.parse().ok())
        .filter_map(|number| Some((number, status_of(number)?)))
        .collect();
    Ok(Processes { all, own, depth })
}

/// The names and ids of the running descendants of `child`, which is a child of this process.
pub(super) fn descendant_names(child: Pid) -> io::Result<Vec<String>> {
    names_below(child, true)
}

/// Whether a descendant of `child` is still running in this process's session. A daemon starts its
/// own session.
pub(super) fn has_attached_descendants(child: Pid) -> bool {
    !names_below(child, false).is_ok_and(|names| names.is_empty())
}

fn names_below(child: Pid, with_daemons: bool) -> io::Result<Vec<String>> {
    let Processes { all, own, depth } = processes()?;
    let number = |status: &Status| status.numbers.get(depth).copied().unwrap_or_default();
    let is_it = |status: &Status| status.parent == own && number(status) == child.as_raw_pid();
    let Some((id, root)) = all.iter().find(|(_, status)| is_it(status)) else {
        return Ok(Vec::new());
    };
    let descendants = descendants(*id, &all);
    let running = descendants.iter().map(|number| &all[number]).filter(|status| !status.ended);
    let listed = running.filter(|status| with_daemons || status.session == root.session);
    Ok(listed.map(|status| format!("{} ({})", status.name, number(status))).collect())
}

/// The processes that have been told to terminate. They get no second TERM, because many programs
/// abort on one. Their descendants are spared too, since these processes shut them down.
#[derive(Debug, Default)]
pub(super) struct Signalled(HashSet<u32>);

impl Signalled {
    /// Records the processes that just received `signal` through this process's group. This
    /// includes `command`'s group if `reached_command` is set or the command forwards signals.
    pub(super) fn record_signal(
        &mut self,
        signal: Signal,
        command: Option<Pid>,
        reached_command: bool,
    ) {
        let Ok(Processes { all, own, depth }) = processes() else { return };
        let command = command.map(Pid::as_raw_pid);
        let is_reached = |group: u32| {
            let leader = all.get(&group).filter(|it| it.numbers.get(depth) == command.as_ref());
            group == own
                || leader.is_some_and(|it| reached_command || it.name == FORWARDING_PROGRAM)
        };
        let is_not_ignored = |status: &Status| status.ignored & (1 << (signal.as_raw() - 1)) == 0;
        let descendants = descendants(own, &all).into_iter();
        self.0
            .extend(descendants.filter(|it| is_reached(all[it].group) && is_not_ignored(&all[it])));
    }

    /// Signals all descendants. TERM skips those that were already signaled, or that get it from
    /// another process.
    pub(super) fn send_to_others(&self, signal: Signal) -> io::Result<()> {
        let Processes { all, own, depth } = processes()?;
        let ours = descendants(own, &all);
        let mut spared = HashSet::new();
        for number in ours.iter().filter(|it| signal == Signal::TERM && !all[it].ended) {
            let is_signalled = self.0.contains(number);
            if (is_signalled || all[number].name == FORWARDING_PROGRAM) && !spared.contains(number)
            {
                spared.extend(descendants(*number, &all));
            }
            spared.extend(is_signalled.then_some(*number));
        }
        send(signal, &Processes { all, own, depth }, &ours, &spared);
        Ok(())
    }
}

fn send(signal: Signal, processes: &Processes, descendants: &HashSet<u32>, spared: &HashSet<u32>) {
    let (all, own, depth) = (&processes.all, processes.own, processes.depth);
    for number in descendants.difference(spared).filter(|number| !all[number].ended) {
        let pid = all[number].numbers.get(depth).copied().and_then(Pid::from_raw);
        let Some(pid) = pid else { continue };
        // A pidfd always refers to the same process.
        let process = pidfd_open(pid, PidfdFlags::empty());
        // The id may have been reused before the pidfd was opened, so check that the process is
        // still a descendant.
        let is_below = status_of(*number).is_some_and(|now| {
            let same = now.numbers.get(depth) == Some(&pid.as_raw_pid());
            same && (now.parent == own || descendants.contains(&now.parent))
        });
        if is_below {
            // The process may have exited, or belong to another user (sudo).
            let _ = match process {
                Ok(process) => pidfd_send_signal(process, signal),
                // pidfds need Linux 5.3, and some container policies forbid them.
                Err(_) => kill_process(pid, signal),
            };
        }
    }
}

fn descendants(root: u32, all: &HashMap<u32, Status>) -> HashSet<u32> {
    let mut children: HashMap<u32, Vec<u32>> = HashMap::new();
    for (&number, status) in all {
        children.entry(status.parent).or_default().push(number);
    }
    let (mut descendants, mut next) = (HashSet::new(), vec![root]);
    while let Some(parent) = next.pop() {
        for &child in children.get(&parent).into_iter().flatten() {
            if child != root && descendants.insert(child) {
                next.push(child);
            }
        }
    }
    descendants
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_status_is_read_with_the_numbers_of_all_namespaces() {
        let text = "Name:\tPPid: 7\\nPPid:\t9\nState:\tS (sleeping)\nPid:\t812\nPPid:\t41\n\
                    NSpid:\t812\t5\nNSpgid:\t40\t1\nNSsid:\t39\t0\nSigIgn:\t0000000000000006\n";
        let name = "PPid: 7\\nPPid:\t9".to_owned();
        let status = Status {
            name,
            parent: 41,
            group: 40,
            session: 39,
            ended: false,
            ignored: 6,
            numbers: vec![812, 5],
        };
        assert_eq!(parse(text), Some(status));
        assert!(parse("State:\tZ (zombie)\nPPid:\t1\n").unwrap().ended);
        assert_eq!(parse("nothing"), None);
    }

    #[test]
    fn everybody_below_is_found_and_nobody_else() {
        let of = |parent| Status { parent, ..Status::default() };
        let all: HashMap<u32, Status> =
            [(1, 0), (10, 1), (11, 10), (12, 11), (13, 10), (20, 1), (21, 20)]
                .map(|(number, parent)| (number, of(parent)))
                .into();
        let mut found: Vec<_> = descendants(10, &all).into_iter().collect();
        found.sort_unstable();
        assert_eq!(found, [11, 12, 13]);
        assert!(descendants(12, &all).is_empty());
    }
}
