//! A new client of the driver, without retries.

use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use leasehold_store::failure::Failure;
use leasehold_store::tls;
use mongodb::error::Error;
use mongodb::event::EventHandler;
use mongodb::event::sdam::SdamEvent;
use mongodb::options::{
    AuthMechanism, ClientOptions, ConnectionString, Credential, HostInfo, ServerAddress, Tls,
    TlsOptions,
};
use mongodb::{Client, Database};
use parking_lot::Mutex;
use secrecy::ExposeSecret as _;

use super::failure;
use crate::config::{Config, Mechanism, Servers};

#[derive(Clone)]
pub(super) struct Link {
    pub(super) database: Database,
    /// Whether the server has said that it is in no replica set.
    pub(super) is_alone: Arc<AtomicBool>,
    /// If the driver finds no server, its error has the reason only within a long text.
    failed: Arc<Mutex<Option<Error>>>,
}

impl Link {
    pub(super) async fn new(config: &Config) -> Result<Self, Failure> {
        let explain = |error| failure::explain(&error, None, false, config);
        let mut options = ClientOptions::parse(described(config)?).await.map_err(explain)?;
        let failed = Arc::new(Mutex::new(None));
        let noted = Arc::clone(&failed);
        options.sdam_event_handler = Some(EventHandler::callback(move |event| match event {
            SdamEvent::ServerHeartbeatFailed(event) => *noted.lock() = Some(event.failure),
            SdamEvent::ServerHeartbeatSucceeded(_) => *noted.lock() = None,
            _ => {}
        }));
        let client = Client::with_options(options).map_err(explain)?;
        Ok(Self { database: client.database(config.database()), is_alone: Arc::default(), failed })
    }

    /// The failure of the last connection to a member, if it failed.
    pub(super) fn last_failure(&self) -> Option<Error> {
        self.failed.lock().clone()
    }
}

fn described(config: &Config) -> Result<ConnectionString, Failure> {
    let mut all = ConnectionString::default();
    all.host_info = match config.servers.clone() {
        Servers::Srv(name) => HostInfo::DnsRecord(name),
        Servers::Listed(members) => {
            let addresses = members.into_iter().map(|member| ServerAddress::Tcp {
                host: member.host.to_ascii_lowercase(),
                port: Some(member.port),
            });
            HostInfo::HostIdentifiers(addresses.collect())
        }
    };
    all.default_database.clone_from(&config.named);
    all.replica_set.clone_from(&config.replica_set);
    all.direct_connection = config.direct;
    all.load_balanced = config.load_balanced;
    all.app_name = Some(config.app_name.clone().unwrap_or_else(|| "leasehold".to_owned()));
    all.credential = credential(config)?;
    all.tls = Some(Tls::Disabled);
    if let Some(files) = &config.tls {
        // These two explain a file that cannot be used.
        if let Some(ca) = &files.ca {
            tls::verifier(Some(ca), "tlsCAFile", &tls::provider())?;
        }
        files.identity.as_deref().map(tls::pem).transpose()?;
        let options = TlsOptions::builder().ca_file_path(files.ca.clone());
        all.tls = Some(Tls::Enabled(options.cert_key_file_path(files.identity.clone()).build()));
    }
    (all.retry_reads, all.retry_writes) = (Some(false), Some(false));
    all.connect_timeout = Some(config.timeout);
    // The search ends before the request does, so that its failure says that nothing was sent.
    all.server_selection_timeout = Some(config.timeout * 3 / 4);
    Ok(all)
}

fn credential(config: &Config) -> Result<Option<Credential>, Failure> {
    if config.user.is_none() && config.mechanism != Mechanism::X509 {
        return Ok(None);
    }
    let mut credential = Credential::default();
    credential.username.clone_from(&config.user);
    credential.source.clone_from(&config.auth_source);
    if let Some(password) = &config.password {
        credential.password = Some(password.read()?.expose_secret().to_owned());
    }
    credential.mechanism = match config.mechanism {
        Mechanism::Negotiated => None,
        Mechanism::ScramSha1 => Some(AuthMechanism::ScramSha1),
        Mechanism::ScramSha256 => Some(AuthMechanism::ScramSha256),
        Mechanism::X509 => Some(AuthMechanism::MongoDbX509),
    };
    Ok(Some(credential))
}
