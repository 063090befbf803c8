//! Gateways as real processes, and clients that talk to them.

use std::io::Write as _;
use std::net::TcpStream;
use std::sync::OnceLock;

use leasehold_testbed::{Process, Redis};
use serde_json::{Value, json};
use ureq::http::Response;
use ureq::{Agent, Body};

use crate::lab::{LEASEHOLD, Lab, PATIENCE, eventually, serve, serve_as_given};
use crate::serve::description;

/// Runs a test over the embedded store, and over a Redis server.
pub(crate) fn over_each(test: impl Fn(&Lab)) {
    test(&Lab::new());
    let server = Redis::start();
    // A request to a busy machine may take longer than the default.
    test(&Lab::at(format!("{}?timeout=20s", server.url())));
}

impl Lab {
    /// Starts a gateway on a free port.
    pub(crate) fn gateway(&self, options: &[&str]) -> Gateway {
        let (process, address) =
            serve(LEASEHOLD.as_ref(), &self.path(""), self.direct_store(), options);
        Gateway { process, address, token: None }
    }

    /// Starts a gateway that generates its token, and sends that token with each request.
    pub(crate) fn gateway_with_token(&self, options: &[&str]) -> Gateway {
        let (process, address) =
            serve_as_given(LEASEHOLD.as_ref(), &self.path(""), self.direct_store(), options);
        let printed = self.run(&["serve", "--print-token", "--listen", &address]);
        assert_eq!(printed.code, Some(0), "{printed:?}");
        Gateway { process, address, token: Some(printed.stdout.trim().to_owned()) }
    }
}

/// A gateway that ends with the test.
pub(crate) struct Gateway {
    pub(crate) process: Process,
    pub(crate) address: String,
    /// Sent with each request.
    pub(crate) token: Option<String>,
}

/// An answer.
#[derive(Debug)]
pub(crate) struct Reply {
    pub(crate) status: u16,
    pub(crate) headers: ureq::http::HeaderMap,
    pub(crate) text: String,
    pub(crate) body: Value,
}

impl Gateway {
    pub(crate) fn post(&self, path: &str, body: &Value) -> Reply {
        self.send("POST", path, Some("application/json"), body.to_string().as_bytes())
    }

    pub(crate) fn get(&self, path: &str) -> Reply {
        self.send("GET", path, None, b"")
    }

    /// Sends a request, and compares the answer with the description of the gateway.
    pub(crate) fn send(&self, method: &str, path: &str, kind: Option<&str>, body: &[u8]) -> Reply {
        /// All gateways of a test are the same program.
        static API: OnceLock<Value> = OnceLock::new();
        let ask = |method: &str, path: &str, kind, body: &[u8]| {
            send(&self.address, self.token.as_deref(), method, path, kind, body)
                .unwrap_or_else(|error| panic!("{method} {path}: {error}"))
        };
        let api = API.get_or_init(|| ask("GET", "/openapi.json", None, b"").body);
        let reply = ask(method, path, kind, body);
        description::check(api, method, path, &reply);
        reply
    }

    /// Takes a key, or a place in its queue. A thread renews the place, which has a short lease,
    /// until the wait or the gateway ends.
    pub(crate) fn take_or_queue(&self, key: &str, mut ask: Value) -> Value {
        let path = format!("/v1/locks/{key}/acquire");
        (ask["wait_ms"], ask["keep_place"]) = (1.into(), true.into());
        let reply = self.post(&path, &ask);
        if reply.status != 200 {
            assert_eq!(reply.status, 202, "{reply:?}");
            ask["place"] = reply.body["place"].clone();
            let (address, token, ask) = (self.address.clone(), self.token.clone(), ask.to_string());
            std::thread::spawn(move || {
                loop {
                    // sleep: the time between two heartbeats.
                    std::thread::sleep(std::time::Duration::from_secs(4));
                    let (token, kind) = (token.as_deref(), Some("application/json"));
                    let reply = send(&address, token, "POST", &path, kind, ask.as_bytes());
                    if !reply.is_ok_and(|reply| ![200, 410].contains(&reply.status)) {
                        break;
                    }
                }
            });
        }
        reply.body
    }

