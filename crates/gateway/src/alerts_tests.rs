//! Tests the alerts and panels in `docs/prometheus` against real gateway metrics. The gateways run
//! for 20 simulated minutes and are scraped once a minute.

use std::collections::BTreeMap;
use std::path::Path;
use std::process::Command;
use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use axum::body::{Body, to_bytes};
use axum::http::Request;
use futures::future::join_all;
use leasehold::stores::Memory;
use leasehold::{Away, Client, clock};
use leasehold_testbed::Redis;
use leasehold_torture::chaos::{Call, Chaos, Fault};
use metrics_exporter_prometheus::{PrometheusBuilder, PrometheusHandle, PrometheusRecorder};
use serde_json::{Value, json};
use tokio::runtime::Builder;
use tower_service::Service as _;

use crate::gateway::{Gateway, Settings};
use crate::holds::reaper::sweep;
use crate::routes::router;

const DOCS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../docs/prometheus");
const MINUTES: usize = 20;

/// Three gateways on one store, whose shared recorder sums their metrics.
struct Fleet {
    store: Chaos,
    gateways: [Arc<Gateway>; 3],
    routers: [Router; 3],
}

impl Fleet {
    fn new(recorder: &PrometheusHandle) -> Self {
        let store = Chaos::new(Arc::new(Memory::new()));
        let gateways = [(); 3].map(|()| {
            let (metrics, metric_keys) =
                (Some(recorder.clone()), ["boss", "long"].map(String::from).into());
            let client = Client::builder().shared_store(Arc::new(store.clone())).build().unwrap();
            let settings = Settings { metrics, metric_keys, ..Settings::default() };
            Gateway::new(client, settings)
        });
        Self { store, routers: gateways.each_ref().map(router), gateways }
    }

    async fn send(&self, at: usize, request: Request<Body>) -> String {
        let response = self.routers[at % 3].clone().call(request).await.unwrap();
        String::from_utf8(to_bytes(response.into_body(), usize::MAX).await.unwrap().into()).unwrap()
    }

    async fn post(&self, at: usize, path: &str, body: Value) -> Value {
        let request = Request::post(format!("/v1/{path}"));
        let request = request.header("content-type", "application/json");
        let request = request.body(Body::from(body.to_string())).unwrap();
        serde_json::from_str(&self.send(at, request).await).unwrap()
    }

    async fn take(&self, at: usize, key: &str) -> Value {
        let grant = self.post(at, &format!("locks/{key}/acquire"), json!({})).await;
        assert!(grant["token"].is_string(), "{grant}");
        json!({ "token": grant["token"] })
    }
}

async fn pass(seconds: u64) {
    // sleep: the clock is simulated.
    tokio::time::sleep(Duration::from_secs(seconds)).await;
}

fn recorder() -> PrometheusRecorder {
    PrometheusBuilder::new().set_buckets(&leasehold::metrics::BUCKETS).unwrap().build_recorder()
}

fn scrape(recorder: &PrometheusRecorder, scene: impl AsyncFnOnce(&Fleet)) -> Vec<String> {
    let runtime = Builder::new_current_thread().enable_all().start_paused(true).build().unwrap();
    let running = async {
        clock::simulate();
        let fleet = Fleet::new(&recorder.handle());
        let scraping = async {
            let mut pages = Vec::new();
            for _ in 0..=MINUTES {
                let request = Request::get("/metrics").body(Body::empty()).unwrap();
                pages.push(fleet.send(0, request).await);
                pass(60).await;
            }
            pages
        };
        let sweeping = join_all(fleet.gateways.iter().map(|gateway| sweep(&gateway.sessions)));
        tokio::select! {
            pages = scraping => pages,
            _ = async { tokio::join!(scene(&fleet), sweeping) } => unreachable!(),
        }
    };
    metrics::with_local_recorder(recorder, || runtime.block_on(running))
}

