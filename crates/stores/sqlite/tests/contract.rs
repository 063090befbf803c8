//! The embedded store, in a file.

use std::fs::{Permissions, set_permissions};
use std::os::unix::fs::{PermissionsExt as _, chown};
use std::process::Command;
use std::sync::Arc;

use futures::future::{BoxFuture, FutureExt};
use leasehold::store::Store;
use leasehold::stores::Sqlite;
use leasehold_contract::{Bench, Link, Reach, Server, worker};
use leasehold_core::Key;
use tempfile::TempDir;

/// The group whose members share the locks, and one of them.
const GROUP: u32 = 64_000;
const MEMBER: u32 = 64_001;

#[derive(Debug)]
pub(crate) struct SqliteBench {
    locks: TempDir,
    /// A directory with a copy of this program, if other users take part.
    program: Option<TempDir>,
}

impl SqliteBench {
    fn url(&self) -> String {
        format!("sqlite:{}", self.file().display())
    }

    fn file(&self) -> std::path::PathBuf {
        self.locks.path().join("locks.db")
    }
}

impl Bench for SqliteBench {
    fn handle(&self) -> Arc<dyn Store> {
        Arc::new(Sqlite::new(&self.url()).expect("a URL"))
    }

    /// Uses the `sqlite3` program, as an administrator would.
    fn sever<'a>(&'a self, key: &'a Key) -> BoxFuture<'a, ()> {
        async move {
            let file = rusqlite::Connection::open(self.file()).expect("opens");
            file.busy_timeout(std::time::Duration::from_secs(30)).expect("waits");
            let ended = file
                .execute("DELETE FROM claims WHERE key = ?1 AND fence IS NOT NULL", [key.as_str()])
                .expect("deletes");
            assert_eq!(ended, 1, "one holder");
        }
        .boxed()
    }

    fn reach(&self) -> Reach {
        Reach::Processes
    }

    fn worker(&self) -> Command {
        worker::command(&self.url())
    }

    /// As root, as another member of the group, and in a PID namespace.
    fn workers(&self) -> Vec<Command> {
        let Some(program) = &self.program else { return vec![self.worker()] };
        let mut member = Command::new("setpriv");
        member.args([format!("--reuid={MEMBER}"), format!("--regid={MEMBER}")]);
        member.arg(format!("--groups={GROUP}"));
        let mut contained = Command::new("setpriv");
        contained.args(["--pdeathsig=KILL", "unshare", "--pid", "--fork", "--kill-child"]);
        let plain = self.worker();
        for worker in [&mut member, &mut contained] {
            worker.arg(program.path().join("worker")).args(plain.get_args()).current_dir("/");
            worker.envs(plain.get_envs().filter_map(|(name, value)| Some((name, value?))));
        }
        vec![plain, member, contained]
    }

    fn server(&self) -> Option<&dyn Server> {
        None
    }

    fn link(&self) -> Option<Box<dyn Link>> {
        None
    }

    fn secret(&self) -> Option<&str> {
        None
    }
}

pub(crate) async fn start() -> SqliteBench {
    SqliteBench { locks: tempfile::tempdir().expect("a directory"), program: None }
}

/// The file is in a directory of the group, and all users may run the program.
async fn start_shared() -> SqliteBench {
    let SqliteBench { locks, .. } = start().await;
    chown(locks.path(), None, Some(GROUP)).expect("the test runs as root");
    set_permissions(locks.path(), Permissions::from_mode(0o2770)).expect("it is ours");
    let copy = tempfile::tempdir().expect("a directory");
    set_permissions(copy.path(), Permissions::from_mode(0o755)).expect("it is ours");
    let program = std::env::current_exe().expect("the program has a path");
    std::fs::copy(program, copy.path().join("worker")).expect("copies the program");
    SqliteBench { locks, program: Some(copy) }
}

#[test]
#[ignore = "needs root"]
fn users_and_containers_in_turmoil_keep_the_rules() {
    leasehold_contract::run("processes_keep_the_rules_under_random_faults", start_shared);
}
