//! The `leasehold doctor` checks for the file and its filesystem.

use std::path::Path;
use std::time::Duration;

use async_trait::async_trait;
use leasehold_store::error::Result;
use leasehold_store::findings::{Examination, Examine, Examined, Finding};
use leasehold_system::files::{self, Facts};
use leasehold_system::filesystem::{self, Filesystem};

use super::command::Manner;
use super::failure::REPAIR;
use super::wire::{FileFacts, Wire};
use super::{POLL, Sqlite, config};

/// With less free space, the log may be unable to grow while a process is reading.
const ROOM: u64 = 16 << 20;
const LARGE: u64 = 256 << 20;

#[async_trait]
impl Examine for Sqlite {
    async fn examine(&self, _ttl: Duration) -> Result<Examination> {
        const ATTEMPT: &str = "check the store";
        let facts = |wire: &mut Wire, _| {
            wire.be_seen()?;
            let told = wire.listen();
            Ok((wire.facts()?, told))
        };
        let (facts, told) = self.run(Manner::LONG, ATTEMPT, None, facts).await?;
        let exchange = || self.run(Manner::BRIEF, ATTEMPT, None, |_, _| Ok(None));
        let file = Examined::new(self.file.path.display().to_string()).measure(exchange).await?;
        Ok(judge(&self.file.path, file, &facts, told))
    }
}

fn judge(path: &Path, file: Examined, facts: &FileFacts, told: bool) -> Examination {
    let mut found = Examination::default();
    found.servers.push(file);
    found.add(judge_reach(config::path_of("sqlite:").is_ok_and(|default| default == path)));
    found.add(judge_filesystem(filesystem::of(path).ok()));
    found.add(judge_space(filesystem::free_space(path)));
    found.findings.extend(judge_access(path));
    found.findings.extend(judge_file(facts));
    found.add(if told {
        Finding::fine("wake-ups", "Waiters are notified as soon as a lock is free.")
    } else {
        let says = format!(
            "Could not bind a socket next to the file (see the log), so waiters cannot be \
             notified and poll every {POLL:?} instead. Locks are just as safe as with a socket."
        );
        Finding::note("wake-ups", says)
    });
    found
}

fn judge_filesystem(filesystem: Option<Filesystem>) -> Finding {
    const LOCAL: &str = "a directory on a local disk, or a server-based store";
    match filesystem {
        None => Finding::unknown(
            "filesystem",
            "The system does not report which filesystem the file is on. On a network filesystem, \
             locks do not work between machines.",
        ),
        Some(Filesystem::Shared(name) | Filesystem::Doubtful(name)) => Finding::danger(
            "filesystem",
            format!(
                "The file is on {name}. If other machines can write to it, locks do not work \
                 between those machines. SQLite's shared memory may not work on this machine \
                 either."
            ),
        )
        .change(LOCAL),
        Some(Filesystem::InMemory) => Finding::note(
            "filesystem",
            "The file is in memory (tmpfs). When the machine shuts down, the file and all holders \
             disappear. Fencing tokens then continue from the clock.",
        ),
        Some(Filesystem::Overlay) => Finding::note(
            "filesystem",
            "The file is on an overlay filesystem, like a container's own files. Processes in \
             other containers see a different file, so these locks do not block them.",
        )
        .change("a volume that all containers mount"),
        Some(Filesystem::Local(name)) => {
            Finding::fine("filesystem", format!("The file is on a local filesystem ({name})."))
        }
    }
}

fn judge_space(free: Option<u64>) -> Finding {
    match free {
        None => Finding::unknown(
            "space",
            "The system does not report how much space is left for the file.",
        ),
        Some(free) if free < ROOM => Finding::warning(
            "space",
            format!(
                "The file's filesystem has {} KiB left. Once it is full, no locks can be acquired.",
                free >> 10
            ),
        )
        .change("free some space on the filesystem"),
        Some(free) => {
            Finding::fine("space", format!("The file's filesystem has {} MiB left.", free >> 20))
        }
    }
}

