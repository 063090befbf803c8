//! When a credentials provider is called, and how a rejected login is classified. The CLI's tests
//! cover the same against real servers.

use std::sync::Arc;
use std::time::Duration;

use leasehold::{Client, Credentials, CredentialsProvider, ErrorKind};
use leasehold_store::clock;
use leasehold_store::credentials::Authenticator;
use leasehold_store::failure::Failure;
use parking_lot::Mutex;
use tokio::time::{self, Instant};

const SECOND: Duration = Duration::from_secs(1);

/// The state behind a credentials callback. Each call issues a new user name, or fails if there is
/// no password.
#[derive(Default)]
struct Vault {
    password: Option<&'static str>,
    lifetime: Duration,
    delay: Duration,
    calls: u32,
}

fn vault(lifetime: Duration) -> (Arc<Mutex<Vault>>, Authenticator) {
    clock::simulate();
    let vault = Arc::new(Mutex::new(Vault { password: Some("a"), lifetime, ..Vault::default() }));
    let state = Arc::clone(&vault);
    let provider = CredentialsProvider::callback(move || {
        state.lock().calls += 1;
        let Vault { password, lifetime, delay, calls } = *state.lock();
        async move {
            wait_for(delay).await;
            Ok(Credentials::new(password.ok_or("sealed")?)
                .user(format!("u{calls}"))
                .expires_in(lifetime))
        }
    });
    (vault, authenticator(&provider))
}

fn authenticator(provider: &CredentialsProvider) -> Authenticator {
    Authenticator::choose(None, None, None, None, Some(provider)).unwrap()
}

async fn wait_for(time: Duration) {
    // sleep: either the clock is simulated, or the caller is polling.
    time::sleep(time).await;
}

async fn poll_until(condition: impl Fn() -> bool) {
    let polling = async {
        while !condition() {
            wait_for(SECOND / 100).await;
        }
    };
    time::timeout(60 * SECOND, polling).await.unwrap();
}

async fn advance_clock(duration: Duration) {
    time::pause();
    time::advance(duration).await;
    time::resume();
}

/// Logs in to a fake server that only accepts the password `accepted`.
async fn log_in(auth: &Authenticator, accepted: &str) -> Result<(), Failure> {
    auth.ready().await?;
    let rejection = || Failure::new(ErrorKind::Denied, "refused");
    auth.log_in(|credentials| async move {
        (credentials.expose_password() == accepted).then_some(()).ok_or_else(rejection)
    })
    .await
}

#[tokio::test(start_paused = true)]
async fn a_rejection_is_permanent_only_before_the_first_login() {
    let (vault, auth) = vault(Duration::ZERO);
    assert_eq!(log_in(&auth, "b").await.unwrap_err().kind, ErrorKind::Denied);
    assert_eq!(vault.lock().calls, 1);
    vault.lock().password = Some("b");
    log_in(&auth, "b").await.unwrap();
    assert_eq!(log_in(&auth, "c").await.unwrap_err().kind, ErrorKind::Unavailable);

    let fixed = Authenticator::fixed(None, Some("a".into()));
    log_in(&fixed, "a").await.unwrap();
    assert_eq!(log_in(&fixed, "b").await.unwrap_err().kind, ErrorKind::Denied);
}

