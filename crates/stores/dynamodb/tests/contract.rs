//! The contract suite, with a table for each case.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use leasehold_contract::{Link, Server, essential_cases, run_each};
use leasehold_core::Key;
use leasehold_scenes::service::{Service, ServiceBench, link_to, revoke_holders};
use leasehold_testbed::Dynalite;

#[derive(Debug)]
pub(crate) struct CaseTable(Arc<Dynalite>, String);

impl CaseTable {
    fn at(server: &Arc<Dynalite>) -> ServiceBench<Self> {
        static NEXT: AtomicUsize = AtomicUsize::new(0);
        let name = format!("case-{}", NEXT.fetch_add(1, Ordering::Relaxed));
        server.create_table(&name, &[("key", "S")]);
        ServiceBench(Self(Arc::clone(server), name))
    }
}

impl Service for CaseTable {
    fn url(&self) -> String {
        Dynalite::url_of(&self.1, self.0.port())
    }

    fn sever(&self, key: &Key) {
        revoke_holders(&self.url(), key);
    }

    fn link(&self) -> Option<Box<dyn Link>> {
        Some(link_to(&[self.0.port()], |near| Dynalite::url_of(&self.1, near[0])))
    }
}

impl Server for CaseTable {
    fn freeze(&self) {
        self.0.server().pause();
    }

    fn thaw(&self) {
        self.0.server().resume();
    }

    fn kill(&self) {
        self.0.server().kill();
    }

    fn start(&self) {
        self.0.server().start_again();
    }
}

pub(crate) async fn start() -> ServiceBench<CaseTable> {
    CaseTable::at(&Arc::new(Dynalite::start()))
}

/// The essential cases that keep the emulator busy or wait for long. They only run nightly.
const COSTLY: [&str; 8] = [
    "a_distant_holder_survives_many_nearby_waiters",
    "a_hundred_contenders_hold_one_at_a_time",
    "processes_keep_the_rules_under_random_faults",
    "random_operations_match_the_reference_model",
    "rule_5_fences_increase_across_handoffs",
    "twenty_waiters_are_served_in_order",
    "a_waiter_survives_a_server_restart",
    "a_distant_client_measures_its_lease_from_the_request",
];

#[test]
fn exclusion_holds_in_the_essential_cases() {
    let server = Arc::new(Dynalite::start());
    let cases = essential_cases().filter(|case| !COSTLY.contains(case));
    run_each(cases, 4, async || CaseTable::at(&server));
}