    /// Takes a lock that must be free.
    pub(crate) fn take(&self, key: &str, ttl_ms: u64) -> Value {
        let reply = self.post(&format!("/v1/locks/{key}/acquire"), &json!({ "ttl_ms": ttl_ms }));
        assert_eq!(reply.status, 200, "{reply:?}");
        reply.body
    }

    pub(crate) fn release(&self, key: &str, token: &Value) -> Value {
        let reply = self.post(&format!("/v1/locks/{key}/release"), &json!({ "token": token }));
        assert_eq!(reply.status, 200, "{reply:?}");
        reply.body["held"].clone()
    }

    /// Sends a request and does not read the answer. Dropping the stream hangs up.
    pub(crate) fn begin(&self, path: &str, body: &Value) -> TcpStream {
        let mut stream = TcpStream::connect(&self.address).unwrap();
        let body = body.to_string();
        let (host, length) = (&self.address, body.len());
        write!(
            stream,
            "POST {path} HTTP/1.1\r\nHost: {host}\r\nContent-Type: application/json\r\n\
             Content-Length: {length}\r\n\r\n{body}"
        )
        .unwrap();
        stream
    }

    /// Waits until the log has a text, and returns the log. Another thread writes it, so a line may
    /// come after the answer to its request.
    pub(crate) fn logged(&self, text: &str) -> String {
        eventually(text, || Some(self.process.log()).filter(|log| log.contains(text)))
    }

    /// Waits until a key has so many holders and waiters.
    pub(crate) fn wait_for_line(&self, key: &str, holders: usize, waiters: usize) {
        eventually(&format!("{holders} holders and {waiters} waiters"), || {
            let line = self.get(&format!("/v1/locks/{key}")).body;
            let count = |of: &str| line[of].as_array().map_or(0, Vec::len);
            (count("holders") == holders && count("waiters") == waiters).then_some(())
        });
    }
}

/// Repeats a request to a limiter while the store takes longer than the second that it has. Each
/// late answer may cost a permit, so the rate needs some to spare.
pub(crate) fn in_time(mut ask: impl FnMut() -> Reply) -> Reply {
    eventually("an answer in time", || Some(ask()).filter(|reply| reply.status != 503))
}

/// Sends a request on a connection of its own, because gateways are killed here.
pub(crate) fn send(
    address: &str,
    token: Option<&str>,
    method: &str,
    path: &str,
    kind: Option<&str>,
    body: &[u8],
) -> Result<Reply, ureq::Error> {
    let agent = Agent::config_builder()
        .http_status_as_error(false)
        .proxy(None)
        // A request may itself wait for nearly a minute.
        .timeout_global(Some(PATIENCE * 2))
        .max_idle_connections(0)
        .build()
        .new_agent();
    let mut request =
        ureq::http::Request::builder().method(method).uri(format!("http://{address}{path}"));
    if let Some(kind) = kind {
        request = request.header("content-type", kind);
    }
    if let Some(token) = token {
        request = request.header("authorization", format!("Bearer {token}"));
    }
    let request = request.body(body).expect("a request");
    let answer: Response<Body> = agent.run(request)?;
    let (parts, mut body) = answer.into_parts();
    let text = body.read_to_string()?;
    let status = parts.status.as_u16();
    let body = serde_json::from_str(&text).unwrap_or_default();
    Ok(Reply { status, headers: parts.headers, text, body })
}

impl Reply {
    /// The name of the problem.
    pub(crate) fn problem(&self) -> &str {
        assert_eq!(self.headers["content-type"], "application/problem+json", "{self:?}");
        assert_eq!(self.body["status"], self.status, "{self:?}");
        let kind = self.body["type"].as_str().unwrap();
        kind.rsplit_once('#').unwrap().1
    }
}
