//! Error messages are readable and never leak part of a password, however the URL is written.

use std::io;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use leasehold::stores::connect;
use leasehold::{Away, Client, Error, ErrorKind, Key, Properties, Property, Schedule};
use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use proptest::prelude::*;

/// URL templates with `{}` for the password. Some are deliberately invalid, because error messages
/// are the most likely place for a leak.
const URLS: &[&str] = &[
    "redis://default:{}@h/2",
    "redis://:{}@h:7000?timeout=1s",
    "redis://:{}@h/nonsense",
    "redis://:{}@h?nosuch=x",
    "redis://:{}@h?prefix=",
    "redis://:{}@",
    "rediss://u:{}@[::1]/0?ca=/ca.pem",
    "redis+unix:///run/s.sock?user=u&password={}&db=2",
    "redis+unix:///run/s.sock?password={}",
    "redis+sentinel://u:{}@h,i/group/2",
    "redis+sentinel://h,i/group?sentinel_password={}&timeout=2s",
    "rediss+cluster://u:{}@h,i",
    "redlock://u:{}@h,i,j/2",
    "redlocks://:{}@h,i",
    "postgres://u:{}@h/db?sslmode=disable",
    "postgres://u:{}@h:x/db",
    "postgresql:///db?user=u&password={}&timeout=2s",
    "etcd://u:{}@h,i",
    "etcds://u:{}@h?timeout=x",
    "zookeeper://u:{}@h,i/root",
    "zookeepers://u:{}@h/?dialect=x",
    "mysql://u:{}@h/db?ssl-mode=REQUIRED",
    "mariadb://h/db?user=u&password={}&useSSL=true",
    "mongodb://u:{}@h,i/db?authSource=admin",
    "mongodb+srv://u:{}@h/?w=majority",
    "s3://u:{}@bucket/locks?endpoint=http://127.0.0.1:1",
    "dynamodb://u:{}@locks?endpoint=http://127.0.0.1:1",
    "shard:redis://u:{}@h,redis://u:{}@i?prefix=x",
    "shard:postgres://u:{}@h,redis://u:{}@i",
    // Typos.
    "nosuch://u:{}@h",
    "redis:u:{}@h",
    "redis:/u:{}@h",
    "sqlite://u:{}@h/file",
    "memory://u:{}@h",
    "{}@h",
    "{}:x@h",
    ":{}@h",
    " redis://u:{}@h",
];

/// Nothing listens on these ports.
const UNREACHABLE: &[&str] = &[
    "redis://u:{}@127.0.0.1:1/2?timeout=100ms",
    "redis+sentinel://u:{}@127.0.0.1:1/group?timeout=100ms",
    "redis+cluster://u:{}@127.0.0.1:1?timeout=100ms",
    "redlock://u:{}@127.0.0.1:1,127.0.0.1:2,127.0.0.1:3?timeout=100ms",
    "postgres://u:{}@127.0.0.1:1/db",
    "etcd://u:{}@127.0.0.1:1?timeout=100ms",
    "zookeeper://u:{}@127.0.0.1:1",
    #[cfg(feature = "mysql")]
    "mysql://u:{}@127.0.0.1:1/db",
    #[cfg(feature = "mongodb")]
    "mongodb://u:{}@127.0.0.1:1/db?timeout=100ms",
];

/// All URL delimiters, digits that look like a port, non-ASCII characters and line breaks. Letters
/// that are common in error messages are omitted, because they could match by chance.
const ALPHABET: &str = "/?#@:%&=+,;[]\\'\"<>{}!$*|~^ \n\r\t148XZQJVWäß€Ω漢🔑";

fn password() -> impl Strategy<Value = String> {
    let chars: Vec<char> = ALPHABET.chars().collect();
    prop::collection::vec(prop::sample::select(chars), 4..24).prop_map(String::from_iter)
}

/// Returns the password in its raw and percent-encoded forms.
fn encodings(password: &str) -> [String; 2] {
    [password.to_owned(), utf8_percent_encode(password, NON_ALPHANUMERIC).to_string()]
}

