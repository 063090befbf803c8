//! The file: its mode, and its possible defects.

use std::num::NonZeroU32;
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;

use leasehold::store::Store;
use leasehold::stores::Sqlite;
use leasehold::{Error, ErrorKind};
use leasehold_core::{Fences, Renewed};
use leasehold_scenes::node::{Node, TTL, claim, terms};
use leasehold_testbed::{Worker, test_name, worker};

use crate::support::{block_on, mode, open};

async fn refusal(path: &Path) -> Error {
    let store = Sqlite::at(path).unwrap();
    let error = store.open(&terms(TTL)).await.unwrap_err();
    let shown = error.to_string();
    assert!(shown.contains(path.to_str().unwrap()), "names the file: {shown}");
    // Requests without a session fail in the same way.
    assert_eq!(store.keys("").await.unwrap_err().kind(), error.kind());
    error
}

#[test]
fn the_default_files_are_for_this_user_alone() {
    if let Some(state) = worker::task() {
        drop(Sqlite::new("sqlite:").unwrap());
        assert!(!Path::new(&state).exists(), "a constructor does no IO");
        block_on(async {
            let node = Node::new("sqlite:").await;
            node.acquire(&claim("k")).await;
            worker::say("holds");
            assert!(worker::hear().is_none());
        });
        return;
    }
    let root = tempfile::tempdir().unwrap();
    let state = root.path().join("state");
    let task = state.to_str().unwrap();
    let variable = format!("XDG_STATE_HOME={task}");
    let mut other = Worker::start_by(&["env", &variable, &worker::program()], &test_name!(), task);
    assert_eq!(other.line(), "holds");
    for (name, expected) in [
        ("", 0o700),
        ("leasehold", 0o700),
        ("leasehold/leasehold.db-peers", 0o700),
        ("leasehold/leasehold.db", 0o600),
        ("leasehold/leasehold.db-wal", 0o600),
        ("leasehold/leasehold.db-shm", 0o600),
    ] {
        assert_eq!(mode(&state.join(name)), expected, "{name}");
    }
    other.finish();
}

#[tokio::test]
async fn a_missing_directory_is_rejected() {
    let root = tempfile::tempdir().unwrap();
    let directory = root.path().join("app/locks");
    assert_eq!(refusal(&directory.join("l.db")).await.kind(), ErrorKind::Invalid);
    assert!(!root.path().join("app").exists());
    // The target of a link may be a mount that is missing.
    let (link, mount) = (root.path().join("link"), root.path().join("mount"));
    std::os::unix::fs::symlink(&mount, &link).unwrap();
    assert_eq!(refusal(&link.join("l.db")).await.kind(), ErrorKind::Invalid);
    std::fs::create_dir(&mount).unwrap();
    open(&link.join("l.db")).await;
}

/// A new file begins at the clock. Once, the spare fences of holds were seconds ahead of it.
#[tokio::test]
async fn spare_fences_do_not_run_ahead_of_the_clock() {
    let root = tempfile::tempdir().unwrap();
    let (node, hold) = (open(&root.path().join("l.db")).await, claim("k"));
    let mut last = node.acquire(&hold).await;
    for _ in 0..50 {
        let reserved = node.store.reserve(&node.session, &hold, NonZeroU32::MAX).await;
        last = reserved.unwrap().map_or(last, Fences::last);
        let clock = std::time::UNIX_EPOCH.elapsed().unwrap().as_micros();
        assert!(u128::from(last.get()) < clock + 5000, "{last} at {clock}");
    }
}

#[tokio::test]
async fn a_mode_that_somebody_chose_is_kept() {
    let root = tempfile::tempdir().unwrap();
    let file = root.path().join("l.db");
    std::fs::write(&file, "").unwrap();
    std::fs::set_permissions(&file, std::fs::Permissions::from_mode(0o660)).unwrap();
    let _node = open(&file).await;
    assert_eq!(mode(&file), 0o660);
    assert_eq!(mode(&root.path().join("l.db-wal")), 0o660);
    assert_eq!(mode(&root.path().join("l.db-peers")), 0o2770);
}

#[tokio::test]
async fn garbage_is_corrupt_and_stays_as_it_is() {
    let root = tempfile::tempdir().unwrap();
    let file = root.path().join("l.db");
    let garbage = b"this is not a database\n".repeat(1000);
    std::fs::write(&file, &garbage).unwrap();
    let error = refusal(&file).await;
    assert_eq!(error.kind(), ErrorKind::Corrupt);
    // Once, the driver's text was there twice, with and without its code.
    let told = format!("{error:?}");
    assert_eq!(told.matches("file is not a database").count(), 1, "{told}");
    assert_eq!(std::fs::read(&file).unwrap(), garbage);
}