#[tokio::test(start_paused = true)]
async fn a_token_may_expire_before_the_first_connection() {
    let (vault, auth) = vault(Duration::ZERO);
    auth.ready().await.unwrap();
    wait_for(1000 * SECOND).await;
    vault.lock().password = Some("b");
    log_in(&auth, "b").await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn credentials_refresh_early_until_the_store_is_dropped() {
    let (vault, auth) = vault(900 * SECOND);
    vault.lock().delay = 20 * SECOND;
    futures::future::try_join_all((0..50).map(|_| log_in(&auth, "a"))).await.unwrap();
    wait_for(599 * SECOND).await;
    assert_eq!(vault.lock().calls, 1);
    vault.lock().password = Some("b");
    wait_for(25 * SECOND).await;
    let start = Instant::now();
    log_in(&auth, "b").await.unwrap();
    assert_eq!(start.elapsed(), Duration::ZERO);
    drop(auth);
    wait_for(2000 * SECOND).await;
    assert_eq!(vault.lock().calls, 2);
}

#[tokio::test(start_paused = true)]
async fn cached_credentials_are_used_while_the_provider_hangs() {
    let (vault, auth) = vault(3 * SECOND);
    log_in(&auth, "a").await.unwrap();
    vault.lock().delay = 9999 * SECOND;
    for _ in 0..100 {
        wait_for(SECOND).await;
        time::timeout(SECOND / 3, log_in(&auth, "a")).await.unwrap().unwrap();
    }
    assert!(vault.lock().calls > 2, "a hung call should time out and be retried");
}

#[tokio::test(start_paused = true)]
async fn repeated_login_failures_rarely_call_the_provider() {
    for password in [None, Some("a")] {
        let (vault, auth) = vault(Duration::ZERO);
        log_in(&auth, "a").await.unwrap();
        vault.lock().password = password;
        for _ in 0..1200 {
            let failure = log_in(&auth, "b").await.unwrap_err();
            assert_eq!(failure.detail.contains("sealed"), password.is_none());
            wait_for(SECOND / 20).await;
        }
        assert!(vault.lock().calls < 35);
        vault.lock().password = Some("b");
        wait_for(16 * SECOND).await;
        log_in(&auth, "b").await.unwrap();
    }
}

#[tokio::test(start_paused = true)]
async fn a_rejected_login_does_not_wait_for_a_hung_refresh() {
    let (vault, auth) = vault(3 * SECOND);
    log_in(&auth, "a").await.unwrap();
    assert!(auth.unanswered::<()>(SECOND).detail.contains("firewall"));
    vault.lock().delay = 9999 * SECOND;
    wait_for(3 * SECOND + SECOND / 2).await;
    assert!(auth.unanswered::<()>(SECOND).detail.contains("callback has not responded"));
    *vault.lock() = Vault { password: Some("b"), ..Vault::default() };
    time::timeout(SECOND, log_in(&auth, "b")).await.unwrap().unwrap();
    assert_eq!(vault.lock().calls, 1);
}

#[tokio::test(start_paused = true)]
async fn a_denial_is_permanent_if_a_new_user_is_also_denied() {
    let (vault, auth) = vault(Duration::ZERO);
    let denial = async || {
        log_in(&auth, "a").await.unwrap();
        let used = auth.account().await.unwrap();
        auth.after_denial::<()>(&used, Failure::new(ErrorKind::Denied, "")).await.kind
    };
    assert_eq!(denial().await, ErrorKind::Unavailable);
    assert_eq!(denial().await, ErrorKind::Denied);
    for _ in 0..6000 {
        wait_for(SECOND / 10).await;
        let _kind = denial().await;
    }
    assert!(vault.lock().calls < 25);
}

#[tokio::test]
async fn a_background_child_may_keep_the_commands_stdout_open() {
    let file = tempfile::NamedTempFile::new().unwrap();
    let script = format!("while [ -e {} ]; do sleep 1; done & printf a", file.path().display());
    log_in(&authenticator(&CredentialsProvider::shell(script)), "a").await.unwrap();
}

#[tokio::test]
async fn json_in_a_password_file_gets_a_hint() {
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, r#"{"password": "a"}"#).unwrap();
    let path = Some(file.path().display().to_string());
    let auth = Authenticator::choose(None, None, path, None, None).unwrap();
    assert!(log_in(&auth, "a").await.unwrap_err().detail.contains("`credentials_file`"));
}

#[tokio::test]
async fn common_tool_output_is_parsed_with_its_expiry() {
    clock::simulate();
    let rds = "h:5432/?Action=connect&X-Amz-Expires=900&X-Amz-Signature=0";
    for (text, user, password, expires) in [
        ("{p\r\n", None, "{p", false),
        ("1234", None, "1234", false),
        ("\"p\"\n", None, "p", false),
        (rds, None, rds, true),
        (r#"{"user": "u", "password": "p", "expires_in": 900}"#, Some("u"), "p", true),
        (r#"{"SecretString": "{\"username\":\"u\",\"password\":\"p\"}"}"#, Some("u"), "p", false),
        (r#"{"lease_duration":900,"data":{"username":"u","password":"p"}}"#, Some("u"), "p", true),
        (r#"{"lease_duration": 0, "data": {"password": "p", "ttl": 900}}"#, None, "p", true),
        (r#"{"data": {"data": {"password": "p"}, "metadata": {}}}"#, None, "p", false),
        (r#"{"accessToken": "p", "expires_on": END}"#, None, "p", true),
    ] {
        let file = tempfile::NamedTempFile::new().unwrap();
        // The command runs on another thread, which uses the real clock.
        let expiry = std::thread::spawn(clock::wall).join().unwrap().as_secs() + 900;
        std::fs::write(&file, text.replace("END", &expiry.to_string())).unwrap();
        let auth =
            authenticator(&CredentialsProvider::command(["cat", file.path().to_str().unwrap()]));
        log_in(&auth, password).await.expect(text);
        let account = auth.account().await.unwrap();
        assert_eq!(account.user.as_deref(), user, "{text}");
        if expires {
            std::fs::write(&file, "next").unwrap();
            advance_clock(601 * SECOND).await;
            poll_until(|| auth.is_outdated(&account)).await;
        }
    }
}

#[tokio::test]
async fn a_command_error_is_explained_without_leaking_secrets() {
    for (script, expected) in [
        ("echo SECRET; exit 3", "exit status: 3"),
        ("cat # SECRET", "is empty"),
        ("echo SECRET; echo more", "several lines"),
        (r#"echo '{"password": "SECRET'"#, "JSON is incomplete"),
        (r#"echo '{"pass": "SECRET"}'"#, "`password`"),
        ("yes SECRET", "exceeds the limit"),
    ] {
        let auth = authenticator(&CredentialsProvider::shell(script));
        let message = format!("{:?} {auth:?}", auth.ready().await.unwrap_err());
        assert!(message.contains(expected) && !message.contains("SECRET"), "{message}");
    }
}

#[tokio::test]
async fn a_timed_out_command_is_killed_with_its_children() {
    let file = tempfile::NamedTempFile::new().unwrap();
    let script = format!("sleep 600 & echo $! > {}; wait", file.path().display());
    let fetch =
        tokio::spawn(async { authenticator(&CredentialsProvider::shell(script)).ready().await });
    let child_pid = || std::fs::read_to_string(&file).unwrap().trim().parse().ok();
    poll_until(|| child_pid().is_some()).await;
    advance_clock(30 * SECOND).await;
    assert_eq!(fetch.await.unwrap().unwrap_err().kind, ErrorKind::Unavailable);
    poll_until(|| !leasehold_testbed::is_alive(child_pid().unwrap())).await;
}

#[test]
fn a_store_without_authentication_rejects_credentials() {
    let builder = Client::builder().credentials(CredentialsProvider::file("/none"));
    assert_eq!(builder.clone().url("memory:").build().unwrap_err().kind(), ErrorKind::Unsupported);
    let with_store = builder.store(leasehold::stores::Memory::new());
    assert_eq!(with_store.build().unwrap_err().kind(), ErrorKind::Invalid);
}