/// Converts scrapes to `promtool` series. Prometheus 3 stores a bucket bound of `1` as `1.0`.
fn series(pages: &[String], version: u8) -> Vec<Value> {
    let mut all = BTreeMap::<String, Vec<&str>>::new();
    for (minute, page) in pages.iter().enumerate() {
        for line in page.lines().filter(|line| line.starts_with("leasehold_")) {
            let (name, value) = line.rsplit_once(' ').unwrap();
            let (name, labels) = name.split_once('{').unwrap_or((name, "}"));
            let mut name = format!("{name}{{job=\"a\",instance=\"i\",{labels}");
            let bound = labels.split_once("le=\"").and_then(|(_, rest)| rest.split('"').next());
            if let Some(bound) = bound.filter(|it| version == 3 && it.parse::<u32>().is_ok()) {
                name = name.replace(&format!("le=\"{bound}\""), &format!("le=\"{bound}.0\""));
            }
            all.entry(name).or_insert_with(|| vec!["_"; pages.len()])[minute] = value;
        }
    }
    let each = all.into_iter();
    each.map(|(name, values)| json!({ "series": name, "values": values.join(" ") })).collect()
}

/// Asserts that each expression finally has a result, on Prometheus 2 and 3.
fn expect_results(pages: &[String], expressions: &[String]) {
    let checks = expressions.iter().map(|expression| {
        json!({
            "expr": format!("count({expression}) > bool 0"),
            "eval_time": format!("{MINUTES}m"),
            "exp_samples": [{ "labels": "{}", "value": 1 }],
        })
    });
    let checks: Vec<_> = checks.collect();
    let tests = [2, 3].map(|version| {
        let (name, series) = (format!("Prometheus {version}"), series(pages, version));
        json!({ "name": name, "interval": "1m", "input_series": series, "promql_expr_test": checks })
    });
    let file = tempfile::NamedTempFile::new().unwrap();
    let rules = Path::new(DOCS).join("alerts.yml");
    std::fs::write(&file, json!({ "rule_files": [rules], "tests": tests }).to_string()).unwrap();
    let promtool = leasehold_testbed::require("promtool", "prometheus");
    let said = Command::new(promtool).args(["test", "rules"]).arg(file.path()).output().unwrap();
    let [out, error] = [&said.stdout, &said.stderr].map(|text| String::from_utf8_lossy(text));
    assert!(said.status.success(), "{out}{error}");
}

fn has_fired(labels: &str) -> String {
    format!("max_over_time(ALERTS{{alertstate=\"firing\",{labels}}}[{MINUTES}m])")
}

/// Holds of varying lengths, whose requests rotate through the gateways.
async fn all_is_well(fleet: &Fleet) {
    let mut at = 0;
    for renewals in (0..8).cycle() {
        let hold = fleet.take(at, "k").await;
        for _ in 0..renewals {
            pass(9).await;
            at += 1;
            assert!(fleet.post(at, "locks/k/renew", hold.clone()).await["left_ms"].is_u64());
        }
        // Some holders use nearly their whole lease.
        pass(if renewals == 3 { 26 } else { 1 }).await;
        assert_eq!(fleet.post(at + 1, "locks/k/release", hold).await["held"], true);
        at += 2;
    }
}

#[test]
fn holds_that_move_between_gateways_raise_no_alert() {
    let pages = scrape(&recorder(), all_is_well);
    let has_renewed = "leasehold_margin_ratio_count > 50".to_owned();
    expect_results(&pages, &[format!("absent({})", has_fired("")), has_renewed]);
}

