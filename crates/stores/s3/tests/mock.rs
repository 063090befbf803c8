//! A bucket in memory that knows the conditions of all three clouds, and has the faults that a test
//! asks for.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::sync::Arc;
use std::time::{Duration, Instant};

use jiff::Timestamp;
use jiff::fmt::rfc2822::DateTimePrinter;
use leasehold::Client;
use leasehold_s3::{Bucket, S3};
use parking_lot::{Mutex, MutexGuard};
use tokio::io::{AsyncBufReadExt as _, AsyncReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::net::{TcpListener, TcpStream};

/// A part of each secret of these tests.
pub(crate) const SECRET: &str = "HUSH42";
pub(crate) const AWS: &[(&str, &str)] =
    &[("AWS_ACCESS_KEY_ID", "dummy"), ("AWS_SECRET_ACCESS_KEY", SECRET)];
pub(crate) const GOOGLE: &[(&str, &str)] = &[("GOOGLE_OAUTH_ACCESS_TOKEN", SECRET)];
pub(crate) const AZURE: &[(&str, &str)] =
    &[("AZURE_STORAGE_ACCOUNT", "me"), ("AZURE_STORAGE_KEY", "HUSH4200")];

#[derive(Debug, Clone)]
pub(crate) struct Request {
    pub(crate) method: String,
    /// With its query, and decoded once.
    pub(crate) path: String,
    headers: BTreeMap<String, String>,
    pub(crate) body: String,
}

impl Request {
    pub(crate) fn header(&self, name: &str) -> Option<&str> {
        self.headers.get(name).map(String::as_str)
    }
}

/// A status, further headers, and a body. The status 0 is never sent.
pub(crate) type Reply = (u16, String, String);

pub(crate) fn error(status: u16, code: &str) -> Reply {
    (status, String::new(), format!("<Error><Code>{code}</Code></Error>"))
}

/// An error with a message.
pub(crate) fn refusal(status: u16, code: &str, message: &str) -> Reply {
    (
        status,
        String::new(),
        format!("<Error><Code>{code}</Code><Message>{message}</Message></Error>"),
    )
}

/// A condition that the mock does not check.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Ignored {
    IsMissing,
    HasVersion,
    Exists,
    /// It accepts each version that it has ever given, as if racing writes were checked together.
    IsLatest,
}

/// A version and a text.
type Object = (u64, String);
type Script = Box<dyn FnMut(&Request) -> Option<Reply> + Send>;

#[derive(Default)]
pub(crate) struct MockState {
    pub(crate) requests: Vec<Request>,
    pub(crate) objects: BTreeMap<String, Object>,
    pub(crate) ignored: Option<Ignored>,
    pub(crate) has_no_clock: bool,
    /// Since this time its clock runs 8 % too slowly.
    pub(crate) slews_since: Option<Timestamp>,
    /// An old copy of the objects. It answers the first read after each write.
    pub(crate) replica: Option<BTreeMap<String, Object>>,
    /// An object takes one write in this time.
    pub(crate) write_interval: Duration,
    pub(crate) connections: usize,
    /// The time of the last write of each object, and whether a read has followed it.
    written: BTreeMap<String, (Instant, bool)>,
    script: Option<Script>,
    writes: u64,
}

pub(crate) struct Mock {
    pub(crate) endpoint: String,
    state: Arc<Mutex<MockState>>,
}

impl Mock {
    pub(crate) async fn start() -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let endpoint = format!("http://{}", listener.local_addr().unwrap());
        let state = Arc::new(Mutex::new(MockState::default()));
        let shared = Arc::clone(&state);
        tokio::spawn(async move {
            while let Ok((stream, _)) = listener.accept().await {
                shared.lock().connections += 1;
                tokio::spawn(serve(BufReader::new(stream), Arc::clone(&shared)));
            }
        });
        Self { endpoint, state }
    }

    pub(crate) fn state(&self) -> MutexGuard<'_, MockState> {
        self.state.lock()
    }

    /// Lets `script` answer first.
    pub(crate) fn script(&self, script: impl FnMut(&Request) -> Option<Reply> + Send + 'static) {
        self.state().script = Some(Box::new(script));
    }

    /// The requests since the last call.
    pub(crate) fn requests(&self) -> Vec<Request> {
        std::mem::take(&mut self.state().requests)
    }

    /// The prefix `locks` of the bucket `b`. These variables are its whole environment.
    pub(crate) fn bucket(&self, scheme: &str, variables: &[(&str, &str)]) -> Bucket {
        bucket(&format!("{scheme}://b/locks?timeout=30s&endpoint={}", self.endpoint), variables)
    }

    pub(crate) fn client(&self, scheme: &str, variables: &[(&str, &str)]) -> Client {
        let store = S3::new(self.bucket(scheme, variables));
        Client::builder().store(store).build().unwrap()
    }
}