#[tokio::test]
async fn a_damaged_file_is_corrupt() {
    let root = tempfile::tempdir().unwrap();
    let file = root.path().join("l.db");
    make(&file).await;
    // The log is copied into the file. Then everything except the header is overwritten.
    sql(&file, "PRAGMA wal_checkpoint(TRUNCATE)");
    let mut bytes = std::fs::read(&file).unwrap();
    bytes[100..].fill(0xaa);
    std::fs::write(&file, &bytes).unwrap();
    for suffix in ["-wal", "-shm"] {
        let _ = std::fs::remove_file(file.with_file_name(format!("l.db{suffix}")));
    }
    assert_eq!(refusal(&file).await.kind(), ErrorKind::Corrupt);
}

/// Makes a file that was used and has no work left.
async fn make(file: &Path) {
    let node = open(file).await;
    node.store.close(&node.session).await.unwrap();
}

fn sql(file: &Path, text: &str) {
    let conn = rusqlite::Connection::open(file).unwrap();
    conn.busy_timeout(std::time::Duration::from_secs(30)).unwrap();
    let mut statement = conn.prepare(text).unwrap();
    let mut rows = statement.query([]).unwrap();
    while rows.next().unwrap().is_some() {}
}

/// Once, both errors advised to move the file away. Jobs then ran again.
#[tokio::test]
async fn a_newer_layout_is_told_from_a_damaged_one() {
    let root = tempfile::tempdir().unwrap();
    for (number, (changes, says)) in [
        (&["PRAGMA user_version = 5", "DROP TABLE counter"][..], "Upgrade leasehold"),
        (&["DROP TABLE counter"], "is corrupt"),
        (&["DELETE FROM counter"], "is corrupt"),
        (&["PRAGMA user_version = 1", "DROP TABLE counter"], "is corrupt"),
        (&["PRAGMA user_version = -1", "DROP TABLE counter"], "is corrupt"),
    ]
    .into_iter()
    .enumerate()
    {
        let file = root.path().join(format!("{number}.db"));
        let running = open(&file).await;
        for change in changes {
            sql(&file, change);
        }
        for error in [refusal(&file).await, running.try_renew(&[]).await.unwrap_err()] {
            assert_eq!(error.kind(), ErrorKind::Corrupt, "{changes:?}: {error}");
            let said = error.to_string();
            assert!(said.contains(says) && !said.contains("away"), "{changes:?}: {said}");
        }
    }
}

/// Each error names its cure, and the cure works.
#[tokio::test]
async fn a_refused_place_works_after_its_cure() {
    // All files stay until the end, so that no file gets the inode of one that is being closed.
    let all = tempfile::tempdir().unwrap();
    for (fault, says, cure) in [
        ("touch l.db; ln l.db other", "Remove all but one", "rm other"),
        ("ln -s target l.db", "create its target", "touch target"),
        ("ln -s l.db l.db", "form a loop", "ln -sfn target l.db; touch target"),
        ("ln -s elsewhere l.db-wal", "Remove the link", "rm l.db-wal"),
        ("mkdir -m 777 l.db-peers", "Fix its owner and mode", "chmod 700 l.db-peers"),
    ] {
        let root = tempfile::tempdir_in(&all).unwrap().keep();
        let shell = |script: &str| {
            let mut shell = std::process::Command::new("sh");
            assert!(shell.args(["-ec", script]).current_dir(&root).status().unwrap().success());
        };
        let file = root.join("l.db");
        shell(fault);
        let error = refusal(&file).await;
        assert!(error.to_string().contains(says), "{fault}: {error}");
        shell(cure);
        open(&file).await.acquire(&claim("k")).await;
    }
}

#[tokio::test]
async fn another_applications_database_is_left_alone() {
    let root = tempfile::tempdir().unwrap();
    let marked = root.path().join("marked.db");
    sql(&marked, "PRAGMA application_id = 7");
    let unmarked = root.path().join("unmarked.db");
    sql(&unmarked, "CREATE TABLE precious (x)");
    for file in [marked, unmarked] {
        let before = std::fs::read(&file).unwrap();
        assert_eq!(refusal(&file).await.kind(), ErrorKind::Corrupt);
        assert_eq!(std::fs::read(&file).unwrap(), before);
    }
}

#[tokio::test]
async fn a_directory_is_no_file() {
    let root = tempfile::tempdir().unwrap();
    let error = refusal(root.path()).await;
    assert_eq!(error.kind(), ErrorKind::Invalid);
    assert!(error.to_string().contains("directory"), "{error}");
    // Once, the advice was to name a file below the device.
    let error = refusal(Path::new("/dev/null")).await;
    assert!(!error.to_string().contains("/dev/null/"), "{error}");
    // A file is not a directory either.
    let file = root.path().join("f");
    std::fs::write(&file, "").unwrap();
    assert_eq!(refusal(&file.join("l.db")).await.kind(), ErrorKind::Invalid);
}

