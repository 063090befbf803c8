//! Tests the `Register` trait's guarantees, one request at a time.

use leasehold::Key;
use leasehold_register::{Register, ServerTime, Swapped, Value};
use leasehold_store::clock;

/// Creates, replaces, lists and deletes a key of an empty register with a conditional delete.
pub async fn a_write_needs_the_last_version<R: Register>(register: &R) {
    let key = Key::new("$k").unwrap();
    let swap = async |expected: Option<&R::Version>, text: &str| {
        let before = clock::wall_micros();
        match register.swap(&key, expected, Value::new(text, ServerTime(5_000))).await.unwrap() {
            Swapped::Written { version, time } => {
                // The server uses this machine's clock, with a resolution of up to a second.
                assert!((before - 1_000_000..=clock::wall_micros()).contains(&time.0), "{time:?}");
                Some(version)
            }
            Swapped::Conflict => None,
        }
    };
    let text = async || register.read(&key).await.unwrap().stored.map(|stored| stored.text);
    assert_eq!((text().await, register.list("").await.unwrap().len()), (None, 0));
    let first = swap(None, "$1").await.expect("it is new");
    assert!(swap(None, "twice").await.is_none(), "a second creation");
    let second = swap(Some(&first), "$1").await.expect("it has not changed");
    assert!(swap(Some(&first), "stale").await.is_none(), "the same value has a new version");
    assert!(!register.delete(&key, &first).await.unwrap(), "a stale deletion");
    assert_eq!(text().await.as_deref(), Some("$1"));
    assert_eq!(register.idle(4_000, 9).await.unwrap(), []);
    assert_eq!(register.idle(6_000, 9).await.unwrap(), std::slice::from_ref(&key));
    assert!(register.delete(&key, &second).await.unwrap());
    assert!(swap(Some(&second), "revived").await.is_none(), "an update of a missing key");
    assert_eq!(text().await, None);
}

/// Asserts that the server filters out keys with no claims or only expired ones.
pub async fn a_list_omits_unused_keys<R: Register>(register: &R) {
    let later = ServerTime(clock::wall_micros() + 3_600_000_000);
    for (key, text, needed_until) in [
        ("list/held", r#"{"line":[{"note":"\"line\":[]"}]}"#, later),
        ("list/free", r#"{"line":[]}"#, later),
        ("list/lapsed", r#"{"line":[{}]}"#, ServerTime(5_000)),
    ] {
        register.swap(&Key::new(key).unwrap(), None, Value::new(text, needed_until)).await.unwrap();
    }
    let listed = register.list("list/").await.unwrap();
    assert_eq!(listed.iter().map(|it| it.key.as_str()).collect::<Vec<_>>(), ["list/held"]);
}
