//! The work of a fleet, and all that its clients can learn about it.

use std::collections::BTreeSet;
use std::time::Duration;

use leasehold::{Away, Begin, Client, Error, Fence, Key, PauseEnd, Schedule};

const RATE: &str = "10/1000h";
const KINDS: [&str; 8] = ["job", "failed", "paused", "id", "slots", "rate", "deploy", "office"];

/// An index of [`KINDS`], and a number for the key.
pub(super) type Work = (usize, usize);
pub(super) const JOB: usize = 0;
pub(super) const ID: usize = 3;

pub(super) fn client(url: &str) -> Client {
    Client::builder().url(url).history(false).build().unwrap()
}

/// Some keys are too long for the name of their history, and some choose their shard by braces.
fn key((kind, number): Work) -> String {
    let tail = ["", "/{tag}", &"x".repeat(220)][number % 3].to_owned();
    format!("{}/{number}{tail}", KINDS[kind])
}

/// Each `round` leaves other records.
pub(super) async fn work(url: &str, all: &[Work], round: u32) {
    // sleep: the clock is simulated, and two fleets never begin in the same millisecond.
    tokio::time::sleep(Duration::from_secs(1)).await;
    let client = Client::builder().url(url).history(true).build().unwrap();
    for work in all {
        let key = &*key(*work);
        match KINDS[work.0] {
            "id" => {
                let id = client.idempotency_key(key).unwrap();
                id.run(async |_| Ok::<_, Error>(format!("{url} {round}"))).await.unwrap();
            }
            "slots" => client.slots(key).unwrap().set(round).await.unwrap(),
            "rate" => {
                client.limiter(key, RATE, Away::Closed).unwrap().try_acquire(1).await.unwrap();
            }
            "deploy" => {
                let lock = client.mutex(key).unwrap().newest_wins(Some(round.into())).unwrap();
                lock.lock().await.unwrap().release().await.unwrap();
            }
            "office" => {
                let leader = client.election(key).unwrap().try_campaign("me").await.unwrap();
                leader.unwrap().resign().await.unwrap();
            }
            kind => {
                let job = client.job(key, Schedule::version(&round.to_string()).unwrap()).unwrap();
                if let Begin::Turn(turn) = job.begin().await.unwrap() {
                    turn.end(kind != "failed", None).await.unwrap();
                }
                if kind == "paused" {
                    client.pause_job(key, "me", url, PauseEnd::Never).await.unwrap();
                }
            }
        }
    }
    client.flush_job_list().await;
    client.close().await.unwrap();
    // sleep: the clock is simulated, and the last reports are written in the background.
    tokio::time::sleep(Duration::from_secs(10)).await;
}

/// The answers about the lists, and about the keys of this work. An unused key adds nothing.
pub(super) async fn view(url: &str, all: &[Work]) -> BTreeSet<String> {
    let (client, mut seen) = (client(url), BTreeSet::new());
    let jobs = client.job_list("").await.unwrap();
    assert_eq!(jobs.gaps, [], "{url}");
    seen.extend(jobs.found.iter().map(|it| format!("{} {:?} {:?}", it.key, it.last, it.pause)));
    seen.extend(client.offices().await.unwrap().iter().map(Key::to_string));
    seen.extend(client.experiences("").await.unwrap().iter().map(|it| format!("{it:?}")));
    let incidents = client.reported_incidents().await.unwrap();
    for incident in incidents.list {
        assert!(seen.insert(format!("{incident:?}")), "{incident:?} is listed twice");
    }
    seen.extend(incidents.actions.iter().map(|action| format!("{action:?}")));
    for work in all {
        let key = &*key(*work);
        let answer = match KINDS[work.0] {
            "id" => {
                let id = client.idempotency_key(key).unwrap();
                id.run(async |_| Err::<String, Box<dyn std::error::Error>>("new".into())).await.ok()
            }
            "slots" => client.slots(key).unwrap().get().await.unwrap().map(|it| it.to_string()),
            "rate" => {
                let limiter = client.limiter(key, RATE, Away::Closed).unwrap();
                let left = limiter.peek().await.unwrap().remaining;
                (left < 10).then(|| left.to_string())
            }
            _ => {
                let greatest = client.greatest_sequence(&Key::new(key).unwrap()).await.unwrap();
                greatest.map(|it| it.to_string())
            }
        };
        seen.extend(answer.map(|answer| format!("{key}: {answer}")));
        let holds = client.history(key).await.unwrap().holds;
        seen.extend(holds.iter().map(|hold| format!("history of {key}: {hold:?}")));
    }
    client.close().await.unwrap();
    seen
}

/// New fencing tokens of keys at all shards.
pub(super) async fn fences(url: &str) -> BTreeSet<Fence> {
    let (client, mut all) = (client(url), BTreeSet::new());
    for key in ["k", "l", "m", "n", "o", "p"] {
        all.insert(client.mutex(key).unwrap().lock().await.unwrap().fence());
    }
    client.close().await.unwrap();
    all
}
