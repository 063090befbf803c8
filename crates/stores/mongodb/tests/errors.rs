//! Server errors whose kind decides whether a waiter retries.

use leasehold::{ErrorKind, Key};
use leasehold_mongodb::Collection;
use leasehold_register::Register as _;
use leasehold_testbed::Mongodb;

fn fail(server: &Mongodb, commands: &[&str], code: i32) {
    let data = format!(r#"{{"failCommands": {commands:?}, "errorCode": {code}}}"#);
    let mode = format!(r#""mode": "alwaysOn", "data": {data}"#);
    server.command("admin", &format!(r#"{{"configureFailPoint": "failCommand", {mode}}}"#));
}

async fn kind_of_failure(url: &str) -> ErrorKind {
    let collection = Collection::new(&format!("{url}?timeout=30s")).unwrap();
    collection.read(&Key::new("k").unwrap()).await.unwrap_err().kind
}

#[tokio::test]
async fn a_shutdown_during_a_login_is_not_a_wrong_password() {
    let server = Mongodb::start();
    server.command("locks", r#"{"createUser": "app", "pwd": "secret", "roles": ["readWrite"]}"#);
    for (code, kind) in [
        (91, ErrorKind::Unavailable),
        (11600, ErrorKind::Unavailable),
        (18, ErrorKind::Denied),
        (8000, ErrorKind::Denied),
    ] {
        fail(&server, &["saslContinue"], code);
        assert_eq!(kind_of_failure(&server.url_as("app", "secret")).await, kind, "{code}");
    }
}

#[tokio::test]
async fn a_rejection_by_atlas_is_not_retried() {
    let server = Mongodb::start();
    fail(&server, &["findAndModify", "find", "aggregate"], 8000);
    assert_eq!(kind_of_failure(&server.url()).await, ErrorKind::Denied);
}
