//! Temporary AWS credentials. `aws-config` reads the process's environment, so each store runs in
//! a child process, in which STS and SSO point at a mock and the metadata service is disabled or
//! points there too.

use std::path::PathBuf;
use std::process::Stdio;
use std::time::Duration;
use std::{env, fs, io};

use leasehold::Key;
use leasehold_register::Register as _;
use leasehold_s3::Bucket;
use serde_json::json;
use tempfile::TempDir;
use tokio::io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::process::{Child, Command};

use crate::mock::{Mock, Reply, Request, SECRET, error, refusal};

const CHILD_URL: &str = "CHILD_BUCKET_URL";
const NEVER: &str = "2200-01-01T00:00:00Z";
const KEYS: &str = "aws_access_key_id = base\naws_secret_access_key = HUSH42\n";
const ROLE: &str = "role_arn = arn:aws:iam::1:role/locks\n";
const WITH_METADATA: (&str, &str) = ("AWS_EC2_METADATA_DISABLED", "false");

/// In a child process, reads a key for each line of stdin, with all logging enabled.
async fn serve_if_child() {
    let Ok(url) = env::var(CHILD_URL) else { return };
    tracing_subscriber::fmt().with_max_level(tracing::Level::TRACE).with_writer(io::stderr).init();
    let (bucket, key) = (Bucket::new(&url).unwrap(), Key::new("k").unwrap());
    let mut lines = BufReader::new(tokio::io::stdin()).lines();
    while let Ok(Some(_)) = lines.next_line().await {
        match bucket.read(&key).await {
            Ok(_) => println!("\n=ok"),
            Err(failure) => println!("\n={:?}: {:?}", failure.kind, failure.in_full()),
        }
    }
    std::process::exit(0);
}

struct Machine {
    bucket: Mock,
    /// Plays STS, SSO, the container's endpoint and the metadata service.
    services: Mock,
    home: TempDir,
}

/// Issues a key whose id names its source.
fn issue(request: &Request) -> Reply {
    let keys = |id: &str| {
        json!({ "AccessKeyId": id, "SecretAccessKey": SECRET, "Token": SECRET, "Expiration": NEVER })
            .to_string()
    };
    let assumed = |action: &str, id: &str| {
        format!(
            "<{action}Response><{action}Result><Credentials><AccessKeyId>{id}</AccessKeyId>\
             <SecretAccessKey>{SECRET}</SecretAccessKey><SessionToken>{SECRET}</SessionToken>\
             <Expiration>{NEVER}</Expiration></Credentials></{action}Result></{action}Response>"
        )
    };
    let body = match request.path.as_str() {
        "/container" => keys(request.header("authorization").unwrap_or("container")),
        "/latest/api/token" | "/latest/meta-data/iam/security-credentials/" => "role".to_owned(),
        "/latest/meta-data/iam/security-credentials/role" => keys("instance"),
        "/token" => json!({ "accessToken": "HUSH42-fresh", "expiresIn": 3600 }).to_string(),
        path if path.starts_with("/federation/credentials") => {
            let token = request.header("x-amz-sso_bearer_token").unwrap();
            json!({ "roleCredentials": {
                "accessKeyId": token.replace(SECRET, "sso"), "secretAccessKey": SECRET,
                "sessionToken": SECRET, "expiration": 7_000_000_000_000_u64,
            }})
            .to_string()
        }
        "/" if request.body.contains("WebIdentityToken=HUSH42") => {
            assumed("AssumeRoleWithWebIdentity", "web")
        }
        "/" => assumed("AssumeRole", &format!("role-of-{}", signer(request))),
        _ => return error(404, "NotFound"),
    };
    (200, "x-aws-ec2-metadata-token-ttl-seconds: 21600\r\n".to_owned(), body)
}

fn signer(request: &Request) -> &str {
    request.header("authorization").unwrap().split(['=', '/']).nth(1).unwrap()
}

impl Machine {
    async fn start() -> Self {
        let (bucket, services) = (Mock::start().await, Mock::start().await);
        services.script(|request| Some(issue(request)));
        let home = tempfile::tempdir().unwrap();
        fs::create_dir_all(home.path().join(".aws/sso/cache")).unwrap();
        Self { bucket, services, home }
    }

