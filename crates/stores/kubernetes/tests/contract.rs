//! The contract suite, with a namespace for each case.

use std::sync::Arc;

use leasehold_contract::{Link, Server, essential_cases, run_each};
use leasehold_core::Key;
use leasehold_scenes::service::{Service, ServiceBench, link_to};
use leasehold_testbed::Kubernetes;
use serde_json::{Value, json};

#[derive(Debug)]
struct Namespace {
    cluster: Arc<Kubernetes>,
    name: String,
}

impl Service for Namespace {
    fn url(&self) -> String {
        self.cluster.url(&self.name)
    }

    /// Empties the holder, as client-go does when it resigns, and takes it out of the line.
    fn sever(&self, key: &Key) {
        let lease = ["-n", &self.name, "get", "lease", key.as_str(), "-o", "json"];
        let lease: Value = serde_json::from_str(&self.cluster.kubectl_says(&lease)).unwrap();
        let state = lease["metadata"]["annotations"]["leasehold/state"].as_str().unwrap();
        let mut state: Value = serde_json::from_str(state).unwrap();
        state["line"].as_array_mut().unwrap().retain(|claim| claim["fence"].is_null());
        state["identity"] = "".into();
        let annotations = json!({ "leasehold/state": state.to_string() });
        let spec = json!({ "holderIdentity": "" });
        let patch = json!({ "metadata": { "annotations": annotations }, "spec": spec }).to_string();
        self.cluster.kubectl(&["-n", &self.name, "patch", "lease", key.as_str(), "-p", &patch]);
    }

    fn link(&self) -> Option<Box<dyn Link>> {
        Some(link_to(&[self.cluster.port()], |ports| {
            let user = format!("token: {}", Kubernetes::TOKEN);
            Kubernetes::url_by(&self.name, &self.cluster.kubeconfig(ports[0], &user))
        }))
    }
}

impl Server for Namespace {
    fn freeze(&self) {
        self.cluster.server().pause();
    }

    fn thaw(&self) {
        self.cluster.server().resume();
    }

    fn kill(&self) {
        self.cluster.server().kill();
        self.cluster.etcd().members()[0].kill();
    }

    fn start(&self) {
        self.cluster.etcd().members()[0].start_again();
        self.cluster.server().start_again();
    }
}

fn run(cases: impl Iterator<Item = &'static str>, at_once: usize) {
    let cluster = Arc::new(Kubernetes::start());
    run_each(cases, at_once, async || {
        ServiceBench(Namespace { name: cluster.namespace(), cluster: Arc::clone(&cluster) })
    });
}

/// The essential cases that start the server again or keep it busy for long.
const COSTLY: [&str; 11] = [
    "a_distant_holder_survives_many_nearby_waiters",
    "keys_with_special_characters_are_distinct",
    "keys_are_listed_by_literal_prefix",
    "random_operations_match_the_reference_model",
    "a_hundred_contenders_hold_one_at_a_time",
    "rule_3_loss_comes_before_the_deadline_without_the_server",
    "rule_5_fences_increase_across_server_restarts",
    "rule_9_tokens_and_passwords_are_never_shown",
    "a_waiter_survives_a_server_restart",
    "a_hold_survives_a_server_crash_if_guaranteed",
    "processes_keep_the_rules_under_random_faults",
];

fn cheap_cases() -> impl Iterator<Item = &'static str> {
    essential_cases().filter(|case| !COSTLY.contains(case))
}

#[test]
fn exclusion_and_the_other_essential_cases_hold() {
    run(cheap_cases(), 4);
}

/// All other cases, in parts that end within the time of a test.
mod nightly {
    use super::{cheap_cases, run};

    /// These cases need all that the server can do, so no other case runs beside them.
    const HEAVY: [&str; 6] = [
        "a_distant_holder_survives_many_nearby_waiters",
        "a_hundred_contenders_hold_one_at_a_time",
        "a_hundred_contenders_never_exceed_a_semaphore",
        "contention_is_not_mistaken_for_an_outage",
        "a_guard_outlives_its_ttl_and_renewals_are_shared",
        "five_thousand_keys_at_once",
    ];

    fn part(number: usize) {
        let all = leasehold_contract::CASES.iter().map(|case| case.name);
        let others = all.filter(|case| cheap_cases().all(|cheap| cheap != *case));
        run(others.filter(|case| !HEAVY.contains(case)).skip(number).step_by(4), 4);
    }

    #[test]
    fn exclusion_holds_under_heavy_load_on_one_key() {
        run(HEAVY.into_iter().take(4), 1);
    }

    #[test]
    fn exclusion_holds_under_heavy_load_on_many_keys() {
        run(HEAVY.into_iter().skip(4), 1);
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

    #[test]
    fn exclusion_and_the_fourth_part_of_the_cases_hold() {
        part(3);
    }
}
