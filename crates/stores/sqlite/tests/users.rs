//! Several users that share locks through a group. Each user notices the end of the others'
//! processes, with any umask.

use std::fs::{Permissions, create_dir, set_permissions};
use std::os::unix::fs::PermissionsExt as _;
use std::os::unix::fs::{MetadataExt as _, chown};
use std::path::{Path, PathBuf};
use std::process::Command;

use leasehold::fence::SqliteLedger;
use leasehold::store::Store;
use leasehold::stores::Sqlite;
use leasehold_scenes::node::{TTL, claim, terms};
use leasehold_testbed::{Worker, test_name, worker};

use crate::support::{block_on, hold_in_a_worker, mode, open};

const GROUP: u32 = 64_000;
const ALICE: u32 = 64_001;
const BOB: u32 = 64_002;

/// A directory that other users can reach, with a copy of this binary that they may run.
struct Shared {
    root: tempfile::TempDir,
    locks: PathBuf,
}

impl Shared {
    fn new(mode: u32) -> Self {
        let root = tempfile::tempdir().unwrap();
        set_permissions(root.path(), Permissions::from_mode(0o755)).unwrap();
        std::fs::copy(worker::program(), root.path().join("binary")).unwrap();
        let locks = root.path().join("locks");
        create_dir(&locks).unwrap();
        chown(&locks, Some(0), Some(GROUP)).expect("the test runs as root");
        set_permissions(&locks, Permissions::from_mode(mode)).unwrap();
        Self { root, locks }
    }

    fn file(&self) -> PathBuf {
        self.locks.join("l.db")
    }

    /// Runs `test` as a user of the group. The umask of this user lets nobody else read its files.
    fn start(&self, user: u32, test: &str, task: &str) -> Worker {
        let ids = format!("--reuid={user} --regid={user} --groups={GROUP}");
        let script = format!("umask 077 && cd / && exec setpriv {ids} \"$0\" \"$@\"");
        let binary = self.root.path().join("binary");
        Worker::start_by(&["sh", "-c", &script, binary.to_str().unwrap()], test, task)
    }
}

fn is_of_the_group(path: &Path) -> bool {
    std::fs::metadata(path).unwrap().gid() == GROUP
}

/// Acts as a user: holds `k`, or waits for it behind another user.
fn act(task: &str) {
    let (verb, file) = task.split_once(' ').unwrap();
    if verb == "hold" {
        return hold_in_a_worker(file, TTL, false);
    }
    block_on(async {
        let node = open(file.as_ref()).await;
        let claim = claim("k");
        node.waits(&claim).await;
        worker::say("waits");
        node.wait(&claim).await;
        worker::say("holds");
        assert!(worker::hear().is_none());
    });
}

fn the_end_of_one_is_seen_by_another(shared: &Shared, test: &str) {
    let file = shared.file();
    let mut alice = shared.start(ALICE, test, &format!("hold {}", file.display()));
    alice.line();
    let mut bob = shared.start(BOB, test, &format!("wait {}", file.display()));
    assert_eq!(bob.line(), "waits");
    for suffix in ["", "-wal", "-shm", "-peers"] {
        assert!(is_of_the_group(&shared.locks.join(format!("l.db{suffix}"))), "{suffix}");
    }
    assert_eq!(mode(&shared.locks.join("l.db-peers")), 0o2770);
    for entry in std::fs::read_dir(shared.locks.join("l.db-peers")).unwrap() {
        let path = entry.unwrap().path();
        assert_eq!(mode(&path), 0o666, "{}", path.display());
    }
    alice.kill();
    assert_eq!(bob.line(), "holds", "long before the TTL ends");
    bob.finish();
}

#[test]
#[ignore = "needs root"]
fn a_group_that_shares_a_directory_shares_its_locks() {
    if let Some(task) = worker::task() {
        return act(&task);
    }
    let shared = Shared::new(0o2770);
    let test = &test_name!();
    the_end_of_one_is_seen_by_another(&shared, test);
    assert_eq!(mode(&shared.file()), 0o660);
}

