//! A slow write, and the reads by which the store gives the write up.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use leasehold::store::{Enter, Provided, Record, Store};
use leasehold_core::register::IDLE;
use leasehold_register::{
    MemoryRegister, Register, RegisterStore, ServerTime, Stored, Swapped, Value,
};

use self::Event::{Arrival, CleanUp, Crowd, Own, Rival};
use crate::faulty::{Fault, Faulty};
use crate::process::{Process, TTL, claim, key, pass, server};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Event {
    /// Our slow write reaches the server. Its answer stays under way.
    Arrival,
    /// We write the record.
    Own,
    /// The rival writes the record.
    Rival,
    /// So many others write that the register forgets all earlier nonces. They draw no fence.
    Crowd,
    /// The register becomes idle, is deleted, and is created again.
    CleanUp,
}

struct Scene {
    server: MemoryRegister,
    we: Process,
    rival: Process,
    /// The register after each event.
    versions: Vec<Stored<u64>>,
    /// The answer to the slow write, once it has arrived.
    answer: Option<Swapped<u64>>,
}

/// Another process, whose server has the same clock.
async fn beside(we: &Process, server: &MemoryRegister) -> Process {
    let mut connection = Faulty::new(server);
    connection.shift = Arc::clone(&we.store.register().shift);
    Process::over(connection).await
}

/// Reads the record, and replaces it by a write with this fault.
async fn replace(store: RegisterStore<Faulty>, fault: Option<Fault>) -> bool {
    let version = store.read(&key("k")).await.unwrap().written.map(|it| it.version);
    store.register().planned.lock().extend(fault);
    let record = Record::new(b"x", TTL).unwrap();
    store.write(&key("k"), Provided::Unchanged(version), &record).await.unwrap()
}

async fn stored(server: &MemoryRegister) -> Stored<u64> {
    server.read(&key("k")).await.unwrap().stored.unwrap()
}

impl Scene {
    async fn play(&mut self, events: &[Event]) {
        for event in events {
            match event {
                Arrival => self.answer = Some(arrive(&self.we, &self.server).await),
                Own => assert!(replace(self.we.store.clone(), None).await),
                Rival => assert!(replace(self.rival.store.clone(), None).await),
                Crowd => {
                    for _ in 0..16 {
                        let other = beside(&self.we, &self.server).await;
                        other.store.leave(&other.session, &claim("k")).await.unwrap();
                    }
                }
                CleanUp => self.clean_up().await,
            }
            self.versions.push(stored(&self.server).await);
        }
    }

    async fn clean_up(&self) {
        let idle = (TTL + IDLE).as_micros().try_into().unwrap();
        self.we.store.register().shift.fetch_add(idle, Ordering::Relaxed);
        self.server.delete(&key("k"), &stored(&self.server).await.version).await.unwrap();
        // A creation is a write of its own, and only this write gets through.
        let other = beside(&self.we, &self.server).await;
        other.store.register().planned.lock().extend([Fault::Denied, Fault::Repeated]);
        other.store.enter(&other.session, &claim("k"), Enter::Try).await.unwrap_err();
    }
}

async fn arrive(we: &Process, server: &MemoryRegister) -> Swapped<u64> {
    let write = we.store.register().hanging.lock().pop().unwrap();
    let value = Value::new(&write.text, ServerTime(0));
    let answer = server.swap(&key("k"), write.expected.as_ref(), value).await.unwrap();
    we.store.register().hanging.lock().push(write);
    answer
}

/// Whether the store gives up a slow write of the record, when a read shows the register after the
/// event number `shown`. Panics if such a write was applied, or could still be applied.
async fn gives_up(before: &[Event], meanwhile: &[Event], shown: usize) -> bool {
    let server = server();
    let we = Process::on(&server).await;
    let rival = beside(&we, &server).await;
    let mut scene = Scene { server, we, rival, versions: Vec::new(), answer: None };
    scene.play(before).await;
    let writing = tokio::spawn(replace(scene.we.store.clone(), Some(Fault::Hangs)));
    pass(Duration::from_millis(1)).await;
    scene.play(meanwhile).await;
    // The read cannot show this arrival, so the arrival also stands for any later moment.
    if scene.answer.is_none() {
        scene.play(&[Arrival]).await;
    }
    let connection = scene.we.store.register();
    *connection.replica.lock() = Some(scene.versions[shown].clone());
    pass(Duration::from_millis(300)).await;
    assert!(connection.replica.lock().is_none(), "the store reads");

    let is_applied = matches!(scene.answer, Some(Swapped::Written { .. }));
    let write = connection.hanging.lock().pop().unwrap();
    let is_given_up = write.answer.send(scene.answer.unwrap()).is_err();
    let is_written = writing.await.unwrap();
    assert!(!is_applied || (is_written && !is_given_up), "{before:?}, {meanwhile:?}, {shown}");
    is_given_up
}

/// Each order of up to three different events, with a read of each version.
#[tokio::test(start_paused = true)]
async fn no_order_of_events_applies_a_write_that_was_given_up() {
    for before in [&[Own, Rival, Rival][..], &[Rival, CleanUp]] {
        let mut orders = vec![Vec::new()];
        while let Some(order) = orders.pop() {
            for shown in 0..before.len() + order.len() {
                gives_up(before, &order, shown).await;
            }
            for next in [Arrival, Rival, Crowd, CleanUp] {
                if order.len() < 3 && !order.contains(&next) {
                    orders.push([&order[..], &[next]].concat());
                }
            }
        }
    }
}

#[tokio::test(start_paused = true)]
async fn a_write_that_lost_its_race_is_given_up() {
    for before in [&[Own][..], &[Rival], &[Rival, Crowd], &[Rival, CleanUp]] {
        assert!(gives_up(before, &[Rival], before.len()).await, "{before:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_stale_read_gives_no_write_up() {
    for last in [Rival, Crowd, CleanUp] {
        assert!(!gives_up(&[Rival, last], &[], 0).await, "{last:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_write_that_others_followed_is_not_given_up() {
    for next in [Rival, Crowd, CleanUp] {
        assert!(!gives_up(&[Rival], &[Arrival, next, Rival], 3).await, "{next:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_slow_renewal_is_repeated_only_after_another_write() {
    let server = server();
    let (we, hold) = (Process::on(&server).await, claim("k"));
    we.pair("k").await;
    let stale = stored(&server).await;
    we.tries(&hold).await.unwrap();
    let connection = we.store.register();
    connection.planned.lock().push(Fault::Hangs);
    *connection.replica.lock() = Some(stale);
    let meanwhile = async {
        pass(TTL / 10).await;
        assert!(!connection.hanging.lock()[0].answer.is_closed());
        Process::on(&server).await.enter(&claim("k"), Enter::Wait).await;
    };
    let (renewed, ()) = tokio::join!(tokio::time::timeout(TTL / 5, we.renews(&hold)), meanwhile);
    assert_eq!(renewed, Ok(true));
}