/// Returns any four consecutive characters of the password that appear in `text`, raw or escaped.
/// Fragments that are mostly punctuation are ignored, because messages contain those anyway.
fn leaked_fragment(text: &str, password: &str) -> Option<String> {
    let chars: Vec<char> = password.chars().collect();
    let is_distinctive =
        |part: &&[char]| part.iter().filter(|letter| letter.is_alphanumeric()).count() > 1;
    chars.windows(4).filter(is_distinctive).map(String::from_iter).find(|part| {
        let encoded = utf8_percent_encode(part, NON_ALPHANUMERIC).to_string();
        [part.clone(), part.escape_debug().to_string(), encoded]
            .iter()
            .any(|form| text.contains(form))
    })
}

/// Formats an error and its sources in every available way.
fn all_formats(error: &Error) -> String {
    let mut text = format!("{error}\n{error:?}\n{error:#?}");
    let mut source = std::error::Error::source(error);
    while let Some(cause) = source {
        text = format!("{text}\n{cause}\n{cause:?}");
        source = cause.source();
    }
    text
}

proptest! {
    #![proptest_config(ProptestConfig { failure_persistence: None, ..ProptestConfig::with_cases(256) })]

    #[test]
    fn no_url_leaks_part_of_its_password(password in password()) {
        for text in encodings(&password) {
            for url in URLS.iter().map(|url| url.replace("{}", &text)) {
                let message = match connect(&url) {
                    Ok(store) => format!("{store} {store:?} {store:#?}"),
                    Err(error) => all_formats(&error),
                };
                prop_assert_eq!(leaked_fragment(&message, &password), None, "{}: {}", url, message);
            }
        }
    }
}

/// Captures log output.
#[derive(Clone, Default)]
pub(crate) struct Log(Arc<Mutex<Vec<u8>>>);

impl Log {
    pub(crate) fn text(&self) -> String {
        String::from_utf8(self.0.lock().unwrap().clone()).unwrap()
    }
}

