//! Starts a gateway and sends it lock requests over HTTP.

use std::net::Ipv4Addr;
use std::time::Duration;

use futures::future::join_all;
use leasehold_testbed::Port;
use serde_json::{Value, json};
use tokio::io::{AsyncBufReadExt as _, AsyncReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::net::TcpStream;
use tokio::process::{Child, Command};

use crate::built::built;
use crate::callers::new_key;
use crate::turn::Caller;

/// A `leasehold serve` process, which is killed on drop.
pub(crate) struct Gateway(Child, Port);

impl Gateway {
    pub(crate) fn start(store: &str) -> Self {
        let (port, mut serve) = (Port::take(), Command::new(built("leasehold")));
        serve.args(["--quiet", "serve", "--no-auth"]);
        serve.arg(format!("--listen=127.0.0.1:{}", port.number()));
        Self(serve.env("LEASEHOLD_STORE", store).kill_on_drop(true).spawn().unwrap(), port)
    }

    pub(crate) async fn callers(&mut self, count: usize) -> Vec<Http> {
        let port = self.1.number();
        tokio::select! {
            callers = join_all((0..count).map(|_| Http::connect(port))) => callers,
            status = self.0.wait() => panic!("the gateway ended: {status:?}"),
        }
    }
}

/// An HTTP client with one keep-alive connection.
pub(crate) struct Http(BufReader<TcpStream>);

impl Http {
    /// Retries until the gateway is listening.
    async fn connect(port: u16) -> Self {
        loop {
            if let Ok(stream) = TcpStream::connect((Ipv4Addr::LOCALHOST, port)).await {
                stream.set_nodelay(true).unwrap();
                return Self(BufReader::new(stream));
            }
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
    }

    async fn ask(&mut self, path: &str, body: &Value) -> Value {
        let body = body.to_string();
        let request = format!(
            "POST {path} HTTP/1.1\r\nHost: localhost\r\n\
             Content-Type: application/json\r\nContent-Length: {}\r\n\r\n{body}",
            body.len()
        );
        self.0.write_all(request.as_bytes()).await.unwrap();
        let (mut line, mut length) = (String::new(), 0);
        while self.0.read_line(&mut line).await.unwrap() > "\r\n".len() {
            line.make_ascii_lowercase();
            if let Some(digits) = line.strip_prefix("content-length: ") {
                length = digits.trim().parse().unwrap();
            }
            line.clear();
        }
        let mut answer = vec![0; length];
        self.0.read_exact(&mut answer).await.unwrap();
        serde_json::from_slice(&answer).unwrap()
    }
}

impl Caller for Http {
    async fn pair(&mut self) {
        let key = new_key().replace('/', "%2F");
        let grant = self.ask(&format!("/v1/locks/{key}/acquire"), &json!({})).await;
        let token = json!({ "token": grant["token"] });
        let ended = self.ask(&format!("/v1/locks/{key}/release"), &token).await;
        assert_eq!(ended["held"], true, "{grant} {ended}");
    }
}
