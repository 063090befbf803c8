//! The contract suite on `az://`, with a prefix for each case.

use std::process::Command;
use std::sync::Arc;

use futures::future::{BoxFuture, FutureExt as _};
use leasehold::store::Store;
use leasehold_contract::{
    Bench, CASES, Link, Proxied, Reach, Server, essential_cases, run_each, worker,
};
use leasehold_core::Key;
use leasehold_s3::S3;
use leasehold_testbed::{Azurite, Proxy};

/// Opens a URL. One of Azure has no login, so it gets the key of the emulator.
pub(crate) fn connect(url: &str) -> leasehold::Result<Arc<dyn Store>> {
    if !url.starts_with("az://") {
        return leasehold::stores::connect(url);
    }
    Ok(Arc::new(S3::new(crate::mock::bucket(url, &[("AZURE_STORAGE_KEY", Azurite::KEY)]))))
}

#[derive(Debug)]
struct Prefix {
    port: u16,
    name: String,
}

impl Bench for Prefix {
    fn handle(&self) -> Arc<dyn Store> {
        connect(&Azurite::url(&self.name, self.port)).unwrap()
    }

    fn sever<'a>(&'a self, key: &'a Key) -> BoxFuture<'a, ()> {
        async move {
            let store = self.handle();
            for holder in store.inspect(key).await.unwrap().holders {
                store.revoke(key, &holder.claim.unwrap()).await.unwrap();
            }
        }
        .boxed()
    }

    fn reach(&self) -> Reach {
        Reach::Processes
    }

    fn worker(&self) -> Command {
        worker::command(&Azurite::url(&self.name, self.port))
    }

    /// The emulator forgets acknowledged writes in a crash, so no case stops it.
    fn server(&self) -> Option<&dyn Server> {
        None
    }

    fn link(&self) -> Option<Box<dyn Link>> {
        let proxy = Proxy::before(self.port);
        let url = Azurite::url(&self.name, proxy.port());
        let of_worker = url.clone();
        let link = Proxied::new(vec![proxy], move || worker::command(&of_worker));
        Some(Box::new(link.with_handle(move || connect(&url).unwrap())))
    }

    fn secret(&self) -> Option<&str> {
        Some(Azurite::KEY)
    }
}

fn run(cases: impl Iterator<Item = &'static str>, at_once: usize) {
    let server = Azurite::start();
    let name = || leasehold_store::random::token().unwrap();
    run_each(cases, at_once, async || Prefix { port: server.port(), name: name() });
}

/// The essential cases that keep the emulator busy for long.
const COSTLY: [&str; 8] = [
    "a_distant_holder_survives_many_nearby_waiters",
    "a_hundred_contenders_hold_one_at_a_time",
    "keys_with_special_characters_are_distinct",
    "keys_are_listed_by_literal_prefix",
    "only_one_of_many_clients_runs_the_job",
    "processes_keep_the_rules_under_random_faults",
    "random_operations_match_the_reference_model",
    "rule_5_fences_increase_across_handoffs",
];

fn cheap_cases() -> impl Iterator<Item = &'static str> {
    essential_cases().filter(|case| !COSTLY.contains(case))
}

#[test]
fn exclusion_holds_in_the_essential_cases() {
    run(cheap_cases(), 4);
}

/// All other cases, in parts that end within the time of a test.
mod nightly {
    use super::{CASES, cheap_cases, run};

    /// These cases need all that the emulator can do, so nothing runs beside them.
    const HEAVY: [&str; 4] = [
        "a_distant_holder_survives_many_nearby_waiters",
        "contention_is_not_mistaken_for_an_outage",
        "a_guard_outlives_its_ttl_and_renewals_are_shared",
        "five_thousand_keys_at_once",
    ];

    #[test]
    fn exclusion_holds_under_heavy_load_on_one_key() {
        run(HEAVY.into_iter().take(2), 1);
    }

    #[test]
    fn exclusion_holds_under_heavy_load_on_many_keys() {
        run(HEAVY.into_iter().skip(2), 1);
    }

    fn part(number: usize) {
        let all = CASES.iter().map(|case| case.name).filter(|case| !HEAVY.contains(case));
        run(all.filter(|case| cheap_cases().all(|it| it != *case)).skip(number).step_by(3), 4);
    }

    #[test]
    fn exclusion_and_the_first_part_of_the_cases_hold() {
        part(0);
    }

    #[test]
    fn exclusion_and_the_second_part_of_the_cases_hold() {
        part(1);
    }

    #[test]
    fn exclusion_and_the_third_part_of_the_cases_hold() {
        part(2);
    }
}
