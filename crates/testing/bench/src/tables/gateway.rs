//! Compares locks through the gateway with empty requests, and with etcd's lock API.

use leasehold_testbed::Etcd;

use crate::cpu::{self, Cost};
use crate::effort::Effort;
use crate::gateway::{Gateway, Requests};
use crate::peers::EtcdLock;
use crate::subject::Subject;
use crate::table::{Row, Sheet, Table, ratio, show};
use crate::turn::{Turn, median};

pub(crate) const TABLE: Table = Table {
    name: "gateway",
    title: "The gateway",
    about: "Callers with keep-alive connections lock and release new keys through a gateway on \
            Redis. It has its default settings, so it checks an access token and records history. \
            They alternate with the same callers sending two empty requests to `/healthz`, and \
            with callers of etcd's lock API over HTTP, each of which reuses one lease. The CPU \
            time is the gateway's.",
    columns: &[
        "requests",
        "callers",
        "pairs/s",
        "empty pairs/s",
        AGAINST_EMPTY,
        "etcd's pairs/s",
        AGAINST_ETCD,
        "CPU per pair, µs",
        "÷ CPU per empty pair",
    ],
    stores: &["redis"],
    measure: |sheet, subject, effort| Box::pin(measure(sheet, subject, effort)),
};

pub(crate) const AGAINST_EMPTY: &str = "÷ empty requests";
pub(crate) const AGAINST_ETCD: &str = "÷ etcd";
pub(crate) const PLAIN: &str = "plain";

async fn measure(sheet: &mut Sheet, subject: &Subject, effort: Effort) {
    let etcd = Etcd::start();
    for (name, requests) in [(PLAIN, Requests::Lock), ("with a `request_id`", Requests::LockWithId)]
    {
        let measuring = async {
            let (gateway, mut rows) = (Gateway::start(&subject.url).await, Vec::new());
            for count in [1, 64] {
                rows.push(row(&gateway, &etcd, requests, count, effort).await);
            }
            rows
        };
        sheet.add(name, measuring).await;
    }
}

async fn row(
    gateway: &Gateway,
    etcd: &Etcd,
    requests: Requests,
    count: usize,
    effort: Effort,
) -> Row {
    let (mut callers, mut peers) = (gateway.callers(count, requests).await, Vec::new());
    for _ in 0..count {
        peers.push(EtcdLock::connect(etcd.ports()[0]).await);
    }
    let mut turn = async |requests: Requests| {
        for caller in &mut callers {
            caller.requests = requests;
        }
        Turn::counted(&mut callers, effort.turn()).await
    };
    let cpu_time = || cpu::of_process(gateway.pid());
    let (mut rounds, mut lock_cost, mut empty_cost) =
        (Vec::new(), Cost::default(), Cost::default());
    for round in 0..=effort.rounds() {
        let start = cpu_time();
        let (locks, lock_pairs) = turn(requests).await;
        // The gateway writes history in the background. That work must not slow down the other
        // turns, and its CPU time belongs to the locks.
        tokio::time::sleep(effort.turn() / 3).await;
        let peer = Turn::of(&mut peers, effort.turn()).await;
        let middle = cpu_time();
        let (empty, empty_pairs) = turn(Requests::Empty).await;
        // The first round warms up.
        if round > 0 {
            lock_cost.add(middle.saturating_sub(start), lock_pairs);
            empty_cost.add(cpu_time().saturating_sub(middle), empty_pairs);
            rounds.push([locks.rate, empty.rate, peer.rate]);
        }
    }
    let [locks, empty, peer] =
        [0, 1, 2].map(|side| rounds.iter().map(|rates| rates[side]).collect::<Vec<_>>());
    let (against_empty, against_peer) = (ratio(&locks, &empty), ratio(&locks, &peer));
    vec![
        count.to_string(),
        show(median(locks)),
        show(median(empty)),
        against_empty,
        show(median(peer)),
        against_peer,
        show(lock_cost.microseconds()),
        show(lock_cost.microseconds() / empty_cost.microseconds()),
    ]
}
