//! Idempotency keys that would give one message another message's result.

use std::time::Duration;

use leasehold::store::{Provided, Record};
use leasehold::{Client, Error, ErrorKind, Guard, Key};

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
