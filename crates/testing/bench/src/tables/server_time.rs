//! Measures the server CPU time that one client process costs, for `docs/large-fleets.md`.

use std::time::{Duration, Instant};

use leasehold::store::{Claim, ClaimId, Enter, Place, Renewed, Terms};
use leasehold::{Client, Key, Note};

use crate::cpu;
use crate::effort::Effort;
use crate::subject::{SERVER_STORES, Subject};
use crate::table::{Row, Table, show};

pub(crate) const TABLE: Table = Table {
    name: "server-time",
    title: "Processor time of the server",
    about: "The client is one process that holds 10 keys.",
    columns: &["store", PAIR, RENEWAL],
    stores: SERVER_STORES,
    measure: |sheet, subject, effort| Box::pin(sheet.add(subject.name, rows(subject, effort))),
};

pub(crate) const PAIR: &str = "acquire and release a key, ms";
pub(crate) const RENEWAL: &str = "renew all holds, ms";

const HELD_KEYS: u8 = 10;

async fn rows(subject: &Subject, effort: Effort) -> Vec<Row> {
    let lasts = effort.turn() * 5;
    let client = Client::open(&subject.url).unwrap();
    let store = client.store();
    let terms = Terms { ttl: Duration::from_mins(1), owner: Note::default(), detached: false };
    let session = store.open(&terms).await.unwrap();
    let roll: Vec<Claim> = (0..HELD_KEYS).map(claim).collect();
    for claim in &roll {
        let place = store.enter(&session, claim, Enter::Try).await.unwrap();
        assert!(matches!(place, Place::Held(_)), "{place:?}");
    }
    let other = claim(HELD_KEYS);
    let pair = cost(lasts, async || {
        store.enter(&session, &other, Enter::Try).await.unwrap();
        store.leave(&session, &other).await.unwrap();
    });
    let pair = pair.await;
    let renewal = cost(lasts, async || {
        let renewed = store.renew(&session, &roll).await.unwrap();
        assert_eq!(renewed, Renewed::Extended { lost: Vec::new() });
    });
    let renewal = renewal.await;
    store.close(&session).await.unwrap();
    vec![vec![show(pair), show(renewal)]]
}

fn claim(number: u8) -> Claim {
    let key = Key::new(&format!("fleet/{number}")).unwrap();
    Claim::exclusive(ClaimId::from_random([number; 16]), key, Note::default())
}

/// Returns the servers' CPU time per step in milliseconds, measured for long enough that the
/// clock's resolution is negligible.
async fn cost(lasts: Duration, step: impl AsyncFn()) -> f64 {
    step().await;
    let (before, began, mut times) = (cpu::of_descendants(), Instant::now(), 0_u32);
    while began.elapsed() < lasts {
        step().await;
        times += 1;
    }
    cpu::of_descendants().saturating_sub(before).as_secs_f64() * 1000.0 / f64::from(times)
}