    fn path(&self, name: &str) -> PathBuf {
        self.home.path().join(name)
    }

    fn write(&self, name: &str, text: &str) -> String {
        fs::write(self.path(name), text).unwrap();
        self.path(name).display().to_string()
    }

    fn configure(&self, default_profile: &str) {
        self.write(".aws/config", &format!("[default]\n{default_profile}"));
    }

    /// Writes the script that `credential_process = sh login` runs.
    fn set_process(&self, id: &str, expiry: &str) {
        let output = json!({
            "Version": 1, "AccessKeyId": id, "SecretAccessKey": SECRET, "Expiration": expiry,
        });
        self.write("login.new", &format!("echo '{output}'"));
        fs::rename(self.path("login.new"), self.path("login")).unwrap();
    }

    fn container(&self) -> String {
        format!("{}/container", self.services.endpoint)
    }

    fn store(&self, variables: &[(&str, &str)]) -> Store<'_> {
        let services = ["ENDPOINT_URL_STS", "ENDPOINT_URL_SSO", "ENDPOINT_URL_SSO_OIDC"];
        let services = services.into_iter().chain(["EC2_METADATA_SERVICE_ENDPOINT"]);
        let child = Command::new(env::current_exe().unwrap())
            .args(["--exact", "roles::the_first_configured_source_wins", "--nocapture"])
            .current_dir(self.home.path())
            .env_clear()
            .env("PATH", env::var_os("PATH").unwrap())
            .env("HOME", self.home.path())
            .env(CHILD_URL, "s3://b?timeout=30s")
            .env("AWS_ENDPOINT_URL", &self.bucket.endpoint)
            .env("AWS_EC2_METADATA_DISABLED", "true")
            .envs(services.map(|name| (format!("AWS_{name}"), &self.services.endpoint)))
            .envs(variables.iter().copied())
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(fs::File::create(self.path("log")).unwrap())
            .kill_on_drop(true)
            .spawn();
        Store { child: child.unwrap(), machine: self }
    }

    async fn read(&self, variables: &[(&str, &str)]) -> Result<String, String> {
        self.store(variables).read().await
    }

    async fn assert_fails(&self, variables: &[(&str, &str)], says: &str) {
        let said = self.read(variables).await.unwrap_err();
        assert!(said.starts_with("Denied") && said.contains(says), "{said}");
        assert!(self.bucket.requests().is_empty());
    }
}

struct Store<'a> {
    child: Child,
    machine: &'a Machine,
}

impl Store<'_> {
    /// Returns the id of the key that signed the request, or the error. Neither the error nor the
    /// log may contain a secret.
    async fn read(&mut self) -> Result<String, String> {
        self.child.stdin.as_mut().unwrap().write_all(b"\n").await.unwrap();
        let mut lines = BufReader::new(self.child.stdout.as_mut().unwrap()).lines();
        let said = loop {
            let line = lines.next_line().await.unwrap().expect("the child is running");
            if let Some(said) = line.strip_prefix('=') {
                break said.to_owned();
            }
        };
        let log = self.log();
        assert!(!said.contains(SECRET) && !log.contains(SECRET), "{said}\n{log}");
        if said != "ok" {
            return Err(said);
        }
        Ok(signer(&self.machine.bucket.requests().pop().unwrap()).to_owned())
    }

    fn log(&self) -> String {
        fs::read_to_string(self.machine.path("log")).unwrap()
    }
}

fn pause() -> tokio::time::Sleep {
    // sleep: the polling interval.
    tokio::time::sleep(Duration::from_millis(50))
}