/// A wait for this lock would never end.
#[tokio::test]
async fn a_path_that_can_never_work_is_final() {
    let root = tempfile::tempdir().unwrap();
    let file = root.path().join("file");
    std::fs::write(&file, "").unwrap();
    let link = root.path().join("circle");
    std::os::unix::fs::symlink(&link, &link).unwrap();
    for path in [
        Path::new("/proc/x.db"),
        Path::new("/proc/deep/x.db"),
        Path::new("/sys/x.db"),
        Path::new("/dev/null"),
        Path::new("/dev/null/x.db"),
        &file.join("x.db"),
        &link,
        &link.join("x.db"),
        &root.path().join("x".repeat(300)),
    ] {
        let error = refusal(path).await;
        assert!(!error.is_transient(), "{}: {:?} {error}", path.display(), error.kind());
    }
}

#[tokio::test]
async fn a_file_removed_in_use_ends_its_sessions_and_fences_grow() {
    let root = tempfile::tempdir().unwrap();
    let file = root.path().join("l.db");
    let mut node = open(&file).await;
    let before = node.acquire(&claim("k")).await;
    for suffix in ["", "-wal", "-shm"] {
        std::fs::remove_file(file.with_file_name(format!("l.db{suffix}"))).unwrap();
    }
    assert_eq!(node.try_renew(&[]).await.unwrap(), Renewed::Ended);
    node.session = node.store.open(&terms(TTL)).await.unwrap();
    assert!(node.acquire(&claim("k")).await > before);
}

#[tokio::test]
async fn a_file_that_stays_locked_is_an_error_that_may_pass() {
    let root = tempfile::tempdir().unwrap();
    let file = root.path().join("l.db");
    make(&file).await;
    let conn = rusqlite::Connection::open(&file).unwrap();
    conn.execute_batch("BEGIN IMMEDIATE").unwrap();
    let store = Sqlite::at(&file).unwrap();
    let error = store.open(&terms(TTL)).await.unwrap_err();
    assert_eq!(error.kind(), ErrorKind::Unavailable, "{error}");
    assert_eq!(error.effect(), leasehold::Effect::None);
    assert!(error.is_transient());
    conn.execute_batch("COMMIT").unwrap();
    store.open(&terms(TTL)).await.unwrap();
}

/// `leasehold run` asks for the lifeline after the grant. Once, this failed if the file was busy at
/// that moment, and the lock was given up.
#[tokio::test]
async fn the_lifeline_does_not_wait_for_a_busy_file() {
    let root = tempfile::tempdir().unwrap();
    let file = root.path().join("l.db");
    let store = Sqlite::at(&file).unwrap();
    assert!(Store::lifeline(&store).await.unwrap().is_none(), "nobody sees this handle yet");
    let session = store.open(&terms(TTL)).await.unwrap();
    let conn = rusqlite::Connection::open(&file).unwrap();
    conn.execute_batch("BEGIN IMMEDIATE").unwrap();
    assert!(Store::lifeline(&store).await.unwrap().is_some());
    conn.execute_batch("COMMIT").unwrap();
    store.close(&session).await.unwrap();
    assert!(Store::lifeline(&store).await.unwrap().is_none(), "the peer has ended");
}

#[test]
#[ignore = "needs root"]
fn a_file_that_this_user_may_not_write_is_a_clear_error() {
    if let Some(directory) = worker::task() {
        for name in ["private.db", "new.db"] {
            let error = block_on(refusal(&Path::new(&directory).join(name)));
            assert_eq!(error.kind(), ErrorKind::Denied, "{name}: {error}");
            assert!(error.to_string().contains("mode"), "{name}: {error}");
        }
        return worker::say("done");
    }
    let root = tempfile::tempdir().unwrap();
    let locks = root.path().join("locks");
    std::fs::create_dir(&locks).unwrap();
    block_on(open(&locks.join("private.db")));
    // Every user may read, but no other user may write.
    for path in [root.path(), &locks] {
        std::fs::set_permissions(path, std::fs::Permissions::from_mode(0o755)).unwrap();
    }
    for suffix in ["", "-wal", "-shm"] {
        let file = locks.join(format!("private.db{suffix}"));
        std::fs::set_permissions(file, std::fs::Permissions::from_mode(0o644)).unwrap();
    }
    // The other user may have no access to the place of this binary.
    let binary = root.path().join("binary");
    std::fs::copy(worker::program(), &binary).unwrap();
    let script = "cd / && exec setpriv --reuid=65534 --regid=65534 --clear-groups \"$0\" \"$@\"";
    let mut other = Worker::start_by(
        &["sh", "-c", script, binary.to_str().unwrap()],
        &test_name!(),
        locks.to_str().unwrap(),
    );
    assert_eq!(other.line(), "done");
    other.finish();
}
