//! The CLI on DynamoDB, against dynalite.

use std::process::Command;

use leasehold_testbed::Dynalite;
use leasehold_testbed::postgres::PASSWORD;

use crate::lab::{Finished, Lab, Process, eventually, take_first_lock};

const PAGE: &str = include_str!("../../stores/dynamodb/README.md");

/// Replaces the environment with that of a Lambda function, and points it at the emulator.
fn as_user<'a>(command: &'a mut Command, lab: &Lab, server: &Dynalite) -> &'a mut Command {
    lab.prepare(command.env_clear())
        .env("PATH", std::env::var_os("PATH").unwrap())
        .env("LEASEHOLD_STORE", "dynamodb://locks?skew=0s&timeout=15s")
        .envs([("AWS_ACCESS_KEY_ID", "dummy"), ("AWS_REGION", "eu-west-1")])
        .envs([("AWS_SECRET_ACCESS_KEY", PASSWORD), ("AWS_SESSION_TOKEN", PASSWORD)])
        .env("AWS_ENDPOINT_URL", format!("http://127.0.0.1:{}", server.port()))
        .env("AWS_EC2_METADATA_DISABLED", "true")
}

fn run(lab: &Lab, server: &Dynalite, line: &str) -> Finished {
    let mut command = lab.leasehold(&line.split(' ').collect::<Vec<_>>());
    let done = Process::of(as_user(&mut command, lab, server)).finish_slowly();
    assert!(!format!("{done:?}").contains(PASSWORD), "{done:?}");
    done
}

#[test]
fn the_subcommands_work_with_keys_in_the_environment() {
    let server = Dynalite::start();
    let lab = Lab::at(server.url());
    let expect = |line: &str, code: i32| {
        let done = run(&lab, &server, line);
        assert_eq!(done.code, Some(code), "{line}: {done:?}");
        done
    };
    take_first_lock(PAGE, |url, command| {
        as_user(command, &lab, &server);
        format!("{url}&timeout=15s")
    });
    assert_eq!(expect("once job --version v1 -vv -- echo ran", 0).stdout, "ran\n");
    assert_eq!(expect("once job --version v1 -- echo ran", 0).stdout, "");
    assert!(expect("jobs", 0).stdout.contains("job"));
    expect("acquire held --ttl 10m", 0);
    expect("run held --try -- true", 75);
    assert!(expect("ls", 0).stdout.contains("held"));
    expect("break held --yes", 0);
    expect("run held --try -- true", 0);

    // Each attempt is a new process, so only the server's clock can expire this lock.
    expect("acquire dead --ttl 6s", 0);
    eventually("the expiry of the lock", || {
        (run(&lab, &server, "run dead --try -- true").code == Some(0)).then_some(())
    });

    // On a busy machine, `doctor` may warn about latency.
    let found = run(&lab, &server, "doctor --json");
    assert!(matches!(found.code, Some(0 | 1)), "{found:?}");
    assert!(found.stdout.contains("The table has no replicas"), "{found:?}");
    let missing = run(&lab, &server, "run k --store dynamodb://absent?timeout=15s -- echo ran");
    assert!(missing.stdout.is_empty() && missing.stderr.contains("create-table"), "{missing:?}");
}

/// `run` reaps its children, which must not take the exit status of a `credential_process`.
#[test]
fn run_logs_in_with_a_credential_process() {
    let server = Dynalite::start();
    let lab = Lab::at(server.url());
    let output = format!(r#"{{"Version":1,"AccessKeyId":"a","SecretAccessKey":"{PASSWORD}"}}"#);
    let profile = format!("[default]\ncredential_process = echo '{output}'");
    std::fs::write(lab.path("aws"), profile).unwrap();
    let mut command = lab.leasehold(&["run", "k", "-vvv", "--", "echo", "ran"]);
    as_user(&mut command, &lab, &server).env("AWS_CONFIG_FILE", lab.path("aws"));
    command.env_remove("AWS_ACCESS_KEY_ID").env_remove("AWS_SECRET_ACCESS_KEY");
    let done = Process::of(&mut command).finish_slowly();
    assert_eq!((done.code, &*done.stdout), (Some(0), "ran\n"), "{done:?}");
    assert!(!done.stderr.contains(PASSWORD), "{done:?}");
}
