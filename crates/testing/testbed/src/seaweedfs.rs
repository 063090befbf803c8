//! A SeaweedFS server with an S3 bucket, for one test.

use std::ffi::OsString;
use std::fs;
use std::io::{Read as _, Write as _};
use std::net::TcpStream;
use std::process::Command;
use std::time::Duration;

use tempfile::TempDir;

use crate::certificates::Certificates;
use crate::missing::{conda, require};
use crate::port::Port;
use crate::postgres::PASSWORD;
use crate::server::{Server, Spec};

/// The offset from each component's HTTP port to its `gRPC` port.
const GRPC_PORT_OFFSET: u16 = 10_000;
const COMPONENTS: [&str; 4] = ["master", "volume", "filer", "s3"];

/// A server with the bucket [`SeaweedFs::BUCKET`]. The access key `admin` has all rights, and `app`
/// has those of [`SeaweedFs::set_policy`]. The secret of both is [`PASSWORD`].
///
/// The server rejects writes for 15 s after each start, so starting it blocks for that long.
#[derive(Debug)]
pub struct SeaweedFs {
    server: Server,
    /// The HTTP and `gRPC` ports of each component.
    ports: [[Port; 2]; 4],
    tls_port: Port,
    certificates: Certificates,
    _home: TempDir,
}

impl SeaweedFs {
    /// The name of the bucket.
    pub const BUCKET: &str = "my-bucket";

    /// Starts the server and waits until it accepts writes.
    #[must_use]
    pub fn start() -> Self {
        let home = TempDir::with_prefix("leasehold-weed-").expect("cannot make a directory");
        let certificates = Certificates::make(&home.path().join("certificates"));
        let (ports, tls_port) =
            (COMPONENTS.map(|_| Port::take_two(GRPC_PORT_OFFSET)), Port::take());
        let identity = |name: &str, actions: &str| {
            let keys = format!(r#"[{{"accessKey": "{name}", "secretKey": "{PASSWORD}"}}]"#);
            format!(r#"{{"name": "{name}", "credentials": {keys}, "actions": [{actions}]}}"#)
        };
        let (admin, app) = (identity("admin", r#""Admin""#), identity("app", ""));
        fs::write(home.path().join("s3.json"), format!(r#"{{"identities": [{admin}, {app}]}}"#))
            .expect("cannot write a file");
        let dir = home.path().display();
        let fixed = "server -ip=127.0.0.1 -ip.bind=127.0.0.1 -master.telemetry=false -s3 \
                     -s3.port.iceberg=0 -master.volumeSizeLimitMB=64 -volume.max=32 \
                     -volume.minFreeSpace=0";
        let mut args: Vec<_> = fixed.split(' ').map(str::to_owned).collect();
        args.extend([
            format!("-dir={dir}"),
            format!("-s3.config={dir}/s3.json"),
            format!("-filer.localSocket={dir}/filer"),
            format!("-s3.localSocket={dir}/s3"),
            format!("-s3.port.https={}", tls_port.number()),
            format!("-s3.cert.file={}", certificates.server().display()),
            format!("-s3.key.file={}", certificates.server_key().display()),
        ]);
        let numbers = ports.each_ref().map(|[port, _]| port.number());
        args.extend(
            COMPONENTS.iter().zip(numbers).map(|(part, port)| format!("-{part}.port={port}")),
        );
        let [master, .., s3] = numbers;
        let server = Server::start(Spec {
            name: "SeaweedFS",
            program: conda("seaweedfs=4", "weed"),
            args: args.into_iter().map(OsString::from).collect(),
            env: vec![("HOME".into(), home.path().into())],
            log: home.path().join("log"),
            ready: Box::new(move || {
                // sleep: there is no readiness event, and tight polling for 15 s would be wasteful.
                std::thread::sleep(Duration::from_millis(200));
                TcpStream::connect(("127.0.0.1", s3)).map_err(|why| why.to_string())?;
                // Check twice, because the first request succeeds before the 15 s pause, while
                // there is no volume yet.
                has_room(master).and_then(|()| has_room(master))
            }),
        });
        let started = Self { server, ports, tls_port, certificates, _home: home };
        started.put("", "");
        started
    }

    /// The URL of a prefix in the bucket, with all rights. The server has one clock, and may stall
    /// racing writes for seconds.
    #[must_use]
    pub fn url(&self, prefix: &str) -> String {
        let (bucket, endpoint) = (Self::BUCKET, self.endpoint());
        format!("s3://admin:{PASSWORD}@{bucket}/{prefix}?endpoint={endpoint}&skew=0s&timeout=15s")
    }

    /// The URL of the server.
    #[must_use]
    pub fn endpoint(&self) -> String {
        format!("http://127.0.0.1:{}", self.port())
    }

    /// The port for S3.
    #[must_use]
    pub fn port(&self) -> u16 {
        self.ports[3][0].number()
    }

    /// The port for S3 over TLS.
    #[must_use]
    pub fn tls_port(&self) -> u16 {
        self.tls_port.number()
    }

    /// The certificates of that port.
    #[must_use]
    pub fn certificates(&self) -> &Certificates {
        &self.certificates
    }

    /// The process.
    #[must_use]
    pub fn server(&self) -> &Server {
        &self.server
    }

    /// Replaces the permissions of `app` with a user policy.
    pub fn set_policy(&self, policy: &str) {
        self.put("?policy=", &policy.replace("\"Effect\"", "\"Principal\": \"*\", \"Effect\""));
    }

    /// Sends a PUT to a path below the bucket, such as `/OBJECT`.
    pub fn put(&self, address: &str, body: &str) {
        self.request(address, &["--request", "PUT", "--data-raw", body]);
    }

    /// Sends a GET to a path below the bucket. An empty path lists the bucket.
    #[must_use]
    pub fn get(&self, address: &str) -> String {
        self.request(address, &[])
    }

    fn request(&self, address: &str, options: &[&str]) -> String {
        let output = Command::new(require("curl", "curl"))
            .env_clear()
            .args(["--disable", "--silent", "--fail-with-body"])
            .args(options)
            .args(["--aws-sigv4", "aws:amz:us-east-1:s3", "--user", &format!("admin:{PASSWORD}")])
            .args(["--header", "x-amz-content-sha256: UNSIGNED-PAYLOAD"])
            .args(["--header", "content-type: application/json"])
            .arg(format!("{}/{}{address}", self.endpoint(), Self::BUCKET))
            .output()
            .expect("cannot start curl");
        assert!(output.status.success(), "{output:?}");
        String::from_utf8_lossy(&output.stdout).into_owned()
    }
}

impl Drop for SeaweedFs {
    fn drop(&mut self) {
        // The server puts these sockets there, whatever TMPDIR says.
        for (part, [_, grpc]) in COMPONENTS.iter().zip(&self.ports) {
            let _ = fs::remove_file(format!("/tmp/seaweedfs-{part}-grpc-{}.sock", grpc.number()));
        }
    }
}

/// Whether the master can assign a volume for a new object in the bucket.
fn has_room(master: u16) -> Result<(), String> {
    let mut answer = String::new();
    let asked = TcpStream::connect(("127.0.0.1", master)).and_then(|mut stream| {
        stream.set_read_timeout(Some(Duration::from_secs(20)))?;
        let bucket = SeaweedFs::BUCKET;
        write!(stream, "GET /dir/assign?collection={bucket} HTTP/1.0\r\n\r\n")?;
        stream.read_to_string(&mut answer)
    });
    asked.map_err(|why| why.to_string())?;
    if answer.contains("\"fid\"") { Ok(()) } else { Err(answer) }
}