pub(crate) fn bucket(url: &str, variables: &[(&str, &str)]) -> Bucket {
    let variables = variables.iter().map(|&(name, value)| (name.to_owned(), value.to_owned()));
    Bucket::with_variables(url, variables).unwrap()
}

async fn serve(mut stream: BufReader<TcpStream>, state: Arc<Mutex<MockState>>) -> Option<()> {
    loop {
        let request = receive(&mut stream).await?;
        let (status, headers, body) = state.lock().answer(request);
        if status != 0 {
            let length = body.len();
            let text = format!("HTTP/1.1 {status} X\r\n{headers}content-length: {length}\r\n\r\n");
            stream.write_all((text + &body).as_bytes()).await.ok()?;
        }
    }
}

async fn receive(stream: &mut BufReader<TcpStream>) -> Option<Request> {
    let mut head = String::new();
    while !head.ends_with("\r\n\r\n") {
        stream.read_line(&mut head).await.ok().filter(|read| *read > 0)?;
    }
    let pairs = head.lines().filter_map(|line| line.split_once(": "));
    let headers: BTreeMap<_, _> =
        pairs.map(|(name, value)| (name.to_lowercase(), value.to_owned())).collect();
    let mut body = vec![0; headers.get("content-length").map_or(0, |it| it.parse().unwrap())];
    stream.read_exact(&mut body).await.ok()?;
    let mut words = head.split(' ');
    let method = words.next()?.to_owned();
    let path = percent_encoding::percent_decode_str(words.next()?).decode_utf8_lossy().into();
    Some(Request { method, path, headers, body: String::from_utf8(body).unwrap() })
}

impl MockState {
    pub(crate) fn now(&self) -> Timestamp {
        let now = Timestamp::now();
        self.slews_since.map_or(now, |since| since + now.duration_since(since).mul_f64(0.92))
    }

    fn answer(&mut self, request: Request) -> Reply {
        let scripted = self.script.as_mut().and_then(|script| script(&request));
        let (status, mut headers, body) = scripted.unwrap_or_else(|| self.carry_out(&request));
        self.requests.push(request);
        let now = DateTimePrinter::new().timestamp_to_rfc9110_string(&self.now());
        let date = if self.has_no_clock { "x-date" } else { "date" };
        write!(headers, "{date}: {0}\r\nlast-modified: {0}\r\n", now.unwrap()).unwrap();
        (status, headers, body)
    }

    fn carry_out(&mut self, request: &Request) -> Reply {
        let path = request.path.split('?').next().unwrap();
        let is_azure = request.header("x-ms-version").is_some();
        let missing = error(404, if is_azure { "BlobNotFound" } else { "NoSuchKey" });
        let named =
            |version: u64| format!("etag: \"e{version}\"\r\nx-goog-generation: {version}\r\n");
        if request.method == "DELETE" {
            self.objects.remove(path);
            return (204, String::new(), String::new());
        }
        let (present, written) = (self.objects.get(path), self.written.get_mut(path));
        if request.path.contains("list-type=2") {
            return (200, String::new(), "<ListBucketResult></ListBucketResult>".to_owned());
        } else if request.method == "GET" {
            let is_first = written.is_some_and(|(_, is_read)| !std::mem::replace(is_read, true));
            let seen =
                self.replica.as_ref().filter(|_| is_first).map_or(present, |it| it.get(path));
            return seen.map_or(missing, |(version, text)| (200, named(*version), text.clone()));
        }
        if written.is_some_and(|(at, _)| at.elapsed() < self.write_interval) {
            return error(429, "TooManyRequests");
        }
        // Google does not look at the conditions of S3.
        let is_google = request.header("authorization").is_some_and(|it| it.starts_with("Bearer"));
        let expected = if is_google {
            request.header("x-goog-if-generation-match").map(|number| number.parse().unwrap())
        } else {
            let of_tag = |tag: &str| tag.trim_matches(['"', 'e']).parse().unwrap_or(1).max(1);
            request.header("if-match").map(of_tag).or(request.header("if-none-match").map(|_| 0))
        };
        let conflict = error(412, "PreconditionFailed");
        let refusal = match (expected, present) {
            (Some(0), Some(_)) if is_azure => {
                Some((Ignored::IsMissing, error(409, "BlobAlreadyExists")))
            }
            (Some(0), Some(_)) => Some((Ignored::IsMissing, conflict)),
            (Some(1..), None) => Some((Ignored::Exists, missing)),
            (Some(1), Some(_)) => Some((Ignored::HasVersion, conflict)),
            (Some(old), Some((version, _))) if old != *version => {
                Some((Ignored::IsLatest, conflict))
            }
            _ => None,
        };
        if let Some((_, reply)) = refusal.filter(|(rule, _)| self.ignored != Some(*rule)) {
            return reply;
        }
        self.writes += 1;
        let version = 100 + self.writes;
        self.written.insert(path.to_owned(), (Instant::now(), false));
        self.objects.insert(path.to_owned(), (version, request.body.clone()));
        (200, named(version), String::new())
    }
}
