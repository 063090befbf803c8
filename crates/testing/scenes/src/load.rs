//! Clients that lock continuously, for tests in which a server or disk runs out of space.

use std::sync::Arc;
use std::time::Duration;

use leasehold::{Client, Fence, Guard, Lock, Released, clock};
use tokio::sync::{Mutex, watch};
use tokio::task::JoinSet;

use crate::stalls::soon;

const CLIENTS: usize = 24;
/// The number of keys that the clients share.
const KEYS: usize = 4;
const TTL: Duration = Duration::from_secs(18);

/// Clients that each hold their own lock while contending for shared ones.
pub struct Load {
    held: Vec<Guard>,
    turns: Vec<watch::Receiver<u32>>,
    /// Dropping this cancels the tasks.
    _working: JoinSet<()>,
}

impl Load {
    pub async fn start(url: &str) -> Self {
        let resources = [(); KEYS].map(|()| Arc::new(Mutex::new(Fence::new(0))));
        let (mut held, mut turns, mut working) = (Vec::new(), Vec::new(), JoinSet::new());
        for number in 0..CLIENTS {
            let client = Client::builder().url(url).ttl(TTL).build().unwrap();
            let own = client.mutex(format!("own/{number}")).unwrap();
            held.push(soon(own.lock()).await.unwrap());
            let shared = client.mutex(format!("shared/{}", number % KEYS)).unwrap();
            let (told, seen) = watch::channel(0);
            working.spawn(take_turns(shared, Arc::clone(&resources[number % KEYS]), told));
            turns.push(seen);
        }
        let mut load = Self { held, turns, _working: working };
        load.goes_on().await;
        load
    }

    /// Waits until each client has had another turn.
    async fn goes_on(&mut self) {
        for turns in &mut self.turns {
            // The current turn may have started before this call.
            let next = *turns.borrow() + 2;
            soon(turns.wait_for(|now| *now >= next)).await.expect("the client works");
        }
    }

    /// Checks that all holds are renewed for longer than a TTL.
    pub async fn keeps_its_holds(&self) {
        let long = clock::now() + TTL * 2;
        let renewed = async {
            for guard in &self.held {
                while guard.deadline() < long {
                    guard.check().expect("renewed");
                    // sleep: there is no event for a renewal, so the deadline is read again.
                    tokio::time::sleep(Duration::from_millis(20)).await;
                }
            }
        };
        soon(renewed).await;
    }

    /// Checks that all clients still make progress, and stops them.
    pub async fn ends(mut self) {
        self.goes_on().await;
        for guard in self.held {
            assert_eq!(soon(guard.release()).await.unwrap(), Released::Held);
        }
    }
}

/// Locks in a loop, and asserts mutual exclusion and increasing fencing tokens.
async fn take_turns(lock: Lock, resource: Arc<Mutex<Fence>>, turns: watch::Sender<u32>) {
    loop {
        let guard = lock.lock().await.unwrap();
        let mut greatest = resource.try_lock().expect("nobody else holds");
        tokio::task::yield_now().await;
        assert!(guard.fence() > *greatest, "{} after {}", guard.fence(), *greatest);
        *greatest = guard.fence();
        drop(greatest);
        // If the release fails, the lease expires.
        let _ = guard.release().await;
        turns.send_modify(|turns| *turns += 1);
    }
}
