//! The program and the manifests on a real API server. Its start is slow, so one test has much.

use std::fs;
use std::process::Command;

use leasehold_testbed::Kubernetes;
use serde_json::Value;

use crate::lab::{LEASEHOLD, Lab, Process, eventually, take_first_lock};
use crate::rights::{Limited, commands, words};
use crate::sidecar::Listening;

const MANIFESTS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../docs/kubernetes");

/// Gives a command the files of a service account, where a pod has them.
const AS_A_POD: &str = r#"
mount -t tmpfs pod /var/run
mkdir -p /var/run/secrets/kubernetes.io
ln -s "$PWD/account" /var/run/secrets/kubernetes.io/serviceaccount
exec "$@"
"#;

/// The program of the user. It goes on while the file `busy` exists.
const PROGRAM: &str = "echo $LEASEHOLD_FENCE | tee begun; while test -e busy; do sleep 0.1; done";

#[test]
#[ignore = "needs root"]
fn the_verbs_and_the_manifests_work_in_kubernetes() {
    let cluster = Kubernetes::start();
    let page = include_str!("../../stores/kubernetes/README.md");
    for command in commands(page, "$ kubectl ") {
        cluster.kubectl(&words(command));
    }
    let namespace = apply_the_manifests(&cluster);
    let kubeconfig = cluster.kubeconfig_of("default", "app");
    take_first_lock(page, |url, command| {
        command.env("KUBECONFIG", &kubeconfig);
        url.to_owned()
    });
    let url = Kubernetes::url_by("default", &kubeconfig);
    let limited = Limited(Lab::at(&url));
    limited.locks();
    limited.more();
    a_plugin_gives_the_token(&cluster);
    the_commands_of_the_pods_work(&cluster, &namespace);
    the_servers_of_the_pods_work(&cluster, &namespace);
}

/// Returns their namespace. The server refuses an unknown field, and warns of a privileged pod.
fn apply_the_manifests(cluster: &Kubernetes) -> String {
    let namespace = cluster.namespace();
    cluster.kubectl(&[
        "label",
        "namespace",
        &namespace,
        "pod-security.kubernetes.io/warn=restricted",
    ]);
    let apply = ["apply", "--validate=strict", "--warnings-as-errors", "-f", MANIFESTS];
    let said = cluster.kubectl_says(&[&["-n", &namespace], &apply[..]].concat());
    assert!(said.contains("flowschema") && said.contains("cronjob"), "{said}");
    namespace
}

