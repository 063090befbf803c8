//! A model of the doorbell of PostgreSQL (`stores/postgres/src/doorbell.sql`): one release and the
//! waiter behind it, in every order of their steps. A wake-up grants nothing, so the only breach is
//! a waiter that never learns of its grant.

/// A step of the waiter, in the order of `leasehold.await_turn`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Waiter {
    TakeEar,
    /// The wait may end at any time: by the bell, by its time limit, or by a stranger.
    ReadRow,
    DropEar,
    /// This waits while the release has the lock of the key.
    AwaitKey,
}

/// A step of the release, in the order of `leasehold.hand_over`.
#[derive(Debug, Clone, Copy)]
enum Release {
    LockKey,
    NotifyWithoutEar,
    Commit,
}

#[derive(Debug, Clone, Copy, Default)]
#[expect(clippy::struct_excessive_bools, reason = "each is a fact of its own")]
struct World {
    is_locked: bool,
    has_ear: bool,
    is_granted: bool,
    is_told: bool,
}

fn loses_a_wake_up(world: World, waiter: &[Waiter], release: &[Release]) -> bool {
    let after_waiter = waiter.split_first().and_then(|(step, rest)| {
        let next = match step {
            Waiter::TakeEar => World { has_ear: true, ..world },
            Waiter::ReadRow => World { is_told: world.is_told || world.is_granted, ..world },
            Waiter::DropEar => World { has_ear: false, ..world },
            Waiter::AwaitKey => Some(world).filter(|world| !world.is_locked)?,
        };
        Some(loses_a_wake_up(next, rest, release))
    });
    let after_release = release.split_first().map(|(step, rest)| {
        let next = match step {
            Release::LockKey => World { is_locked: true, ..world },
            Release::NotifyWithoutEar => World { is_told: !world.has_ear, ..world },
            Release::Commit => World { is_locked: false, is_granted: true, ..world },
        };
        loses_a_wake_up(next, waiter, rest)
    });
    match (after_waiter, after_release) {
        (None, None) => !world.is_told,
        _ => after_waiter == Some(true) || after_release == Some(true),
    }
}

#[test]
fn no_wake_up_is_lost_and_each_step_is_necessary() {
    use Waiter::{AwaitKey, DropEar, ReadRow, TakeEar};
    let release = [Release::LockKey, Release::NotifyWithoutEar, Release::Commit];
    let loses = |waiter: &[Waiter]| loses_a_wake_up(World::default(), waiter, &release);
    assert!(!loses(&[TakeEar, ReadRow, DropEar, AwaitKey, ReadRow]));
    assert!(loses(&[TakeEar, ReadRow, DropEar, ReadRow]));
    assert!(loses(&[TakeEar, ReadRow, DropEar, AwaitKey]));
    assert!(loses(&[TakeEar, ReadRow, AwaitKey, ReadRow, DropEar]));
}
