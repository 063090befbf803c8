//! The files of earlier releases, and their processes that still run.

use std::fs::File;
use std::path::{Path, PathBuf};

use leasehold::ErrorKind;
use leasehold_core::{Claim, ClaimId, Left, Note, Place, SessionId};
use leasehold_scenes::node::{Node, TTL, claim, key, store, terms};
use leasehold_testbed::{Worker, test_name, worker};
use rusqlite::Connection;
use rusqlite::types::FromSql;

use crate::support::{block_on, open};

const RELEASES: [&str; 2] = ["2145e984", "22aa289d"];

/// The name of a process of 2145e984 among its peers.
const OLD_PEER: &str = "a2f1552b24cf8030";

/// Copies the file that a release wrote.
fn copy_of(release: &str, root: &Path) -> PathBuf {
    let file = root.join(format!("{release}.db"));
    let kept = format!("{}/../../../tests/formats/{release}/store.db", env!("CARGO_MANIFEST_DIR"));
    std::fs::write(&file, std::fs::read(kept).unwrap()).unwrap();
    // The records must not depend on today's date.
    let keep = "UPDATE records SET lasts = (unixepoch() + 86400) * 1000000";
    Connection::open(&file).unwrap().execute_batch(keep).unwrap();
    file
}

fn beside(file: &Path, suffix: &str) -> PathBuf {
    format!("{}{suffix}", file.display()).into()
}

fn value<T: FromSql>(conn: &Connection, sql: &str) -> T {
    conn.query_row(sql, [], |row| row.get(0)).unwrap()
}

/// A connection to a file whose hold on `held` is of this boot, and lasts.
fn as_if_in_use(file: &Path) -> Connection {
    let conn = Connection::open(file).unwrap();
    conn.busy_timeout(TTL).unwrap();
    let boot = std::fs::read_to_string("/proc/sys/kernel/random/boot_id").unwrap();
    conn.execute("UPDATE counter SET boot = ?1", [boot.trim()]).unwrap();
    conn.execute_batch("UPDATE sessions SET expires = 1 << 62").unwrap();
    conn
}

/// Lets others see a process of 2145e984 alive, until the result is dropped.
fn old_peer(file: &Path) -> File {
    let peers = beside(file, "-peers");
    std::fs::create_dir_all(&peers).unwrap();
    let lock = File::create(peers.join(format!("{OLD_PEER}.lock"))).unwrap();
    lock.lock().unwrap();
    lock
}