/// The clouds log in by a plugin. It is a child of the program, which reaps its children.
fn a_plugin_gives_the_token(cluster: &Kubernetes) {
    let lab = Lab::at("k8s://");
    let token = format!(r#"{{"status":{{"token":"{}"}}}}"#, Kubernetes::TOKEN);
    fs::write(lab.path("input"), "for the command\n").unwrap();
    fs::write(lab.path("empty"), "current-context: ''").unwrap();
    fs::write(lab.path("token"), token).unwrap();
    // Its output stays open after its end, so the program hears of the end before the driver.
    let plugin =
        "exec: {command: sh, args: [-c, 'echo >> calls; cat >> calls; cat token; sleep 0.3 &']}";
    // kubectl skips a missing file, and an empty name of a context.
    let files = format!("missing:empty:{}", cluster.kubeconfig(cluster.port(), plugin).display());
    let mut run = lab.leasehold(&["-vvv", "run", "plugin", "--", "cat"]);
    run.env("KUBECONFIG", files).stdin(fs::File::open(lab.path("input")).unwrap());
    let done = Process::of(&mut run).finish();
    assert_eq!((done.code, &*done.stdout), (Some(0), "for the command\n"), "{done:?}");
    assert_eq!(fs::read_to_string(lab.path("calls")).unwrap(), "\n", "one call, without input");
    assert!(!done.stderr.contains(Kubernetes::TOKEN), "{done:?}");
}

/// The container with leasehold in a manifest, as a command with its service account. It listens on
/// loopback, and runs a script in place of the program of the user. `health` is a URL that answers.
fn pod(cluster: &Kubernetes, namespace: &str, workload: &str, health: &str) -> (Lab, Command) {
    let lab = Lab::at("");
    let object = cluster.kubectl_says(&["-n", namespace, "get", workload, "-o=json"]);
    let spec = &serde_json::from_str::<Value>(&object).unwrap()["spec"];
    let spec = &spec.pointer("/jobTemplate/spec").unwrap_or(spec)["template"]["spec"];
    let container = &spec.get("initContainers").unwrap_or(&spec["containers"])[0];
    fs::create_dir(lab.path("account")).unwrap();
    let token = cluster.token_of(namespace, spec["serviceAccountName"].as_str().unwrap());
    fs::write(lab.path("account/token"), token).unwrap();
    fs::write(lab.path("account/namespace"), namespace).unwrap();
    fs::copy(cluster.certificates().ca(), lab.path("account/ca.crt")).unwrap();
    fs::write(
        lab.path("tokens.toml"),
        format!("[[token]]\nname = 'a'\nsha256 = '{:064}'\nallow = []", 0),
    )
    .unwrap();

    let mut command = Command::new("setpriv");
    command.args([
        "--pdeathsig",
        "KILL",
        "setsid",
        "unshare",
        "--mount",
        "env",
        "--default-signal",
    ]);
    lab.prepare(command.args(["sh", "-ec", AS_A_POD, "pod", LEASEHOLD]));
    command.env_remove("KUBECONFIG").env("KUBERNETES_SERVICE_HOST", "127.0.0.1");
    command.env("KUBERNETES_SERVICE_PORT", cluster.port().to_string());
    let list = |field: &str| container[field].as_array().into_iter().flatten();
    for variable in list("env") {
        command.env(variable["name"].as_str().unwrap(), variable["value"].as_str().unwrap_or(""));
    }
    for word in list("command").skip(1).chain(list("args")).map(|word| word.as_str().unwrap()) {
        match word {
            _ if word.starts_with("/app/") => command.args(["sh", "-c", PROGRAM]),
            _ if word.starts_with("--health-url=") => command.arg(format!("--health-url={health}")),
            _ if word.contains("[::]:") => {
                command.arg(word.split('[').take(1).collect::<String>() + "127.0.0.1:0")
            }
            _ => command.arg(word.trim_start_matches("/etc/leasehold/")),
        };
    }
    (lab, command)
}

fn the_commands_of_the_pods_work(cluster: &Kubernetes, namespace: &str) {
    for (workload, account, is_run_again) in
        [("deployment/scheduler", "scheduler", true), ("cronjob/report", "report", false)]
    {
        let (lab, mut command) = pod(cluster, namespace, workload, "");
        fs::write(lab.path("busy"), "").unwrap();
        let first = Process::of(&mut command);
        lab.wait_for("begun");
        let mut second = Process::of(&mut command);
        let state =
            ["-n", namespace, "get", "lease", account, "-o=jsonpath={.metadata.annotations}"];
        eventually("a second pod in line", || {
            let has_two = cluster.kubectl_says(&state).matches("session").count() == 2;
            (has_two || second.has_ended()).then_some(())
        });
        fs::remove_file(lab.path("busy")).unwrap();
        for (process, is_run) in [(first, true), (second, is_run_again)] {
            let done = process.finish();
            assert_eq!(done.code, Some(0), "{workload}: {done:?}");
            assert_eq!(done.stdout.trim().parse::<u64>().is_ok(), is_run, "{workload}: {done:?}");
            assert!(!done.stderr.contains("lacks the verb"), "{workload}: {done:?}");
        }
        let url = Kubernetes::url_by(namespace, &cluster.kubeconfig_of(namespace, account));
        let done = Lab::at(url).run(&["doctor", "--ttl=10m"]);
        assert_eq!(done.code, Some(0), "{workload}: {done:?}");
    }
}

fn the_servers_of_the_pods_work(cluster: &Kubernetes, namespace: &str) {
    let (lab, mut command) = pod(cluster, namespace, "deployment/leasehold-gateway", "");
    let gateway = Listening::start(&lab, "gateway", &mut command);
    eventually("a ready gateway", || (gateway.get("/readyz").0 == 200).then_some(()));

    let health = format!("http://{}/healthz", gateway.address);
    let (lab, mut command) = pod(cluster, namespace, "deployment/controller", &health);
    let first = Listening::start(&lab, "first", &mut command);
    let fence = first.leads()["fence"].as_u64().unwrap();
    let second = Listening::start(&lab, "second", &mut command);
    eventually("the leader's name", || {
        (second.get("/").1["leader"]["fence"] == fence).then_some(())
    });
    let table = cluster.kubectl_says(&["-n", namespace, "get", "lease", "controller"]);
    assert!(table.contains(&format!("#{fence}")), "{table}");
    first.process.signal("TERM");
    assert!(second.leads()["fence"].as_u64().unwrap() > fence);
    assert!(!lab.wait_for("second").contains("lacks the verb"), "{}", lab.wait_for("second"));
}

#[test]
fn torture_passes_through_a_crash_of_the_server() {
    let cluster = Kubernetes::start();
    crate::torture::passes_with_a_restart(cluster.url("default"), cluster.server());
}
