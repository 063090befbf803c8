//! A relay that makes a gateway appear to run on another machine.
//!
//! All processes in a run share one clock. Clients only see a gateway's clock through a grant's
//! `waited_ms`, so scaling that field simulates clock drift.

use std::io;
use std::net::{Ipv4Addr, TcpListener as StdListener};
use std::time::Duration;

use serde_json::Value;
use tokio::io::{AsyncBufReadExt as _, AsyncReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::net::tcp::ReadHalf;
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::watch;
use tokio::task::JoinSet;

/// Forwards one request per connection. Dropping it closes all connections.
pub(super) struct Relay {
    pub(super) port: u16,
    _accepting: JoinSet<()>,
}

#[derive(Clone)]
pub(super) struct Route {
    /// The gateway's port, once it has logged its address.
    pub(super) gateway: watch::Receiver<Option<u16>>,
    /// The rate of the gateway's clock, in percent.
    pub(super) rate: u64,
    /// The delay of each response.
    pub(super) latency: Duration,
}

impl Relay {
    pub(super) fn start(route: Route) -> Self {
        let listener = StdListener::bind((Ipv4Addr::LOCALHOST, 0)).and_then(|listener| {
            listener.set_nonblocking(true)?;
            TcpListener::from_std(listener)
        });
        let listener = listener.expect("a port is free");
        let port = listener.local_addr().expect("it is bound").port();
        let mut accepting = JoinSet::new();
        accepting.spawn(async move {
            let mut connections = JoinSet::new();
            loop {
                if let Ok((client, _)) = listener.accept().await {
                    connections.spawn(route.clone().forward(client));
                }
                while connections.try_join_next().is_some() {}
            }
        });
        Self { port, _accepting: accepting }
    }
}

impl Route {
    async fn forward(mut self, mut client: TcpStream) -> io::Result<()> {
        let port = *self.gateway.wait_for(Option::is_some).await.map_err(io::Error::other)?;
        let mut gateway = TcpStream::connect((Ipv4Addr::LOCALHOST, port.unwrap_or(0))).await?;
        let ((mut requests, mut to_client), (responses, mut to_gateway)) =
            (client.split(), gateway.split());
        let (head, mut body) = tokio::select! {
            // A client cancels its request by hanging up.
            _ = tokio::io::copy(&mut requests, &mut to_gateway) => return Ok(()),
            response = read_response(responses) => response?,
        };
        for pointer in ["/waited_ms", "/turn/waited_ms"] {
            if let Some(waited) = body.pointer_mut(pointer) {
                *waited = (waited.as_u64().unwrap_or(0) * self.rate / 100).into();
            }
        }
        if !self.latency.is_zero() {
            // sleep: simulates latency.
            tokio::time::sleep(self.latency).await;
        }
        let body = body.to_string();
        let response = format!("{head}content-length: {}\r\n\r\n{body}", body.len());
        to_client.write_all(response.as_bytes()).await
    }
}

/// Returns the head without its `content-length`, and the body.
async fn read_response(stream: ReadHalf<'_>) -> io::Result<(String, Value)> {
    let (mut stream, mut head, mut length) = (BufReader::new(stream), String::new(), 0);
    loop {
        let mut line = String::new();
        if stream.read_line(&mut line).await? == 0 {
            return Err(io::ErrorKind::UnexpectedEof.into());
        }
        match line.strip_prefix("content-length:") {
            Some(value) => length = value.trim().parse().map_err(io::Error::other)?,
            None if line == "\r\n" => break,
            None => head.push_str(&line),
        }
    }
    let mut body = vec![0; length];
    stream.read_exact(&mut body).await?;
    Ok((head, serde_json::from_slice(&body).unwrap_or_default()))
}
