//! Tests for peer liveness and the peers' files.

use std::fs::Permissions;
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;

use super::*;

fn directory(root: &Path) -> Arc<Directory> {
    let place = DatabaseFile::prepare(&root.join("l.db")).unwrap();
    Directory::open(&place).unwrap()
}

#[test]
fn a_peer_is_alive_until_it_is_removed_and_leaves_nothing() {
    let root = tempfile::tempdir().unwrap();
    let directory = directory(root.path());
    let mut peer = OwnPeer::new(&directory).unwrap();
    peer.listen(&Arc::new(Mailbox::default())).unwrap();
    let name = peer.name().to_owned();
    assert!(!directory.is_dead(&name));
    assert!(directory.dead().is_empty());
    peer.remove();
    assert_eq!(std::fs::read_dir(&directory.path).unwrap().count(), 0);
}

#[test]
fn an_unlocked_file_is_a_dead_peer_and_a_missing_file_is_not() {
    let root = tempfile::tempdir().unwrap();
    let directory = directory(root.path());
    std::fs::write(directory.path.join("00ff.lock"), "").unwrap();
    assert!(directory.is_dead("00ff"));
    assert!(!directory.is_dead("00fe"));
    assert!(directory.exit_handle("00ff").unwrap().has_come());
    assert!(directory.exit_handle("00fe").is_none());

    let dead = directory.dead();
    assert_eq!(dead.len(), 1);
    for dead in dead {
        directory.remove(&dead.peer);
    }
    assert!(!directory.is_dead("00ff"));
    assert!(directory.dead().is_empty());
}

#[test]
fn the_dead_behind_a_crowd_of_the_living_are_swept_as_well() {
    let root = tempfile::tempdir().unwrap();
    let directory = directory(root.path());
    let _living: Vec<_> =
        (0..=MAX_PEERS_PER_SWEEP).map(|_| OwnPeer::new(&directory).unwrap()).collect();
    // Create more files than one sweep checks. The system may list them in any order.
    for number in 0..MAX_PEERS_PER_SWEEP {
        std::fs::write(directory.path.join(format!("dead{number}.lock")), "").unwrap();
    }
    let (mut swept, mut looks) = (0, 0);
    while swept < MAX_PEERS_PER_SWEEP {
        for dead in directory.dead() {
            directory.remove(&dead.peer);
            swept += 1;
        }
        looks += 1;
        assert!(looks < 10_000, "{swept} of {MAX_PEERS_PER_SWEEP} were found");
    }
}

#[test]
fn the_directory_is_only_for_writers_of_the_database() {
    let shared = if cfg!(target_os = "linux") { 0o2770 } else { 0o770 };
    for (file, expected) in [(0o600, 0o700), (0o660, shared), (0o644, 0o700)] {
        let root = tempfile::tempdir().unwrap();
        let path = root.path().join("l.db");
        DatabaseFile::prepare(&path).unwrap();
        std::fs::set_permissions(&path, Permissions::from_mode(file)).unwrap();
        let directory = Directory::open(&DatabaseFile::prepare(&path).unwrap()).unwrap();
        let mode = std::fs::metadata(&directory.path).unwrap().permissions().mode();
        assert_eq!(mode & 0o7777, expected, "{file:o}");
    }
}

/// Locks must keep working after `chmod -R 755`.
#[test]
fn a_directory_that_others_may_only_read_is_closed_again() {
    let root = tempfile::tempdir().unwrap();
    let place = DatabaseFile::prepare(&root.path().join("l.db")).unwrap();
    let path = Directory::open(&place).unwrap().path.clone();
    for mode in [0o755, 0o710] {
        std::fs::set_permissions(&path, Permissions::from_mode(mode)).unwrap();
        Directory::open(&place).unwrap();
        assert_eq!(std::fs::metadata(&path).unwrap().permissions().mode() & 0o777, 0o700);
    }
}

#[test]
fn a_directory_that_others_may_write_to_is_refused() {
    let root = tempfile::tempdir().unwrap();
    let place = DatabaseFile::prepare(&root.path().join("l.db")).unwrap();
    let planted = root.path().join("l.db-peers");
    std::fs::create_dir(&planted).unwrap();
    for mode in [0o777, 0o730] {
        std::fs::set_permissions(&planted, Permissions::from_mode(mode)).unwrap();
        assert_eq!(Directory::open(&place).unwrap_err().kind, ErrorKind::Denied, "{mode:o}");
    }
    std::fs::set_permissions(&planted, Permissions::from_mode(0o700)).unwrap();
    Directory::open(&place).unwrap();
}

#[test]
#[ignore = "needs root"]
fn a_directory_of_another_user_is_refused() {
    let root = tempfile::tempdir().unwrap();
    let place = DatabaseFile::prepare(&root.path().join("l.db")).unwrap();
    let planted = root.path().join("l.db-peers");
    std::fs::create_dir(&planted).unwrap();
    std::fs::set_permissions(&planted, Permissions::from_mode(0o700)).unwrap();
    std::os::unix::fs::chown(&planted, Some(65534), None).expect("the test runs as root");
    assert_eq!(Directory::open(&place).unwrap_err().kind, ErrorKind::Denied);
}

#[test]
fn sweeps_never_take_a_living_peer() {
    let root = tempfile::tempdir().unwrap();
    let directory = directory(root.path());
    std::thread::scope(|scope| {
        let sweeper = scope.spawn(|| {
            for _ in 0..2000 {
                for dead in directory.dead() {
                    directory.remove(&dead.peer);
                }
            }
        });
        while !sweeper.is_finished() {
            let peer = OwnPeer::new(&directory).unwrap();
            assert!(directory.path.join(format!("{}{LOCK}", peer.name())).exists());
            assert!(!directory.is_dead(peer.name()));
            peer.remove();
        }
    });
}