impl io::Write for Log {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.0.lock().unwrap().extend(bytes);
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

#[tokio::test]
async fn connection_failures_do_not_leak_the_password() {
    let log = Log::default();
    let writer = log.clone();
    let _guard = tracing::subscriber::set_default(
        tracing_subscriber::fmt()
            .with_max_level(tracing::Level::TRACE)
            .with_writer(move || writer.clone())
            .finish(),
    );
    for password in ["148/XZQJ", "XZ?QJ148", "VWXZ#14@8", "XZQJVW148", "Ω漢🔑\nXZ1"] {
        for text in encodings(password) {
            for url in UNREACHABLE {
                let url = url.replace("{}", &text);
                let Ok(store) = connect(&url) else { continue };
                let error = store.inspect(&Key::new("k").unwrap()).await.unwrap_err();
                let message = all_formats(&error);
                assert_eq!(leaked_fragment(&message, password), None, "{url}: {message}");
            }
        }
        let logged = log.text();
        assert_eq!(leaked_fragment(&logged, password), None, "{logged}");
    }
    assert!(!log.text().is_empty(), "nothing was logged, so nothing was tested");
}

/// Errors must not contain a driver's debug output, such as `code: 'The service is currently
/// unavailable', message: "tcp connect error", source: tonic::transport::Error(…)`.
#[tokio::test]
async fn connection_errors_are_readable_sentences() {
    for url in UNREACHABLE {
        // On a busy machine, a short timeout could expire before the connection is refused.
        let url = url.replace("timeout=100ms", "timeout=3s");
        let store = connect(&url.replace("{}", "p")).unwrap();
        let error = store.inspect(&Key::new("k").unwrap()).await.unwrap_err();
        let message = format!("{error:?}");
        assert!(message.contains("Connection refused"), "{message}");
        for dump in ["source:", "code:", "message:", "Error(", "Some(", " { ", "::"] {
            assert!(!message.contains(dump), "{dump} in {message}");
        }
    }
}

/// Every client needs the `quarantine` option in its URL, so `demand` cannot add it implicitly.
#[test]
fn an_unmet_demand_suggests_the_missing_url_option() {
    let build_error = |url: &str, seconds, demand: Properties| {
        let client = Client::builder().url(url).ttl(Duration::from_secs(seconds)).demand(demand);
        client.build().unwrap_err().to_string()
    };
    let survives = Properties::from(Property::SurvivesCrash);
    for (url, ttl, suggestion) in [
        ("redis://h", 5, "`?quarantine=30s`"),
        ("redis+sentinel://h/group?timeout=1s", 90, "`&quarantine=90s`"),
        ("shard:redis://a,redis://b", 5, "`?quarantine=30s`"),
    ] {
        let message = build_error(url, ttl, survives);
        assert!(message.contains(suggestion), "{message}");
        // The option is incompatible with `ForeignClients`, so it must not be suggested.
        let message = build_error(url, ttl, survives | Property::ForeignClients);
        assert!(!message.contains("quarantine="), "{message}");
    }
    for url in ["redis+cluster://h", "redlock://a,b,c", "memory:"] {
        let message = build_error(url, 5, survives);
        assert!(!message.contains("quarantine="), "{message}");
    }
}

/// A detached hold has no process that could restore it after a Redis crash, or free it by exiting.
#[test]
fn process_based_guarantees_exclude_detached_holds() {
    let client = |url: &str, demand: Property, detached| {
        Client::builder().url(url).demand(demand).detached(detached).build()
    };
    let file = "sqlite:/nowhere/locks.db";
    let (survives, frees) = (Property::SurvivesCrash, Property::FreesAtOnce);
    let durable_stores = "survives-crash (SQLite, PostgreSQL, etcd, ZooKeeper";
    for (url, demand, alternatives) in [
        ("redis://h?quarantine=30s", survives, durable_stores),
        ("shard:redis://a?quarantine=30s,redis://b?quarantine=30s", survives, durable_stores),
        (file, frees, "frees-at-once (no store"),
    ] {
        client(url, demand, false).expect("an attached client should be accepted");
        let error = client(url, demand, true).expect_err("a detached client should fail");
        assert_eq!(error.kind(), ErrorKind::Unsupported, "{error}");
        let message = error.to_string();
        assert!(
            message.contains(alternatives) && message.contains("not for detached holds"),
            "{message}"
        );
    }
    let message = client("redis://h", survives, true).unwrap_err().to_string();
    assert!(!message.contains("quarantine="), "quarantine would not help: {message}");
    for url in [file, "postgres://h", "etcd://h", "zookeeper://h"] {
        client(url, survives, true).expect("this store persists detached holds");
    }
}

/// With `quarantine`, a Redis crash never grants a lock twice, but it can lose a job's record. The
/// job would then run twice even though the client demanded `survives-crash`.
#[test]
fn a_demand_also_applies_to_job_and_limiter_records() {
    let client = |url| Client::builder().url(url).demand(Property::SurvivesCrash).build().unwrap();
    let job = |client: &Client| client.job("k", Schedule::version("1").unwrap());
    let limiter = |client: &Client| client.limiter("k", "1/s", Away::Closed);
    let redis = client("redis://h?quarantine=30s");
    redis.election("k").expect("a leader restores its hold after a crash");
    for error in [job(&redis).unwrap_err(), limiter(&redis).unwrap_err()] {
        assert_eq!(error.kind(), ErrorKind::Unsupported, "{error}");
        assert!(error.to_string().contains("survives-crash (SQLite, "), "{error}");
    }
    let postgres = client("postgres://h");
    job(&postgres).expect("PostgreSQL persists its records");
    limiter(&postgres).expect("PostgreSQL persists its records");
}

/// Applications may log a guard or a client, so the output must stay short and readable.
#[tokio::test]
async fn debug_output_shows_the_store_key_and_fencing_token() {
    let client = Client::open("memory:").unwrap();
    let name = String::from("jobs/42");
    let guard = client.mutex(&name).unwrap().lock().await.unwrap();
    let text = format!("{guard:?}");
    let fence = format!("fence {}", guard.fence());
    assert!(
        text.contains("memory:") && text.contains("jobs/42") && text.contains(&fence),
        "{text}"
    );
    assert!(text.len() < 200, "{text}");
    assert!(format!("{client:?}").len() < 200, "{client:?}");
}

#[test]
fn a_password_in_the_url_is_not_in_the_debug_output() {
    let builder = Client::builder().url("redis://user:hunter2@localhost");
    assert!(!format!("{builder:?}").contains("hunter2"));
}

#[test]
fn a_password_is_not_mistaken_for_a_scheme() {
    let error = Client::open("hunter2@localhost:6379").unwrap_err();
    assert!(!format!("{error} {error:?}").contains("hunter2"), "{error}");
}