#[tokio::test]
async fn the_first_configured_source_wins() {
    serve_if_child().await;
    let machine = Machine::start().await;
    let (uri, file) = (machine.container(), machine.write("pod", "from-file"));
    let profile = machine.write("keys", &format!("[default]\n{KEYS}"));
    let token = machine.write("token", "HUSH42\n");
    let mut variables = Vec::new();
    for (added, id) in [
        (&[WITH_METADATA][..], "instance"),
        (&[("AWS_CONTAINER_CREDENTIALS_FULL_URI", &uri)], "container"),
        (&[("AWS_CONTAINER_AUTHORIZATION_TOKEN", "snap-start")], "snap-start"),
        (&[("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE", &file)], "from-file"),
        (&[("AWS_SHARED_CREDENTIALS_FILE", &profile)], "base"),
        (&[("AWS_WEB_IDENTITY_TOKEN_FILE", &token), ("AWS_ROLE_ARN", "arn")], "web"),
        (&[("AWS_ACCESS_KEY_ID", "variable"), ("AWS_SECRET_ACCESS_KEY", SECRET)], "variable"),
    ] {
        variables.extend_from_slice(added);
        assert_eq!(machine.read(&variables).await.unwrap(), id);
    }
    assert!(machine.services.requests().iter().all(|it| !it.path.contains("region")));
}

#[tokio::test]
async fn a_disabled_metadata_service_is_never_contacted() {
    let machine = Machine::start().await;
    let role = format!("{ROLE}credential_source = Ec2InstanceMetadata");
    for profile in ["", &role] {
        machine.configure(profile);
        machine.assert_fails(&[("AWS_EC2_METADATA_DISABLED", " True")], "rules out").await;
    }
    assert_eq!(machine.services.state().connections, 0);
    assert_eq!(machine.read(&[WITH_METADATA]).await.unwrap(), "role-of-instance");
}

#[tokio::test]
async fn a_role_follows_its_rotated_source_profile() {
    let machine = Machine::start().await;
    let configure =
        |keys: &str| machine.configure(&format!("{ROLE}source_profile = p\n[profile p]\n{keys}"));
    configure(KEYS);
    let mut store = machine.store(&[]);
    for _ in 0..2 {
        assert_eq!(store.read().await.unwrap(), "role-of-base");
    }
    assert_eq!(machine.services.requests().len(), 1);
    machine.bucket.script(|it| (signer(it) == "role-of-base").then(|| error(400, "ExpiredToken")));
    configure(&KEYS.replace("base", "new"));
    assert_eq!(store.read().await.unwrap(), "role-of-new");
}

#[tokio::test]
async fn an_sso_session_is_used_and_refreshed() {
    let machine = Machine::start().await;
    machine.configure(
        "sso_session = test\nsso_account_id = 1\nsso_role_name = Locks\n[sso-session test]\n\
         sso_region = eu-west-1\nsso_start_url = https://example.invalid/start",
    );
    machine.assert_fails(&[], "aws sso login").await;
    for (expiry, id) in [(NEVER, "sso-saved"), ("2020-01-01T00:00:00Z", "sso-fresh")] {
        let token = json!({
            "accessToken": "HUSH42-saved", "expiresAt": expiry, "refreshToken": SECRET,
            "clientId": "id", "clientSecret": SECRET, "registrationExpiresAt": NEVER,
        });
        // The file is named after the SHA-1 of the session's name.
        let name = ".aws/sso/cache/a94a8fe5ccb19ba61c4c0873d391e987982fbbd3.json";
        machine.write(name, &token.to_string());
        assert_eq!(machine.read(&[]).await.unwrap(), id);
    }
    machine.services.script(|_| Some((401, String::new(), SECRET.to_owned())));
    machine.assert_fails(&[], "returned 401. For SSO, run `aws sso login`").await;
}

