//! The program over a bucket of SeaweedFS. A server is slow to start, so each test does much.

use std::fs;
use std::process::Command;

use leasehold_testbed::postgres::PASSWORD;
use leasehold_testbed::{SeaweedFs, conda};
use serde_json::Value;

use crate::lab::{Finished, Lab, Process, eventually, signal, take_first_lock, wait_for_end};

const PAGE: &str = include_str!("../../stores/s3/README.md");
const RECIPE: &str = include_str!("../../../docs/recipes/opentofu.md");

/// The first block of a page in this language.
fn block<'a>(page: &'a str, language: &str) -> &'a str {
    let (_, rest) = page.split_once(&format!("```{language}\n")).unwrap();
    rest.split_once("```").unwrap().0
}

/// A user's whole environment, with the keys in their usual variables.
fn as_user<'a>(
    command: &'a mut Command,
    lab: &Lab,
    server: &SeaweedFs,
    key: &str,
) -> &'a mut Command {
    lab.prepare(command.env_clear())
        .env("PATH", std::env::var_os("PATH").unwrap())
        .env("LEASEHOLD_STORE", "s3://my-bucket/locks?skew=0s&timeout=15s")
        .envs([("AWS_ACCESS_KEY_ID", key), ("AWS_SECRET_ACCESS_KEY", PASSWORD)])
        .env("AWS_ENDPOINT_URL", server.endpoint())
        .env("AWS_EC2_METADATA_DISABLED", "true")
}

fn run(lab: &Lab, server: &SeaweedFs, line: &str) -> Finished {
    let mut command = lab.leasehold(&line.split(' ').collect::<Vec<_>>());
    let done = Process::of(as_user(&mut command, lab, server, "app")).finish_slowly();
    assert!(!format!("{done:?}").contains(PASSWORD), "{done:?}");
    done
}

#[test]
fn every_verb_works_under_the_documented_policy() {
    let server = SeaweedFs::start();
    let lab = Lab::at(server.url("locks").replace("admin:", "app:"));
    let expect = |line: &str, code: i32| {
        let done = run(&lab, &server, line);
        assert_eq!(done.code, Some(code), "{line}: {done:?}");
        done
    };
    let policy = block(PAGE, "json");
    server.set_policy(&policy.replace("\"s3:PutObject\", ", ""));
    let refused = expect("run k -vv -- true", 77);
    let named = &refused.stderr[refused.stderr.rfind("{\"Version").unwrap()..];
    let named = serde_json::Deserializer::from_str(named).into_iter::<Value>().next().unwrap();
    assert_eq!(named.unwrap(), serde_json::from_str::<Value>(policy).unwrap());
    server.set_policy(policy);
    take_first_lock(PAGE, |url, command| {
        as_user(command, &lab, &server, "app");
        format!("{url}&timeout=15s")
    });

    assert_eq!(expect("once job --version v1 -- echo ran", 0).stdout, "ran\n");
    assert_eq!(expect("once job --version v1 -- echo ran", 0).stdout, "");
    assert!(expect("jobs", 0).stdout.contains("job"));
    expect("forget job", 0);
    expect("elect boss -- true", 0);
    expect("leader boss", 1);
    // A limiter gives a store one second. A late permit is lost, so each try has a key of its own.
    let limit = |key| run(&lab, &server, &format!("limit api-{key} --rate 1/h -- true")).code;
    let mut answers = (0..20).map(|key| (key, limit(key)));
    let (key, code) = answers.find(|(_, code)| *code != Some(69)).unwrap();
    assert_eq!(code, Some(0));
    assert_eq!((0..20).map(|_| limit(key)).find(|code| *code != Some(69)), Some(Some(75)));
    expect("slots stored 2", 0);
    for code in [0, 0, 75] {
        expect("acquire pool --slots 2 --ttl 10m --try", code);
    }
    let grant = expect("acquire k --ttl 10m", 0).json();
    for verb in ["renew", "check", "release"] {
        expect(&format!("{verb} k --token {}", grant["token"].as_str().unwrap()), 0);
    }
    let holder = lab.start_holding(&["--ttl", "20s"], "exec sleep 600");
    expect("run k --try -vv -- true", 75);
    assert!(expect("ls", 0).stdout.contains("pool"));
    expect("inspect k", 0);
    expect("why k", 0);
    expect("break k --yes", 0);
    assert_eq!(holder.finish_slowly().code, Some(97));

    // Each try is a new process, so only the clock of the server can end this hold.
    expect("acquire dead --ttl 6s", 0);
    eventually("the end of the hold", || {
        (run(&lab, &server, "run dead --try -- true").code == Some(0)).then_some(())
    });

    let gateway = lab.gateway(&[]);
    let hold = gateway.take("k", 60_000);
    expect("run k --try -- true", 75);
    assert_eq!(gateway.get("/v1/lines").status, 200);
    assert_eq!(gateway.release("k", &hold["token"]), true);

    // The server may stall a race, so only the safety is judged.
    let found = run(&lab, &server, "doctor --json");
    assert!(matches!(found.code, Some(0 | 1)), "{found:?}");
    assert!(["conditions", "race", "skew"].iter().all(|it| found.stdout.contains(it)), "{found:?}");
    let missing = expect("ls --store s3://no-bucket", 77);
    assert!(missing.stderr.contains("no-bucket"), "{missing:?}");
}

#[test]
fn torture_passes_through_a_crash_of_the_server() {
    let server = SeaweedFs::start();
    crate::torture::passes_with_a_restart(server.url("locks"), server.server());
}

/// The step of the first runner never ends.
const RESOURCE: &str = r#"
resource "terraform_data" "step" {
  provisioner "local-exec" {
    command = "test -e started || { echo $PPID > new; mv new started; exec sleep 600; }"
  }
}"#;

#[test]
fn the_lock_of_tofu_ends_when_its_runner_is_killed() {
    let (server, lab) = (SeaweedFs::start(), Lab::new());
    let offline = "use_path_style = true\nskip_credentials_validation = true\n\
                   skip_requesting_account_id = true\nskip_metadata_api_check = true\nregion";
    let backend = block(RECIPE, "hcl").replace("region", offline);
    fs::write(lab.path("main.tf"), backend + RESOURCE).unwrap();
    let programs = [conda("opentofu=1.11", "tofu"), crate::lab::LEASEHOLD.into()];
    let folders = programs.map(|program| program.parent().unwrap().display().to_string());
    let path = format!("{}:{}", folders.join(":"), std::env::var("PATH").unwrap());
    let start = |line: &str| {
        let mut command = Command::new("setpriv");
        command.args(["--pdeathsig", "KILL", "setsid"]).args(line.split(' '));
        as_user(&mut command, &lab, &server, "admin")
            .env("PATH", &path)
            .env("LEASEHOLD_TTL", "15s");
        // Go uses no proxy for this machine. For all others, its proxy refuses the connection.
        command.envs(["HTTP_PROXY", "HTTPS_PROXY"].map(|name| (name, "http://127.0.0.1:1")));
        Process::of(command.env("CHECKPOINT_DISABLE", "1"))
    };
    let done = start("tofu init").finish_slowly();
    assert_eq!(done.code, Some(0), "{done:?}");
    let apply = block(RECIPE, "sh").lines().last().unwrap();
    let first = start(apply);
    let tofu = lab.wait_for("started");
    assert_eq!(start("leasehold run tofu/prod --try -- true").finish_slowly().code, Some(75));
    signal(first.id(), "KILL");
    let done = start(apply).finish_slowly();
    assert!(done.code == Some(0) && done.stdout.contains("Apply complete!"), "{done:?}");
    wait_for_end(&tofu);
}
