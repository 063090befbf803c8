//! Tests how much a waiter's lost reservations cost the other users of a rate limit, on a simulated
//! clock.

use std::sync::Arc;
use std::time::Duration;

use leasehold::stores::Memory;
use leasehold::{Away, Client, Limiter, clock};
use leasehold_torture::chaos::{Call, Chaos, Fault};

const TICK: Duration = Duration::from_millis(100);

fn limiter(store: &Chaos, burst: u32) -> Limiter {
    let client = Client::builder().shared_store(Arc::new(store.clone())).build().unwrap();
    client.limiter("k", "10/s", Away::Closed).and_then(|it| it.burst(burst)).unwrap()
}

/// Returns the percentage of the rate that a caller taking single permits gets in one minute, while
/// `waiter` runs.
async fn share_alongside(burst: u32, waiter: impl AsyncFnOnce(Arc<Memory>)) -> u32 {
    clock::simulate();
    let store = Arc::new(Memory::new());
    let cheap = limiter(&Chaos::new(store.clone()), burst);
    cheap.acquire(burst).await.unwrap();
    let mut permits = 0;
    let taking = async {
        for _ in 0..600 {
            // sleep: the clock is simulated.
            tokio::time::sleep(TICK).await;
            while cheap.try_acquire(1).await.unwrap().allowed {
                permits += 1;
            }
        }
    };
    tokio::select! {
        () = taking => {}
        () = waiter(store) => panic!("the waiter has stopped"),
    }
    permits / 6
}

/// Restarts a waiter for the whole burst every `life`, after `delay`.
async fn crash_loop(store: Arc<Memory>, burst: u32, life: Duration, delay: Duration) {
    // sleep: the clock is simulated.
    tokio::time::sleep(delay).await;
    loop {
        let process = Chaos::new(store.clone());
        let _ = tokio::time::timeout(life, limiter(&process, burst).acquire(burst)).await;
        // A killed process cannot return its reservation.
        process.all(Fault::Fail);
    }
}

#[tokio::test(start_paused = true)]
async fn waiters_in_a_crash_loop_leave_others_their_share() {
    for (count, burst, ticks, least) in [
        (1, 600, 20, 99),
        (1, 864_000, 300, 99),
        (1, 30, 35, 45),
        (1, 30, 65, 45),
        (3, 30, 50, 45),
        (4, 30, 70, 30),
    ] {
        let life = TICK * ticks;
        let waiters = async |store: Arc<Memory>| {
            let each =
                (0..count).map(|it| crash_loop(store.clone(), burst, life, life * it / count));
            futures::future::join_all(each).await;
        };
        let share = share_alongside(burst, waiters).await;
        assert!(
            share >= least,
            "{share}% with {count} waiters for {burst} permits that live {life:?}"
        );
    }
}

#[tokio::test(start_paused = true)]
async fn a_waiter_whose_responses_are_lost_leaves_others_half() {
    for fault in [Fault::DropReply, Fault::HoldReply] {
        let unlucky = async |store: Arc<Memory>| {
            let process = Chaos::new(store);
            process.always(Call::Write, fault);
            limiter(&process, 30).acquire(30).await.unwrap();
        };
        let share = share_alongside(30, unlucky).await;
        assert!(share >= 45, "{share}% with {fault:?}");
    }
}