async fn assert_done(node: &Node) {
    let done = node.read("job/version").await.written.expect("the record is there");
    assert!(String::from_utf8_lossy(&done.value).contains(r#""done":["v1"]"#));
}

#[tokio::test]
async fn records_fences_and_detached_holds_carry_over() {
    let root = tempfile::tempdir().unwrap();
    let layout = |conn: &Connection| -> (i64, String) {
        let sql = "SELECT group_concat(sql) FROM (SELECT sql FROM sqlite_schema ORDER BY name)";
        (value(conn, "PRAGMA user_version"), value(conn, sql))
    };
    let fresh = root.path().join("fresh.db");
    open(&fresh).await;
    for release in RELEASES {
        let file = copy_of(release, root.path());
        let conn = as_if_in_use(&file);
        // The fences of 2145e984 are an hour ahead of the clock after each boot.
        conn.execute_batch("UPDATE counter SET last = 1 << 52, reserved = 1 << 52").unwrap();
        let id = ClaimId::from_random(value(&conn, "SELECT id FROM claims"));
        let held = Claim::exclusive(id, key("held"), Note::default());
        let session = SessionId::new(&value::<String>(&conn, "SELECT session FROM claims"));
        let fence: i64 = value(&conn, "SELECT fence FROM claims");

        let new = open(&file).await;
        assert_eq!(layout(&conn), layout(&Connection::open(&fresh).unwrap()), "{release}");
        assert_done(&new).await;
        let Place::Refused(ahead) = new.attempt(&claim("held")).await else { panic!("{release}") };
        assert_eq!(ahead.holder.unwrap().fence.unwrap().get(), fence.unsigned_abs());
        let old = Node { store: store(&format!("sqlite:{}", file.display())), session };
        assert!(old.extends(&held).await);
        assert_eq!(old.leave(&held).await, Left::Released);
        assert!(new.acquire(&claim("held")).await.get() > 1 << 52);
    }
}

/// Its fencing tokens would be lower than those of a new process.
#[tokio::test]
async fn a_file_is_not_migrated_while_0_0_1_uses_it() {
    let root = tempfile::tempdir().unwrap();
    let file = copy_of(RELEASES[0], root.path());
    let (conn, peer) = (as_if_in_use(&file), old_peer(&file));
    conn.execute("UPDATE sessions SET detached = 0, peer = ?1", [OLD_PEER]).unwrap();
    let url = format!("sqlite:{}", file.display());
    let error = store(&url).open(&terms(TTL)).await.unwrap_err();
    assert!(error.is_transient() && error.to_string().contains("0.0.1 process"), "{error}");
    assert_eq!(value::<i64>(&conn, "PRAGMA user_version"), 2);

    let last: i64 = value(&conn, "SELECT last FROM counter");
    drop(peer);
    let new = open(&file).await;
    assert_done(&new).await;
    assert!(new.acquire(&claim("held")).await.get() > last.unsigned_abs());
}

/// 22aa289d advised to move the file away.
#[tokio::test]
async fn no_new_file_is_used_beside_a_process_of_layout_2() {
    let root = tempfile::tempdir().unwrap();
    let file = root.path().join("l.db");
    let peer = old_peer(&file);
    let new = store(&format!("sqlite:{}", file.display()));
    assert_eq!(new.open(&terms(TTL)).await.unwrap_err().kind(), ErrorKind::Unavailable);
    drop(peer);
    new.open(&terms(TTL)).await.unwrap();
}

/// A process only appends to the log. So a kill leaves the file and some beginning of the log.
#[tokio::test]
async fn a_migration_that_is_killed_anywhere_loses_nothing() {
    /// The log has a header, and a header before each page.
    const HEADER: usize = 32;
    const FRAME: usize = 24 + 1024;
    let root = tempfile::tempdir().unwrap();
    for release in RELEASES {
        let file = copy_of(release, root.path());
        let before = std::fs::read(&file).unwrap();
        // A reader keeps the log from being copied and from beginning anew.
        let reader = Connection::open(&file).unwrap();
        reader.execute_batch("BEGIN").unwrap();
        let earlier: i64 = value(&reader, "PRAGMA user_version");
        let records: i64 = value(&reader, "SELECT count(*) FROM records");
        store(&format!("sqlite:{}", file.display())).keys("").await.unwrap();
        let log = std::fs::read(beside(&file, "-wal")).unwrap();
        let mut layouts = Vec::new();
        for length in (HEADER..=log.len()).step_by(FRAME / 2) {
            let killed = root.path().join(format!("{release}-{length}.db"));
            std::fs::write(&killed, &before).unwrap();
            std::fs::write(beside(&killed, "-wal"), &log[..length]).unwrap();
            let conn = Connection::open(&killed).unwrap();
            layouts.push(value::<i64>(&conn, "PRAGMA user_version"));
            assert_eq!(value::<i64>(&conn, "SELECT count(*) FROM records"), records);
            assert_done(&open(&killed).await).await;
        }
        layouts.dedup();
        assert_eq!(layouts, [earlier, 4]);
    }
}

#[test]
fn eight_processes_migrate_a_file_together() {
    if let Some(root) = worker::task() {
        worker::say("ready");
        while let Some(release) = worker::hear() {
            block_on(async {
                let node = open(&Path::new(&root).join(format!("{release}.db"))).await;
                assert_done(&node).await;
            });
            worker::say("done");
        }
        return;
    }
    let root = tempfile::tempdir().unwrap();
    let test = test_name!();
    let mut workers = [(); 8].map(|()| Worker::start(&test, root.path().to_str().unwrap()));
    assert!(workers.iter_mut().all(|worker| worker.line() == "ready"));
    for release in RELEASES {
        copy_of(release, root.path());
        for worker in &mut workers {
            worker.send(release);
        }
        assert!(workers.iter_mut().all(|worker| worker.line() == "done"));
    }
    workers.into_iter().for_each(Worker::finish);
}
