//! A MongoDB server or replica set for one test.
//!
//! Neither Debian nor conda-forge packages a MongoDB shell, and the driver would make every test
//! binary much larger. This file therefore sends the few admin commands itself.

use std::ffi::OsString;
use std::fs;
use std::io::{self, Read as _, Write as _};
use std::net::TcpStream;
use std::path::{Path, PathBuf};
use std::time::Duration;

use serde_json::{Value, json};
use tempfile::TempDir;

use crate::certificates::Certificates;
use crate::clock::Clock;
use crate::missing::conda;
use crate::port::{Port, hosts};
use crate::postgres::{DATABASE, PASSWORD};
use crate::server::{Server, Spec, until};

/// Running servers, which are killed on drop or when the test process exits.
#[derive(Debug)]
pub struct Mongodb {
    // Dropped first, so that the servers exit before their directory is deleted.
    members: Vec<Server>,
    ports: Vec<Port>,
    login: String,
    clock: Option<Clock>,
    home: TempDir,
}

impl Mongodb {
    /// Starts a standalone server without authentication.
    #[must_use]
    pub fn start() -> Self {
        Self::start_with(1, &[])
    }

    /// Starts a standalone server with the user `owner`, who may do everything.
    #[must_use]
    pub fn with_login() -> Self {
        let mut server = Self::start_with(1, &["--auth".into()]);
        // The first user needs no login.
        let roles = json!([{ "role": "root", "db": "admin" }]);
        let owner = json!({ "pwd": PASSWORD, "roles": roles, "mechanisms": ["SCRAM-SHA-256"] });
        server.command("admin", &format!(r#"{{"createUser":"owner",{}"#, &owner.to_string()[1..]));
        server.login = format!("owner:{PASSWORD}@");
        server
    }

    /// Starts a standalone TLS server that requires a client certificate, and also returns the
    /// certificates. [`Mongodb::identity`] returns the client's file.
    #[must_use]
    pub fn with_tls(directory: &Path) -> (Self, Certificates) {
        let made = Certificates::make(directory);
        let both = joined(&made.server(), &made.server_key());
        let args = [
            // The probe has no TLS.
            "--tlsMode=preferTLS".to_owned(),
            format!("--tlsCAFile={}", made.ca().display()),
            format!("--tlsCertificateKeyFile={}", both.display()),
        ];
        (Self::start_with(1, &args), made)
    }

    /// The certificate and the key of the client, in one file.
    #[must_use]
    pub fn identity(certificates: &Certificates) -> PathBuf {
        joined(&certificates.client(), &certificates.client_key())
    }

    /// Starts the replica set `locks` with three members, and waits for its primary.
    #[must_use]
    pub fn replica_set() -> Self {
        Self::replica_set_of(3)
    }

    /// Like `replica_set`, with this many members.
    #[must_use]
    pub fn replica_set_of(members: usize) -> Self {
        let set = Self::start_with(members, &["--replSet=locks".into(), "--oplogSize=8".into()]);
        let member = |(id, port)| json!({ "_id": id, "host": hosts([port]) });
        let members: Vec<_> = (0..).zip(set.ports()).map(member).collect();
        let settings = json!({ "electionTimeoutMillis": 6000, "heartbeatIntervalMillis": 500 });
        let config = json!({ "_id": "locks", "members": members, "settings": settings });
        set.command("admin", &json!({ "replSetInitiate": config }).to_string());
        set.primary();
        let serves = |port: u16| {
            let hello = ask(port, "admin", r#"{"hello":1}"#).unwrap_or_default();
            hello.contains("isWritablePrimary\0\x01") || hello.contains("secondary\0\x01")
        };
        until(&set, "the first copies", || set.ports().into_iter().all(serves));
        set
    }

    /// Starts a standalone server with its own clock. See [`Mongodb::set_clock`].
    #[must_use]
    pub fn with_own_clock() -> Self {
        Self::launch(1, &[], true)
    }

    /// Offsets the server's wall clock from the machine's. A negative offset is in the past.
    pub fn set_clock(&self, seconds: i64) {
        self.clock.as_ref().expect("start it with `with_own_clock`").set_ahead(seconds);
    }

    fn start_with(members: usize, more: &[String]) -> Self {
        Self::launch(members, more, false)
    }

    fn launch(members: usize, more: &[String], own_clock: bool) -> Self {
        let home = TempDir::with_prefix("leasehold-mongodb-").expect("cannot make a directory");
        fs::write(home.path().join("config"), "{}").expect("cannot write the configuration");
        let ports: Vec<_> = (0..members).map(|_| Port::take()).collect();
        let clock = own_clock.then(|| Clock::make(home.path()));
        let start = |port: &Port| {
            let env = clock.iter().flat_map(Clock::env).collect();
            Server::start(Spec { env, ..spec(home.path(), port.number(), more) })
        };
        let members = ports.iter().map(start).collect();
        Self { members, ports, login: String::new(), clock, home }
    }

    /// Restarts a standalone server with authentication enabled.
    pub fn demand_logins(&self) {
        let config = r#"{"security": {"authorization": "enabled"}}"#;
        fs::write(self.home.path().join("config"), config).expect("cannot write the configuration");
        self.members[0].stop();
        self.members[0].start_again();
    }

    /// The processes, to pause, kill and start again.
    #[must_use]
    pub fn members(&self) -> &[Server] {
        &self.members
    }

    /// The ports of the members, on 127.0.0.1.
    #[must_use]
    pub fn ports(&self) -> Vec<u16> {
        self.ports.iter().map(Port::number).collect()
    }

    /// Waits until a member is the primary, and returns its index.
    #[expect(clippy::must_use_candidate, reason = "a caller may only wait")]
    pub fn primary(&self) -> usize {
        let found = std::cell::Cell::new(None);
        until(self, "an election", || {
            let leads = |port: u16| {
                let hello = ask(port, "admin", r#"{"hello":1}"#);
                hello.is_ok_and(|hello| hello.contains("isWritablePrimary\0\x01"))
            };
            found.set(self.ports().into_iter().position(leads));
            found.get().is_some()
        });
        found.get().expect("it was found")
    }

    /// The URL of the database `locks`, with the login of [`Mongodb::with_login`].
    #[must_use]
    pub fn url(&self) -> String {
        self.url_on(&self.ports())
    }

    /// Like `url`, through proxies on these ports.
    #[must_use]
    pub fn url_on(&self, ports: &[u16]) -> String {
        let source = if self.login.is_empty() { "" } else { "?authSource=admin" };
        format!("mongodb://{}{}/{DATABASE}{source}", self.login, hosts(ports.iter().copied()))
    }

    /// The URL of a user of the database `locks`.
    #[must_use]
    pub fn url_as(&self, user: &str, password: &str) -> String {
        format!("mongodb://{user}:{password}@{}/{DATABASE}", hosts(self.ports()))
    }

    /// Sends a JSON command to the first member, without authenticating. Returns the BSON response
    /// as a lossy string that tests can search.
    #[expect(clippy::must_use_candidate, reason = "most commands are sent for their effect")]
    pub fn command(&self, database: &str, command: &str) -> String {
        ask(self.ports[0].number(), database, command).unwrap_or_else(|why| panic!("{why}"))
    }

    /// Runs each `db.runCommand(…)` in a section of a Markdown page against the database `locks`.
    #[expect(clippy::must_use_candidate, reason = "most commands are sent for their effect")]
    pub fn follow(&self, page: &str, section: &str) -> String {
        let (_, rest) = page.split_once(&format!("\n## {section}\n")).expect("the section");
        let commands = rest.split("\n## ").next().expect("its text").split("\ndb.runCommand(");
        let commands = commands.skip(1).map(|rest| &rest[..=rest.find("})").expect("its end")]);
        let answers: String = commands.map(|command| self.command(DATABASE, command)).collect();
        assert!(!answers.is_empty(), "no command under {section:?}");
        answers
    }
}

fn spec(home: &Path, port: u16, more: &[String]) -> Spec {
    let data = home.join(format!("data-{port}"));
    fs::create_dir(&data).expect("cannot make the data directory");
    let args = [
        &*format!("--config={}", home.join("config").display()),
        &format!("--dbpath={}", data.display()),
        &format!("--port={port}"),
        "--bind_ip=127.0.0.1",
        "--nounixsocket",
        "--wiredTigerCacheSizeGB=0.25",
        // By default, the journal preallocates 200 MB.
        "--wiredTigerEngineConfigString=log=(file_max=4MB,prealloc=false)",
        // For `configureFailPoint`.
        "--setParameter=enableTestCommands=1",
        "--setParameter=diagnosticDataCollectionEnabled=false",
        // The minimum, because iterations are slow in a debug build of the client.
        "--setParameter=scramSHA256IterationCount=5000",
    ]
    .map(OsString::from);
    Spec {
        name: "MongoDB",
        program: conda("mongodb=8", "mongod"),
        args: args.into_iter().chain(more.iter().map(OsString::from)).collect(),
        env: Vec::new(),
        log: home.join(format!("log-{port}")),
        ready: Box::new(move || ask(port, "admin", r#"{"hello":1}"#).map(drop)),
    }
}

/// Writes a file with a certificate and its key.
fn joined(certificate: &Path, key: &Path) -> PathBuf {
    let both = certificate.with_extension("both");
    let parts = [certificate, key].map(|file| fs::read(file).expect("it was made"));
    fs::write(&both, parts.concat()).expect("cannot write a certificate");
    both
}

fn ask(port: u16, database: &str, command: &str) -> Result<String, String> {
    let mut fields: serde_json::Map<_, _> = serde_json::from_str(command).expect("an object");
    fields.insert("$db".to_owned(), database.into());
    // The first field names the command, and the map may sort its fields.
    let name = command.split('"').nth(1).expect("a field");
    let mut fields: Vec<_> = fields.into_iter().collect();
    fields.sort_by_key(|(field, _)| field != name);
    let answer = exchange(port, &document(fields)).map_err(|why| why.to_string())?;
    let ok = [&b"\x01ok\0"[..], &1_f64.to_le_bytes()].concat();
    let text = String::from_utf8_lossy(&answer).into_owned();
    if answer.windows(ok.len()).any(|part| part == ok) { Ok(text) } else { Err(text) }
}

/// Sends one `OP_MSG` and returns the response.
fn exchange(port: u16, body: &[u8]) -> io::Result<Vec<u8>> {
    const OP_MSG: usize = 2013;
    let mut stream = TcpStream::connect(("127.0.0.1", port))?;
    stream.set_read_timeout(Some(Duration::from_mins(1)))?;
    // messageLength, requestID, responseTo, opCode and flagBits.
    let header = [21 + body.len(), 1, 0, OP_MSG, 0].map(number).concat();
    stream.write_all(&[&header[..], &[0], body].concat())?;
    let mut length = [0; 4];
    stream.read_exact(&mut length)?;
    let mut answer = Vec::new();
    stream.take(u64::from(u32::from_le_bytes(length)) - 4).read_to_end(&mut answer)?;
    Ok(answer)
}

fn number(number: usize) -> [u8; 4] {
    u32::try_from(number).expect("it is small").to_le_bytes()
}

/// Fields as BSON (<https://bsonspec.org/spec.html>).
fn document(fields: impl IntoIterator<Item = (String, Value)>) -> Vec<u8> {
    let mut all = Vec::new();
    for (name, value) in fields {
        let (kind, bytes) = match value {
            Value::String(text) => (2, [&number(text.len() + 1), text.as_bytes(), &[0]].concat()),
            Value::Object(fields) => (3, document(fields)),
            Value::Array(items) => {
                let named = items.into_iter().enumerate().map(|(at, item)| (at.to_string(), item));
                (4, document(named.collect::<Vec<_>>()))
            }
            Value::Bool(truth) => (8, vec![u8::from(truth)]),
            Value::Null => (10, Vec::new()),
            Value::Number(whole) => (18, whole.as_i64().expect("an integer").to_le_bytes().into()),
        };
        all.extend([&[kind], name.as_bytes(), &[0], &bytes].concat());
    }
    [&number(all.len() + 5), &all[..], &[0]].concat()
}
