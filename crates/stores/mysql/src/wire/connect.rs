//! A new connection: TLS, the login, and the settings of its session.

use std::panic::AssertUnwindSafe;
use std::sync::atomic::Ordering;

use futures::FutureExt as _;
use leasehold_store::failure::Failure;
use leasehold_store::url::{Password, without_zone};
use leasehold_store::{ErrorKind, tls};
use mysql_async::{ClientIdentity, Conn, DriverError, Error, OptsBuilder, SslOpts};
use secrecy::ExposeSecret;

use super::{Trouble, Wire, failure};
use crate::config::{Address, Config, SslMode};

/// The defaults of the server must not change the meaning of a statement.
const SESSION: &str = "SET SESSION autocommit = 1, sql_safe_updates = 0, wait_timeout = 28800, \
    sql_mode = 'STRICT_ALL_TABLES,NO_ENGINE_SUBSTITUTION', sql_select_limit = 4294967295; \
    SET SESSION TRANSACTION ISOLATION LEVEL REPEATABLE READ";

impl Wire {
    pub(super) async fn connect(&self) -> Result<Conn, Trouble> {
        let config = &self.config;
        let is_optional = config.ssl_mode == SslMode::Preferred;
        // After a failure the server is asked anew, because it may have got TLS meanwhile.
        let is_plain = self.lacks_tls.swap(false, Ordering::Relaxed) && is_optional;
        let mut is_plain = is_plain || config.ssl_mode == SslMode::Disabled;
        loop {
            // The driver panics at a method of login that it was built without.
            let connecting = AssertUnwindSafe(Conn::new(options(config, is_plain)?));
            match connecting.catch_unwind().await {
                Ok(Ok(conn)) => {
                    self.lacks_tls.store(is_plain, Ordering::Relaxed);
                    return Ok(conn);
                }
                Ok(Err(Error::Driver(DriverError::NoClientSslFlagFromServer))) if is_optional => {
                    is_plain = true;
                }
                Ok(Err(error)) => return Err(failure::of_login(error, config)),
                Err(_) => return Err(Failure::new(ErrorKind::Denied, failure::LOGIN_METHOD)),
            }
        }
    }
}

/// The files are read for each connection, so that they can be replaced while the process runs.
fn options(config: &Config, is_plain: bool) -> Result<OptsBuilder, Trouble> {
    let password = config.password.as_ref().map(Password::read).transpose()?;
    let options = OptsBuilder::default()
        .user(config.user.as_deref())
        .pass(password.as_ref().map(ExposeSecret::expose_secret))
        .db_name(config.database.as_deref())
        // Otherwise the driver would change to a socket that the server names.
        .prefer_socket(false)
        // With these two values, the driver does not ask the server for them.
        .max_allowed_packet(Some(16 << 20))
        .wait_timeout(Some(28_800))
        .init(vec![SESSION]);
    let member = match &config.address {
        Address::Socket(path) => return Ok(options.socket(Some(path))),
        Address::Tcp(member) => member,
    };
    let options = options.ip_or_hostname(&member.host).tcp_port(member.port);
    if is_plain {
        return Ok(options);
    }
    // The driver takes the provider of the process, and panics if it cannot choose one.
    let _ = (*tls::provider()).clone().install_default();
    let mut ssl = SslOpts::default()
        .with_danger_accept_invalid_certs(config.ssl_mode != SslMode::Verified)
        .with_danger_tls_hostname_override(Some(without_zone(&member.host).to_owned()));
    if let Some(ca) = &config.tls.ca {
        // This explains a file without a certificate.
        tls::verifier(Some(ca), "ssl-ca", &tls::provider())?;
        ssl = ssl.with_root_certs(vec![tls::pem(ca)?.into()]).with_disable_built_in_roots(true);
    }
    if let Some((certificate, key)) = &config.tls.identity {
        let identity = ClientIdentity::new(tls::pem(certificate)?.into(), tls::pem(key)?.into());
        ssl = ssl.with_client_identity(Some(identity));
    }
    Ok(options.ssl_opts(ssl))
}