/// Checks whether other users can release or forge locks.
fn judge_access(path: &Path) -> Vec<Finding> {
    if !files::HAVE_MODES {
        let says = "The access control lists on the file and its directory determine which users \
                    can release or forge locks. leasehold does not read them, so check them with \
                    `icacls`.";
        return vec![Finding::unknown("access", says)];
    }
    let mut found = Vec::new();
    let directory = path.parent().unwrap_or(Path::new("/"));
    let (Ok(file), Ok(parent)) = (Facts::at(path), Facts::at(directory)) else {
        let says = "Could not read the permissions, so it is unknown which users can write to the \
                    file.";
        return vec![Finding::unknown("access", says)];
    };
    if file.users.are_everybody() {
        found.push(
            Finding::warning(
                "access",
                "Every user on this machine can write to the file, and can therefore release or \
                 forge locks.",
            )
            .change(format!("chmod o-w {}", path.display())),
        );
    }
    // The sticky bit, as on /tmp, stops users from replacing each other's files.
    if parent.users.are_everybody() && !parent.is_sticky {
        found.push(
            Finding::warning(
                "access",
                "Every user on this machine can write to the directory, and can therefore replace \
                 the file. Locks in the old file then no longer block anyone.",
            )
            .change(format!("chmod o-w {}", directory.display())),
        );
    }
    if found.is_empty() {
        let who = if file.users.are_a_group() { "its owner, its group" } else { "its owner" };
        let says = format!("Only {who} and root can write to the file.");
        found.push(Finding::fine("access", says));
    }
    found
}

fn judge_reach(default: bool) -> Finding {
    const REACH: &str = "Locks only coordinate processes that use this file on this machine.";
    if default {
        let says = format!(
            "{REACH} This is the per-user default store. Other users, including root's cron jobs, \
             have their own files, so these locks do not block them."
        );
        return Finding::note("reach", says)
            .change("to share locks between users: --system, or the same --store for all of them");
    }
    Finding::note("reach", REACH)
}

fn judge_file(facts: &FileFacts) -> Vec<Finding> {
    let mut found = vec![if facts.integrity == "ok" {
        Finding::fine("integrity", "SQLite's quick check found no corruption.")
    } else {
        Finding::danger(
            "integrity",
            format!("The file is corrupt: {}.", facts.integrity.escape_debug()),
        )
        .change(REPAIR)
    }];
    found.push(if facts.journal == "wal" {
        Finding::fine(
            "durability",
            "The journal is in WAL mode, and fencing tokens are reserved by synced commits. A \
             power failure therefore stops every holder, and never makes a token go backward.",
        )
    } else {
        let says = format!("The journal mode is {} instead of WAL.", facts.journal.escape_debug());
        Finding::danger(
            "durability",
            format!("{says} The mode was changed while the file was in use."),
        )
        .change("PRAGMA journal_mode = WAL;")
    });
    let size = facts.pages.saturating_mul(facts.page_size);
    if size > LARGE {
        let says = format!("The file is {} MiB, which slows down every lock.", size >> 20);
        found.push(
            Finding::note("size", says).change("sqlite3 FILE VACUUM   # while it is not in use"),
        );
    }
    found
}

#[cfg(test)]
mod tests {
    use leasehold_store::findings::Severity::{Danger, Fine, Note, Unknown, Warning};

    use super::*;

    #[test]
    fn filesystems_are_told_apart() {
        for (filesystem, severity) in [
            (Some(Filesystem::Shared("NFS".to_owned())), Danger),
            (Some(Filesystem::Doubtful("FUSE".to_owned())), Danger),
            (Some(Filesystem::InMemory), Note),
            (Some(Filesystem::Overlay), Note),
            (Some(Filesystem::Local("ext4".to_owned())), Fine),
            (None, Unknown),
        ] {
            assert_eq!(judge_filesystem(filesystem).severity, severity);
        }
    }

    #[test]
    fn little_space_and_damage_are_seen() {
        assert_eq!(judge_space(Some(ROOM - 1)).severity, Warning);
        assert_eq!(judge_space(Some(ROOM)).severity, Fine);
        assert_eq!(judge_space(None).severity, Unknown);
        let good = FileFacts {
            journal: "wal".to_owned(),
            integrity: "ok".to_owned(),
            pages: 10,
            page_size: 1024,
        };
        let severities = |facts: &FileFacts| {
            judge_file(facts).iter().map(|found| found.severity).collect::<Vec<_>>()
        };
        assert_eq!(severities(&good), [Fine, Fine]);
        let damaged = FileFacts { integrity: "row 1 missing".to_owned(), ..good.clone() };
        assert_eq!(severities(&damaged), [Danger, Fine]);
        let other = FileFacts { journal: "delete".to_owned(), pages: LARGE / 1024 + 1, ..good };
        assert_eq!(severities(&other), [Fine, Danger, Note]);
    }
}