/// Triggers each kind of failure about once a minute.
async fn much_goes_wrong(fleet: &Fleet) {
    let limiter = fleet.gateways[0].client.limiter("api", "1/s", Away::Open).unwrap();
    for round in 0.. {
        fleet.take(0, "lapses").await;
        let late = fleet.take(0, "late").await;
        pass(26).await;
        fleet.post(0, "locks/late/renew", late.clone()).await;
        // Simulate a process pause.
        tokio::time::advance(Duration::from_secs(2)).await;
        pass(1).await;
        fleet.post(0, "locks/late/release", late).await;
        let leader = fleet.post(0, "elections/boss/campaign", json!({})).await;
        fleet.post(0, "elections/boss/resign", json!({ "token": leader["token"] })).await;
        let run = fleet.post(0, "jobs/j/begin", json!({ "version": format!("v{round}") })).await;
        let (token, fence) = (&run["turn"]["token"], &run["turn"]["fence"]);
        fleet.post(0, "jobs/j/end", json!({ "token": token, "fence": fence, "ok": true })).await;
        fleet.post(0, "limits/rate/take", json!({ "rate": "1/s" })).await;
        for call in [Call::Open, Call::Take] {
            fleet.store.always(call, Fault::Fail);
        }
        for _ in 0..3 {
            assert_eq!(fleet.post(0, "locks/away/acquire", json!({})).await["status"], 503);
        }
        assert!(limiter.try_acquire(1).await.unwrap().alone);
        fleet.store.heal();
        pass(20).await;
    }
}

async fn jobs_go_wrong(fleet: &Fleet) {
    let wish = json!({ "every_ms": 60_000, "ttl_ms": 3_600_000 });
    fleet.post(1, "jobs/hangs/begin", wish.clone()).await;
    let turn = &fleet.post(1, "jobs/fails/begin", wish).await["turn"];
    let end = json!({ "token": turn["token"], "fence": turn["fence"], "ok": false });
    fleet.post(1, "jobs/fails/end", end).await;
}

/// Waits six minutes for a lock, in 50-second requests.
async fn waits_long(fleet: &Fleet) {
    loop {
        fleet.post(0, "locks/long/acquire", json!({ "ttl_ms": 360_000 })).await;
        let mut answer = json!({});
        while !answer["token"].is_string() {
            let ask = json!({ "wait_ms": 50_000, "keep_place": true, "place": answer["place"] });
            answer = fleet.post(0, "locks/long/acquire", ask).await;
        }
        fleet.post(0, "locks/long/release", json!({ "token": answer["token"] })).await;
    }
}

/// Connects to a freshly started server, which may have lost locks.
fn meet_a_quarantine(recorder: &PrometheusRecorder) {
    let server = Redis::start();
    let connecting = async {
        let client = Client::open(&format!("{}?quarantine=15m&timeout=20s", server.url())).unwrap();
        Gateway::new(client, Settings::default()).reach_store().await.unwrap();
    };
    let runtime = Builder::new_current_thread().enable_all().build().unwrap();
    metrics::with_local_recorder(recorder, || runtime.block_on(connecting));
}

#[test]
fn each_alert_fires_and_each_panel_has_data() {
    let recorder = recorder();
    meet_a_quarantine(&recorder);
    let pages = scrape(&recorder, async |fleet: &Fleet| {
        tokio::join!(jobs_go_wrong(fleet), much_goes_wrong(fleet), waits_long(fleet));
    });
    let read = |name| std::fs::read_to_string(Path::new(DOCS).join(name)).unwrap();
    let rules = read("alerts.yml");
    let alerts = rules.lines().filter_map(|line| line.trim().strip_prefix("- alert: "));
    // These alerts are mutually exclusive with the per-job ones. `alerts_test.yml` tests them.
    let alerts = alerts.filter(|name| !name.starts_with("LeaseholdJobs"));
    let mut expressions: Vec<_> =
        alerts.map(|name| has_fired(&format!("alertname=\"{name}\""))).collect();
    assert_eq!(expressions.len(), 11);
    let dashboard: Value = serde_json::from_str(&read("dashboard.json")).unwrap();
    for panel in dashboard["panels"].as_array().unwrap() {
        for target in panel["targets"].as_array().unwrap() {
            let expression = target["expr"].as_str().unwrap().replace("$__rate_interval", "5m");
            expressions.push(expression.replace("$job", "a").replace("$key", ".*"));
        }
    }
    expect_results(&pages, &expressions);
}
