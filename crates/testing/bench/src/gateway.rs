//! Starts a gateway with its default settings, and sends it requests over HTTP.

use std::ffi::OsStr;
use std::hash::{BuildHasher as _, RandomState};
use std::time::Duration;

use leasehold_testbed::Port;
use tempfile::TempDir;
use tokio::process::{Child, Command};

use crate::built::built;
use crate::callers::new_key;
use crate::http::Connection;
use crate::turn::Caller;

/// A `leasehold serve` process, which is killed on drop.
pub(crate) struct Gateway {
    process: Child,
    port: Port,
    access_token: String,
    _home: TempDir,
}

impl Gateway {
    /// Returns once the gateway serves requests.
    pub(crate) async fn start(store: &str) -> Self {
        let (port, home) = (Port::take(), tempfile::tempdir().unwrap());
        let serve = || {
            let mut command = Command::new(built("leasehold"));
            command.args(["--quiet", "serve", &format!("--listen=127.0.0.1:{}", port.number())]);
            // The user's settings must not apply, and the generated token must not stay behind.
            let variables =
                [("HOME", home.path().as_os_str()), ("LEASEHOLD_STORE", OsStr::new(store))];
            command.env_clear().envs(variables).kill_on_drop(true);
            command
        };
        let mut process = serve().spawn().unwrap();
        tokio::select! {
            () = wait_until_ready(port.number()) => {}
            status = process.wait() => panic!("the gateway exited: {status:?}"),
        }
        let printed = serve().arg("--print-token").output().await.unwrap();
        assert!(printed.status.success(), "{}", String::from_utf8_lossy(&printed.stderr));
        let access_token = String::from_utf8(printed.stdout).unwrap().trim().to_owned();
        Self { process, port, access_token, _home: home }
    }

    pub(crate) fn pid(&self) -> u32 {
        self.process.id().unwrap()
    }

    pub(crate) async fn callers(&self, count: usize, requests: Requests) -> Vec<GatewayCaller> {
        let mut callers = Vec::new();
        for _ in 0..count {
            let connection = Connection::open(self.port.number(), Some(&self.access_token)).await;
            callers.push(GatewayCaller { connection: connection.unwrap(), requests });
        }
        callers
    }
}

async fn wait_until_ready(port: u16) {
    loop {
        match Connection::open(port, None).await {
            Ok(mut connection) => return connection.get("/healthz").await,
            Err(_) => tokio::time::sleep(Duration::from_millis(10)).await,
        }
    }
}

/// The two requests that make up a pair.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Requests {
    /// Acquires and releases a new key.
    Lock,
    /// The same with a `request_id`, as leasehold's clients send it.
    LockWithId,
    /// Reads `/healthz` twice, which is the least that two requests can cost.
    Empty,
}

pub(crate) struct GatewayCaller {
    connection: Connection,
    pub(crate) requests: Requests,
}

impl Caller for GatewayCaller {
    async fn pair(&mut self) {
        let body = match self.requests {
            Requests::Lock => "{}".to_owned(),
            Requests::LockWithId => {
                let [high, low] = [0, 1].map(|half: u8| RandomState::new().hash_one(half));
                format!(r#"{{"request_id":"{high:016x}{low:016x}"}}"#)
            }
            Requests::Empty => {
                self.connection.get("/healthz").await;
                return self.connection.get("/healthz").await;
            }
        };
        let key = new_key().replace('/', "%2F");
        let grant = self.connection.post(&format!("/v1/locks/{key}/acquire"), &body).await;
        let body = format!(r#"{{"token":{}}}"#, grant["token"]);
        let released = self.connection.post(&format!("/v1/locks/{key}/release"), &body).await;
        assert_eq!(released["held"], true, "{released}");
    }
}