/// The same as after `install -m 660 -g GROUP /dev/null l.db`. New files get the group of the user
/// that makes them.
#[test]
#[ignore = "needs root"]
fn a_group_that_shares_a_file_shares_its_locks() {
    if let Some(task) = worker::task() {
        return act(&task);
    }
    let shared = Shared::new(0o770);
    std::fs::write(shared.file(), "").unwrap();
    chown(shared.file(), Some(0), Some(GROUP)).unwrap();
    set_permissions(shared.file(), Permissions::from_mode(0o660)).unwrap();
    let test = &test_name!();
    the_end_of_one_is_seen_by_another(&shared, test);
}

/// Once, the user could not enter the directory that root had made, and did not see root's
/// processes end. After a boot, a file that was left of them kept the user from all locks.
#[test]
#[ignore = "needs root"]
fn root_can_use_the_file_of_a_user() {
    if let Some(task) = worker::task() {
        return act(&task);
    }
    let (shared, test) = (Shared::new(0o700), &test_name!());
    let file = shared.file();
    std::fs::write(&file, "").unwrap();
    set_permissions(&file, Permissions::from_mode(0o600)).unwrap();
    for path in [&shared.locks, &file] {
        chown(path, Some(ALICE), Some(ALICE)).unwrap();
    }
    let mut root = Worker::start(test, &format!("hold {}", file.display()));
    root.line();
    let mut alice = shared.start(ALICE, test, &format!("wait {}", file.display()));
    assert_eq!(alice.line(), "waits");
    root.kill();
    assert_eq!(alice.line(), "holds", "long before the TTL ends");
    alice.finish();
}

/// With `sudo -E`, root has the home of a user. Once, root made the default store there for itself,
/// and the user could not lock any more.
#[test]
#[ignore = "needs root"]
fn root_makes_no_default_store_in_the_home_of_a_user() {
    if worker::task().is_some() {
        let opened = block_on(Sqlite::new("sqlite:").unwrap().open(&terms(TTL))).map(drop);
        let ledger = SqliteLedger::open(&SqliteLedger::default_path().unwrap()).map(drop);
        return worker::say(&format!(
            "{:?}",
            [opened, ledger].map(|it| it.map_err(|it| it.to_string()))
        ));
    }
    let (home, test) = (tempfile::tempdir().unwrap(), test_name!());
    let (home_of, sudo) = (format!("HOME={}", home.path().display()), format!("SUDO_UID={ALICE}"));
    let start = || {
        Worker::start_by(
            &["env", "-u", "XDG_STATE_HOME", &home_of, &sudo, &worker::program()],
            &test,
            "open",
        )
    };
    chown(home.path(), Some(ALICE), None).expect("the test runs as root");
    let said = start().line();
    assert_eq!(said.matches("--system").count(), 2, "{said}");
    assert_eq!(std::fs::read_dir(home.path()).unwrap().count(), 0);
    chown(home.path(), Some(0), None).unwrap();
    let said = start().line();
    assert_eq!(said, "[Ok(()), Ok(())]");
}

/// Every user may read a file that was made with `touch`. A user that could also read the files
/// beside it could hold a lock there. This lock could stop all users, or make a dead process look
/// alive.
#[test]
#[ignore = "needs root"]
fn a_reader_of_the_file_can_lock_nothing_beside_it() {
    const NOBODY: [&str; 3] = ["--reuid=65534", "--regid=65534", "--clear-groups"];
    let shared = Shared::new(0o755);
    std::fs::write(shared.file(), "").unwrap();
    set_permissions(shared.file(), Permissions::from_mode(0o644)).unwrap();
    let _node = block_on(open(&shared.file()));
    for (suffix, expected) in [("", true), ("-shm", false), ("-peers", false)] {
        let path = shared.locks.join(format!("l.db{suffix}"));
        let reads = Command::new("setpriv").args(NOBODY).args(["test", "-r"]).arg(&path).status();
        assert_eq!(reads.unwrap().success(), expected, "{}", path.display());
    }
}
