//! The `leasehold doctor` checks for the file and its filesystem.

use std::path::Path;
use std::time::Duration;

use async_trait::async_trait;
use leasehold_store::error::Result;
use leasehold_store::findings::{Examination, Examine, Examined, Finding};
use leasehold_system::files::{self, Facts};
use leasehold_system::filesystem::{self, Filesystem};

use super::command::CommandOptions;
use super::failure::REPAIR_ADVICE;
use super::wire::{FileStatus, Wire};
use super::{POLL_INTERVAL, Sqlite, config};

/// With less free space than this, the log may be unable to grow while a process is reading.
const LOW_SPACE_BYTES: u64 = 16 << 20;
const LARGE_FILE_BYTES: u64 = 256 << 20;

#[async_trait]
impl Examine for Sqlite {
    async fn examine(&self, _ttl: Duration) -> Result<Examination> {
        const ATTEMPT: &str = "check the store";
        let file_status = |wire: &mut Wire, _| {
            wire.ensure_peer()?;
            let is_listening = wire.listen();
            Ok((wire.file_status()?, is_listening))
        };
        let (file_status, is_listening) =
            self.run(CommandOptions::LONG, ATTEMPT, None, file_status).await?;
        let exchange = || self.run(CommandOptions::SHORT, ATTEMPT, None, |_, _| Ok(None));
        let file = Examined::new(self.file.path.display().to_string()).measure(exchange).await?;
        Ok(evaluate(&self.file.path, file, &file_status, is_listening))
    }
}

fn evaluate(
    path: &Path,
    file: Examined,
    file_status: &FileStatus,
    is_listening: bool,
) -> Examination {
    let mut found = Examination::default();
    found.servers.push(file);
    found.add(check_scope(config::path_of("sqlite:").is_ok_and(|default| default == path)));
    found.add(check_filesystem(filesystem::of(path).ok()));
    found.add(check_space(filesystem::free_space(path)));
    found.findings.extend(check_access(path));
    found.findings.extend(check_file(file_status));
    found.add(if is_listening {
        Finding::fine("wake-ups", "Waiters are notified as soon as a lock is free.")
    } else {
        let message = format!(
            "Could not bind a socket next to the file (see the log), so waiters cannot be notified \
             and poll every {POLL_INTERVAL:?} instead. Locks are just as safe as with a socket."
        );
        Finding::note("wake-ups", message)
    });
    found
}

fn check_filesystem(filesystem: Option<Filesystem>) -> Finding {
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

fn check_space(free: Option<u64>) -> Finding {
    match free {
        None => Finding::unknown(
            "space",
            "The system does not report how much space is left for the file.",
        ),
        Some(free) if free < LOW_SPACE_BYTES => Finding::warning(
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
fn check_access(path: &Path) -> Vec<Finding> {
    if !files::HAVE_MODES {
        let message = "The access control lists on the file and its directory determine which \
                    users can release or forge locks. leasehold does not read them, so check them \
                    with `icacls`.";
        return vec![Finding::unknown("access", message)];
    }
    let mut found = Vec::new();
    let directory = path.parent().unwrap_or(Path::new("/"));
    let (Ok(file), Ok(parent)) = (Facts::at(path), Facts::at(directory)) else {
        let message = "Could not read the permissions, so it is unknown which users can write to \
                    the file.";
        return vec![Finding::unknown("access", message)];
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
        let message = format!("Only {who} and root can write to the file.");
        found.push(Finding::fine("access", message));
    }
    found
}

fn check_scope(default: bool) -> Finding {
    const REACH: &str = "Locks only coordinate processes that use this file on this machine.";
    if default {
        let message = format!(
            "{REACH} This is the per-user default store. Other users, including root's cron jobs, \
             have their own files, so these locks do not block them."
        );
        return Finding::note("reach", message)
            .change("to share locks between users: --system, or the same --store for all of them");
    }
    Finding::note("reach", REACH)
}

fn check_file(file_status: &FileStatus) -> Vec<Finding> {
    let mut found = vec![if file_status.integrity == "ok" {
        Finding::fine("integrity", "SQLite's quick check found no corruption.")
    } else {
        Finding::danger(
            "integrity",
            format!("The file is corrupt: {}.", file_status.integrity.escape_debug()),
        )
        .change(REPAIR_ADVICE)
    }];
    found.push(if file_status.journal == "wal" {
        Finding::fine(
            "durability",
            "The journal is in WAL mode, and fencing tokens are reserved by synced commits. A \
             power failure therefore stops every holder, and never makes a token go backward.",
        )
    } else {
        let message =
            format!("The journal mode is {} instead of WAL.", file_status.journal.escape_debug());
        Finding::danger(
            "durability",
            format!("{message} The mode was changed while the file was in use."),
        )
        .change("PRAGMA journal_mode = WAL;")
    });
    let size = file_status.pages.saturating_mul(file_status.page_size);
    if size > LARGE_FILE_BYTES {
        let message = format!("The file is {} MiB, which slows down every lock.", size >> 20);
        found.push(
            Finding::note("size", message).change("sqlite3 FILE VACUUM   # while it is not in use"),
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
            assert_eq!(check_filesystem(filesystem).severity, severity);
        }
    }

    #[test]
    fn little_space_and_damage_are_seen() {
        assert_eq!(check_space(Some(LOW_SPACE_BYTES - 1)).severity, Warning);
        assert_eq!(check_space(Some(LOW_SPACE_BYTES)).severity, Fine);
        assert_eq!(check_space(None).severity, Unknown);
        let good = FileStatus {
            journal: "wal".to_owned(),
            integrity: "ok".to_owned(),
            pages: 10,
            page_size: 1024,
        };
        let severities = |file_status: &FileStatus| {
            check_file(file_status).iter().map(|found| found.severity).collect::<Vec<_>>()
        };
        assert_eq!(severities(&good), [Fine, Fine]);
        let damaged = FileStatus { integrity: "row 1 missing".to_owned(), ..good.clone() };
        assert_eq!(severities(&damaged), [Danger, Fine]);
        let other =
            FileStatus { journal: "delete".to_owned(), pages: LARGE_FILE_BYTES / 1024 + 1, ..good };
        assert_eq!(severities(&other), [Fine, Danger, Note]);
    }
}
