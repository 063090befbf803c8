//! Parameters of libpq and other clients that configure nothing in this store.
//!
//! A URL shared with an application may contain them. A value is accepted if the store already
//! behaves that way, or if it is irrelevant to locks.

use leasehold_store::error::Result;
use leasehold_store::url::{Options, invalid};

const GSSAPI_UNSUPPORTED: &str =
    "leasehold does not support GSSAPI, so use TLS (sslmode=verify-full)";
const LOGIN_UNSUPPORTED: &str = "leasehold only logs in with a password or a certificate";
const CRL_UNSUPPORTED: &str = "leasehold does not read certificate revocation lists";
const TLS_VERSIONS_HINT: &str =
    "leasehold uses TLS 1.3 if the server supports it, and otherwise 1.2";

/// Each parameter, its accepted values, and why other values are rejected.
const RESTRICTED_PARAMETERS: &[(&str, &[&str], &str)] = &[
    (
        "target_session_attrs",
        &["any", "read-write", "primary"],
        "a standby is read-only, and leasehold finds the writable server among the hosts",
    ),
    ("sslnegotiation", &["postgres"], "direct TLS negotiation is not supported"),
    ("gssencmode", &["disable", "prefer"], GSSAPI_UNSUPPORTED),
    ("sslsni", &["1"], "leasehold always sends the server name"),
    (
        "sslcertmode",
        &["allow"],
        "leasehold sends the sslcert certificate whenever the server requests it",
    ),
    ("ssl_min_protocol_version", &["TLSv1", "TLSv1.1", "TLSv1.2"], TLS_VERSIONS_HINT),
    ("ssl_max_protocol_version", &["TLSv1.3"], TLS_VERSIONS_HINT),
    ("min_protocol_version", &["3.0"], "leasehold uses protocol version 3.0"),
    ("replication", &["false", "off", "no", "0"], "locks need an ordinary connection"),
    ("requiressl", &["0"], "use sslmode=require instead"),
    ("hostaddr", &[], "use the address as the host instead"),
    ("service", &[], "service files are not read, so put their parameters in the URL"),
    (
        "require_auth",
        &[],
        "use channel_binding=require and sslmode=verify-full to prevent impersonation",
    ),
    ("requirepeer", &[], "leasehold does not check which user runs the server process"),
    ("sslcrl", &[], CRL_UNSUPPORTED),
    ("sslcrldir", &[], CRL_UNSUPPORTED),
    ("sslpassword", &[], "sslkey must be a file without a password"),
    ("sslidentity", &[], "export it to PEM files, and name them with sslcert and sslkey"),
    ("sslkeylogfile", &[], "leasehold does not log TLS keys"),
    ("scram_client_key", &[], LOGIN_UNSUPPORTED),
    ("scram_server_key", &[], LOGIN_UNSUPPORTED),
    ("oauth_issuer", &[], LOGIN_UNSUPPORTED),
    ("oauth_client_id", &[], LOGIN_UNSUPPORTED),
    ("oauth_client_secret", &[], LOGIN_UNSUPPORTED),
    ("oauth_scope", &[], LOGIN_UNSUPPORTED),
];

const IGNORED_PARAMETERS: &[&str] = &[
    // Prisma's pool settings. This store has no pool, and detects poolers automatically.
    "pgbouncer",
    "connection_limit",
    "pool_timeout",
    "statement_cache_size",
    "socket_timeout",
    "max_connection_lifetime",
    "max_idle_connection_lifetime",
    // SQLAlchemy's settings for asyncpg and psycopg.
    "prepared_statement_cache_size",
    "async_fallback",
    "prepare_threshold",
    // Only the writable host is ever used.
    "load_balance_hosts",
    // Keys are UTF-8 regardless of the application's encoding.
    "client_encoding",
    "sslcompression",
    "max_protocol_version",
    "krbsrvname",
    "gsslib",
    "gssdelegation",
];

/// Returns all names in this module. An "unknown option" error should not suggest them.
pub(super) fn names() -> impl Iterator<Item = &'static str> {
    RESTRICTED_PARAMETERS.iter().map(|(name, ..)| name).chain(IGNORED_PARAMETERS).copied()
}

pub(super) fn check(params: &mut Options) -> Result<()> {
    for (name, accepted, why) in RESTRICTED_PARAMETERS {
        if params.text(name)?.is_some_and(|value| !accepted.contains(&value.as_str())) {
            let or = match accepted {
                [] => String::new(),
                _ => format!(", or use one of: {}", accepted.join(", ")),
            };
            return Err(invalid(format!("`{name}` is not supported: {why}. Remove it{or}")));
        }
    }
    Ok(())
}
