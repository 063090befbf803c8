//! Measures a lock that is taken through the HTTP gateway, beside a lock of the library.

use std::future::pending;
use std::time::Instant;

use leasehold::Client;
use leasehold_gateway::Settings;
use serde_json::{Value, json};
use tokio::io::{AsyncBufReadExt as _, AsyncReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::net::{TcpListener, TcpStream};

use crate::effort::Effort;
use crate::subject::Subject;
use crate::table::Table;
use crate::{pairs, versus};

/// The caller and the gateway share this thread, as the library shares it with its caller.
pub(crate) async fn measure(subjects: &mut [Subject], effort: Effort) -> Table<5> {
    let mut rows = Vec::new();
    for subject in subjects.iter().filter(|subject| subject.is_reachable()) {
        let client = Client::open(&subject.url).unwrap();
        let mutex = client.mutex("library").unwrap();
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let mut caller = Caller::of(&listener).await;
        let mut took = Vec::new();
        let count = subject.pairs.div_ceil(2);
        let through_gateway = async || caller.pairs(count, &mut took).await;
        let measuring = versus(count, effort, through_gateway, async || pairs(&mutex, count).await);
        let served = Client::builder().url(&subject.url).detached(true).build().unwrap();
        let (pairs_each_second, ratio) = tokio::select! {
            measured = measuring => measured,
            () = leasehold_gateway::serve(listener, served, Settings::default(), pending()) => {
                unreachable!("nobody asked the gateway to end")
            }
        };
        took.sort_unstable_by(f64::total_cmp);
        let at = |share: usize| took[took.len() * share / 100];
        rows.push([
            subject.name.into(),
            pairs_each_second.into(),
            ratio.into(),
            at(50).into(),
            at(99).into(),
        ]);
        client.close().await.unwrap();
    }
    Table {
        name: "http",
        title: "Acquire and release through the gateway, one caller".to_owned(),
        columns: ["store", "pairs/s", "HTTP / library", "median, ms", "p99, ms"],
        rows,
        plot: None,
    }
}

/// A caller with one connection, which stays open.
struct Caller(BufReader<TcpStream>);

impl Caller {
    async fn of(gateway: &TcpListener) -> Self {
        let stream = TcpStream::connect(gateway.local_addr().unwrap()).await.unwrap();
        stream.set_nodelay(true).unwrap();
        Self(BufReader::new(stream))
    }

    /// Takes and releases a lock so many times. Adds the milliseconds of each time to `took`.
    async fn pairs(&mut self, count: u32, took: &mut Vec<f64>) {
        for _ in 0..count {
            let began = Instant::now();
            let grant = self.ask("acquire", &json!({})).await;
            let ended = self.ask("release", &json!({ "token": grant["token"] })).await;
            assert_eq!(ended["held"], true, "{grant} {ended}");
            took.push(began.elapsed().as_secs_f64() * 1000.0);
        }
    }

    async fn ask(&mut self, verb: &str, body: &Value) -> Value {
        let body = body.to_string();
        let request = format!(
            "POST /v1/locks/http/{verb} HTTP/1.1\r\nHost: localhost\r\n\
             Content-Type: application/json\r\nContent-Length: {}\r\n\r\n{body}",
            body.len()
        );
        self.0.write_all(request.as_bytes()).await.unwrap();
        let (mut line, mut length) = (String::new(), 0);
        while self.0.read_line(&mut line).await.unwrap() > "\r\n".len() {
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
