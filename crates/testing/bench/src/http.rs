//! A minimal HTTP/1.1 client for load tests. It shares the cores with the servers, so it does as
//! little as it can for each request.

use std::io::{self, Write as _};
use std::net::Ipv4Addr;

use serde_json::Value;
use tokio::io::{AsyncBufReadExt as _, AsyncReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::net::TcpStream;

/// One keep-alive connection. A response with any status but 200 causes a panic.
pub(crate) struct Connection {
    stream: BufReader<TcpStream>,
    /// The header lines that every request has.
    headers: String,
    line: String,
    /// The request, and then the response body.
    buffer: Vec<u8>,
}

impl Connection {
    pub(crate) async fn open(port: u16, access_token: Option<&str>) -> io::Result<Self> {
        let stream = TcpStream::connect((Ipv4Addr::LOCALHOST, port)).await?;
        stream.set_nodelay(true)?;
        let authorization = access_token.map(|token| format!("Authorization: Bearer {token}\r\n"));
        let headers = format!("Host: 127.0.0.1:{port}\r\n{}", authorization.unwrap_or_default());
        let (line, buffer) = (String::new(), Vec::new());
        Ok(Self { stream: BufReader::new(stream), headers, line, buffer })
    }

    pub(crate) async fn get(&mut self, path: &str) {
        write!(self.buffer, "GET {path} HTTP/1.1\r\n{}\r\n", self.headers).unwrap();
        self.exchange(path).await;
        self.buffer.clear();
    }

    pub(crate) async fn post(&mut self, path: &str, json: &str) -> Value {
        write!(
            self.buffer,
            "POST {path} HTTP/1.1\r\n{}Content-Type: application/json\r\n\
             Content-Length: {}\r\n\r\n{json}",
            self.headers,
            json.len()
        )
        .unwrap();
        self.exchange(path).await;
        let response = serde_json::from_slice(&self.buffer).unwrap();
        self.buffer.clear();
        response
    }

    /// Sends the request in the buffer, and replaces it with the response body.
    async fn exchange(&mut self, path: &str) {
        self.stream.write_all(&self.buffer).await.unwrap();
        self.buffer.clear();
        let (is_ok, mut length) = (self.read_line().await.starts_with("HTTP/1.1 200"), None);
        while let Some((name, value)) = self.read_line().await.split_once(": ") {
            if name.eq_ignore_ascii_case("content-length") {
                length = Some(value.parse().unwrap());
            }
        }
        self.buffer.resize(length.expect("the response has a Content-Length"), 0);
        self.stream.read_exact(&mut self.buffer).await.unwrap();
        assert!(is_ok, "{path} failed: {}", String::from_utf8_lossy(&self.buffer));
    }

    async fn read_line(&mut self) -> &str {
        self.line.clear();
        let read = self.stream.read_line(&mut self.line).await.unwrap();
        assert!(read > 0, "the server closed the connection");
        self.line.trim_end_matches(['\r', '\n'])
    }
}
