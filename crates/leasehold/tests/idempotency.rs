//! Idempotency keys must not give a message another key's result, or report failed work as done.

use std::time::Duration;

use leasehold::store::{Provided, Record};
use leasehold::{Client, Error, ErrorKind, Guard, IdempotencyKey, Key};

fn client() -> Client {
    Client::open("memory:").unwrap()
}

#[tokio::test]
async fn a_key_that_ends_in_a_missing_value_is_rejected() {
    let client = client();
    for key in [
        "None",
        "a/None",
        "a/b/undefined",
        "a:null",
        "a/<nil>",
        "a/%!s(<nil>)",
        "a/[object Object]",
        "a/[object Promise]",
        "webhooks/",
        "charges/",
        "Charges/",
        "order-v2/",
        "webhooks:",
        "/",
    ] {
        let error = client.idempotency_key(key).unwrap_err();
        assert_eq!(error.kind(), ErrorKind::Invalid, "{key}");
        assert!(error.to_string().contains("missing value"), "{error}");
        let error = client.transaction(["k"]).unwrap().idempotent(key).unwrap_err();
        assert_eq!(error.kind(), ErrorKind::Invalid, "{key}");
        assert!(client.mutex(key).is_ok(), "a lock may have this key");
    }
}

#[tokio::test]
async fn urls_and_base64_ids_may_end_in_a_slash() {
    let client = client();
    for key in [
        "https://example.com/",
        "pages/https://example.com/a/",
        "a/dGVzdA8/",
        "dGVzdA8/",
        "q3+k9ZxW0mB1c2VyLTQyP8k/",
        "a/null/7",
        "a/NoneSuch",
        "migrations/not-null",
        "hosts/fe80::",
    ] {
        let work = async |_: &Guard| Ok::<_, Error>(key.to_owned());
        assert_eq!(client.idempotency_key(key).unwrap().run(work).await.unwrap(), key);
    }
}

#[tokio::test]
async fn a_stored_key_with_a_missing_value_can_be_forgotten() {
    let (client, key) = (client(), Key::new("webhooks/None").unwrap());
    let done = br#"{"leasehold":"idempotency/1","fence":1}"#;
    let record = Record::new(done, Duration::from_hours(1)).unwrap();
    assert!(client.store().write(&key, Provided::Unchanged(None), &record).await.unwrap());
    assert!(client.is_done(&key).await.unwrap());
    client.forget(key.clone()).await.unwrap();
    assert!(!client.is_done(&key).await.unwrap());
}

#[cfg(feature = "simulation")]
#[tokio::test(start_paused = true)]
async fn a_key_is_remembered_for_seven_days() {
    leasehold::clock::simulate();
    let client = client();
    for (hours, offered, expected) in [(0, "a", "a"), (7 * 24 - 1, "b", "a"), (2, "c", "c")] {
        tokio::time::advance(Duration::from_hours(hours)).await;
        let work = async |_: &Guard| Ok::<_, Error>(offered.to_owned());
        assert_eq!(client.idempotency_key("k").unwrap().run(work).await.unwrap(), expected);
    }
}

#[expect(clippy::unnecessary_wraps, reason = "the signature of an idempotency key's work")]
fn too_large(_: &Guard) -> Result<String, Error> {
    Ok("x".repeat(IdempotencyKey::MAX_RESULT + 1))
}

#[tokio::test]
async fn a_nested_missing_result_does_not_mean_done() {
    let client = client();
    let [outer, inner] = ["outer", "inner"].map(|key| client.idempotency_key(key).unwrap());
    let work = async |_: &Guard| inner.run(async |guard| too_large(guard)).await;
    // The inner key runs its work the first time, and is replayed the second time.
    for _ in 0..2 {
        let error = outer.run(work).await.unwrap_err();
        assert!(!error.is_no_result() && error.key() == Some(outer.lock().key()), "{error}");
    }
    let boxed = async |guard: &Guard| Ok::<_, Box<dyn std::error::Error>>(work(guard).await?);
    assert!(!outer.run(boxed).await.unwrap_err().downcast_ref::<Error>().unwrap().is_no_result());
    assert!(outer.run(async |guard| too_large(guard)).await.unwrap_err().is_no_result());
}

#[test]
fn a_nested_missing_result_is_hidden_from_custom_errors() {
    #[derive(Debug)]
    struct Acknowledge(bool);

    impl From<Error> for Acknowledge {
        fn from(error: Error) -> Self {
            Self(error.is_no_result())
        }
    }

    let client = leasehold::blocking::Client::open("memory:").unwrap();
    let [outer, inner] = ["a", "b"].map(|key| client.as_async().idempotency_key(key).unwrap());
    let work = |_: &Guard| Ok::<_, Acknowledge>(client.idempotent(&inner, too_large)?);
    assert!(!client.idempotent(&outer, work).unwrap_err().0);
}

#[tokio::test]
async fn work_that_handles_a_missing_result_keeps_its_error() {
    let client = client();
    let [outer, inner] = ["outer", "inner"].map(|key| client.idempotency_key(key).unwrap());
    for outcome in [Err(ErrorKind::Full), Ok("done".to_owned())] {
        let work = async |_: &Guard| {
            assert!(inner.run(async |guard| too_large(guard)).await.unwrap_err().is_no_result());
            outcome.clone().map_err(|kind| Error::new(kind, "work", "its own error"))
        };
        assert_eq!(outer.run(work).await.map_err(|error| error.kind()), outcome);
    }
}