#[tokio::test]
async fn a_broken_source_never_yields_to_the_next() {
    let machine = Machine::start().await;
    let uri = machine.container();
    let others = [WITH_METADATA, ("AWS_CONTAINER_CREDENTIALS_FULL_URI", &uri)];
    for (profile, says) in [
        ("credential_process = echo HUSH42 >&2; exit 1", "credential_process"),
        ("credential_process = echo HUSH42", "credential_process"),
        (r#"credential_process = echo '{"Version": "HUSH42"}'"#, "credential_process"),
        ("role_arn = arn\nsource_profile = absent\n  token = HUSH42", "`absent"),
        ("role_arn = arn", "source_profile"),
        ("role_arn = arn\ncredential_source = Environment", "source failed"),
        ("role_arn = arn\nHUSH42", "could not parse"),
        ("sso_session = absent", "was not found"),
        ("source_profile = other", "is incomplete"),
        ("aws_secret_access_key = HUSH42", "is incomplete"),
        ("login_session = arn", "export-credentials"),
    ] {
        machine.configure(profile);
        machine.assert_fails(&others, says).await;
    }
    machine.configure("");
    let token = ("AWS_WEB_IDENTITY_TOKEN_FILE", "absent");
    for (broken, says) in [
        (&[("AWS_PROFILE", "absent")][..], "does not match any profile"),
        (&[token], "needs both"),
        (&[token, ("AWS_ROLE_ARN", "arn")], "cannot read AWS_WEB_IDENTITY_TOKEN_FILE"),
        (&[("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE", "absent")], "AWS_CONTAINER_ variables"),
    ] {
        machine.assert_fails(&[&others, broken].concat(), says).await;
    }
    assert_eq!(machine.services.state().connections, 0);
}

#[tokio::test]
async fn a_busy_credential_service_is_no_denial() {
    let machine = Machine::start().await;
    machine.configure(&format!("{ROLE}source_profile = default\n{KEYS}"));
    let token = machine.write("token", SECRET);
    let web = [("AWS_WEB_IDENTITY_TOKEN_FILE", &*token), ("AWS_ROLE_ARN", "arn")];
    for (status, code, kind) in [
        (400, "Throttling", "Unavailable"),
        (400, "IDPCommunicationError", "Unavailable"),
        (503, "ServiceUnavailable", "Unavailable"),
        (400, "InvalidIdentityToken", "Denied"),
    ] {
        machine.services.script(move |_| Some(refusal(status, code, SECRET)));
        for variables in [&web[..], &[]] {
            let said = machine.read(variables).await.unwrap_err();
            assert!(said.starts_with(kind) && said.contains(code), "{said}");
        }
    }
    machine.configure("");
    machine.assert_fails(&[WITH_METADATA], "set AWS_ACCESS_KEY_ID").await;
}

#[tokio::test]
async fn a_process_runs_again_when_its_keys_expire() {
    let machine = Machine::start().await;
    machine.configure("credential_process = sh login");
    machine.set_process("old", &(jiff::Timestamp::now() + Duration::from_secs(6)).to_string());
    let mut store = machine.store(&[]);
    assert_eq!(store.read().await.unwrap(), "old");
    machine.set_process("new", NEVER);
    while store.read().await.unwrap() != "new" {
        pause().await;
    }
}

/// A permission error starts the refresh.
#[tokio::test]
async fn a_role_serves_while_its_source_hangs_or_fails() {
    let machine = Machine::start().await;
    machine.configure("credential_process = sh login");
    machine.set_process("old", NEVER);
    let mut store = machine.store(&[]);
    assert_eq!(store.read().await.unwrap(), "old");
    let hang = "touch running; while [ -e \"$HOME/running\" ]; do sleep 0.1; done; exit 1";
    machine.write("login", hang);
    let mut denial = Some(error(403, "AccessDenied"));
    machine.bucket.script(move |_| denial.take());
    assert!(store.read().await.unwrap_err().starts_with("Denied"));
    while !machine.path("running").exists() {
        assert_eq!(store.read().await.unwrap(), "old");
        pause().await;
    }
    assert_eq!(store.read().await.unwrap(), "old");
    fs::remove_file(machine.path("running")).unwrap();
    while !store.log().contains("could not refresh the AWS credentials") {
        pause().await;
    }
    assert_eq!(store.read().await.unwrap(), "old");
}

#[tokio::test]
async fn given_variables_never_mix_with_those_of_the_process() {
    let machine = Machine::start().await;
    let uri = machine.container();
    let variables =
        [("AWS_CONTAINER_CREDENTIALS_FULL_URI", &*uri), ("AWS_EC2_METADATA_DISABLED", "true")];
    let bucket = machine.bucket.bucket("s3", &variables);
    let failure = bucket.read(&Key::new("k").unwrap()).await.unwrap_err();
    assert!(failure.detail.contains("in the process's environment"), "{failure}");
}
