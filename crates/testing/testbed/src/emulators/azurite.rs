//! Azurite, Microsoft's Azure Blob Storage emulator, for one test.

use std::io::{Read as _, Write as _};
use std::net::TcpStream;
use std::time::Duration;

use tempfile::TempDir;

use crate::missing::require;
use crate::peer::installed;
use crate::port::Port;
use crate::server::{Server, Spec};

const ACCOUNT: &str = "leasehold";
/// An account SAS, signed with [`Azurite::KEY`], that may create containers.
const CREATE_CONTAINER_SAS: &str = "sv=2019-12-12&ss=b&srt=c&sp=c&se=2200-01-01T00:00:00Z\
                          &sig=7byiKV%2FSUQ0Kd%2BQLHa4QRilTQ95dDA3mqkrTc4AXNDk%3D";

/// An emulator with one container, which it keeps in memory.
#[derive(Debug)]
pub struct Azurite {
    _server: Server,
    port: Port,
    _home: TempDir,
}

impl Azurite {
    /// The key of the account, for `AZURE_STORAGE_KEY`.
    pub const KEY: &str = "bGVhc2Vob2xkdGVzdHM0Mg==";

    /// Starts the emulator, without its telemetry.
    #[must_use]
    pub fn start() -> Self {
        // Only the combined three-service script can keep idle connections for more than 5 s.
        let script = installed().join("azurite/node_modules/azurite/dist/src/azurite.js");
        assert!(script.is_file(), "{} is missing: run `./test --install`", script.display());
        let home = TempDir::with_prefix("leasehold-azurite-").expect("cannot make a directory");
        let port = Port::take();
        let number = port.number();
        let options = format!(
            "--blobHost 127.0.0.1 --blobPort {number} --blobKeepAliveTimeout 60 --silent \
             --queueHost 127.0.0.1 --queuePort 0 --tableHost 127.0.0.1 --tablePort 0 \
             --disableTelemetry --inMemoryPersistence --skipApiVersionCheck"
        );
        let server = Server::start(Spec {
            name: "Azurite",
            program: require("node", "nodejs"),
            args: [script.into()].into_iter().chain(options.split(' ').map(Into::into)).collect(),
            env: vec![("AZURITE_ACCOUNTS".into(), format!("{ACCOUNT}:{}", Self::KEY).into())],
            log: home.path().join("log"),
            ready: Box::new(move || create_container(number)),
        });
        Self { _server: server, port, _home: home }
    }

    /// The port on 127.0.0.1.
    #[must_use]
    pub fn port(&self) -> u16 {
        self.port.number()
    }

    /// The URL of a prefix in the container, through `port`. A single clock means zero skew.
    #[must_use]
    pub fn url(prefix: &str, port: u16) -> String {
        let endpoint = format!("http://127.0.0.1:{port}/{ACCOUNT}");
        format!("az://box/{prefix}?account={ACCOUNT}&endpoint={endpoint}&skew=0s&timeout=15s")
    }
}

fn create_container(port: u16) -> Result<(), String> {
    let mut answer = String::new();
    let asked = TcpStream::connect(("127.0.0.1", port)).and_then(|mut stream| {
        stream.set_read_timeout(Some(Duration::from_secs(20)))?;
        let head = "Host: 127.0.0.1\r\nContent-Length: 0\r\nConnection: close";
        let path = format!("/{ACCOUNT}/box?restype=container&{CREATE_CONTAINER_SAS}");
        write!(stream, "PUT {path} HTTP/1.1\r\n{head}\r\n\r\n")?;
        stream.read_to_string(&mut answer)
    });
    asked.map_err(|why| why.to_string())?;
    let exists = answer.starts_with("HTTP/1.1 201") || answer.contains("ContainerAlreadyExists");
    if exists { Ok(()) } else { Err(answer) }
}
