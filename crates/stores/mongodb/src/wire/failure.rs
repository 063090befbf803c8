//! Classifies driver and server errors, and suggests fixes.
//!
//! The driver's error message is a dump of its fields, so failures only use the error's kind.

use leasehold_register::throttled;
use leasehold_store::failure::{Failure, NO_CONNECTION, names_missing_feature};
use leasehold_store::{ErrorKind, tls};
use mongodb::error::{Error, ErrorKind as Kind};

use crate::config::{Config, Mechanism};

pub(crate) const COLLECTION: &str = "leasehold_locks";

/// The codes for a bad value, type, option or name; an unknown command, operator, field or
/// variable; a validator; a view; or a missing feature. 303 is DocumentDB's.
const PERMANENT_ERROR_CODES: [i32; 16] =
    [2, 9, 14, 59, 72, 73, 115, 121, 148, 166, 168, 238, 303, 17276, 40324, 40415];

/// The codes for a network error, timeout, shutdown, change of primary or rate limit. A login that
/// fails with one of them says nothing about the credentials.
const TRANSIENT_ERROR_CODES: [i32; 15] =
    [6, 7, 50, 89, 91, 189, 262, 462, 9001, 10107, 11600, 11601, 11602, 13436, 16500];

/// The code with which Atlas's shared clusters report all of their own rejections.
const ATLAS_ERROR: i32 = 8000;

/// The server is a replica set member that was started standalone.
pub(super) struct DetachedMember;

pub(super) fn code(error: &Error) -> Option<i32> {
    if let Kind::Command(server_error) = &*error.kind { Some(server_error.code) } else { None }
}

/// `last` is the error from the last connection to a member.
pub(super) fn classify(
    error: &Error,
    last: Option<Error>,
    writes: bool,
    config: &Config,
) -> Failure {
    let unavailable = |detail| Failure::new(ErrorKind::Unavailable, detail);
    let after_sending = |failure: Failure| if writes { failure.outcome_unknown() } else { failure };
    match &*error.kind {
        _ if error.get_custom::<DetachedMember>().is_some() => unavailable(
            "the server is a replica set member that was started standalone, so it may lack the \
             set's locks. List the other members in the URL. If it has left the set for good, \
             delete the document in local.system.replset",
        ),
        Kind::ServerSelection { .. } => match last {
            Some(last) => classify(&last, None, false, config),
            None => unavailable(
                "no primary is responding. Check the hosts, `replicaSet`, that a majority of \
                 members is running, and that this machine can reach them by their names in \
                 `rs.conf()`",
            ),
        },
        Kind::Io(cause) => match tls::refused_certificate(&**cause, "tlsCAFile") {
            Some(detail) => Failure::new(ErrorKind::Denied, detail),
            None if cause.kind() == std::io::ErrorKind::ConnectionRefused => {
                unavailable(NO_CONNECTION).because(cause.clone())
            }
            None => after_sending(
                unavailable("the connection failed. Check the server and the `tls` option")
                    .because(cause.clone()),
            ),
        },
        Kind::Authentication { message, .. } if is_interrupted_login(error) => {
            unavailable("the server could not complete the login").because(message.clone())
        }
        Kind::Authentication { message, .. } => login_rejected(message),
        Kind::Command(server_error) => classify_rejection(server_error, after_sending, config),
        Kind::DnsResolve { message, .. } => {
            unavailable("the DNS lookup returned no servers. Check the host name")
                .because(message.clone())
        }
        Kind::InvalidArgument { message, .. } | Kind::InvalidTlsConfig { message, .. } => {
            Failure::new(ErrorKind::Invalid, "the URL cannot be used").because(message.clone())
        }
        Kind::IncompatibleServer { message, .. } => {
            Failure::new(ErrorKind::Unsupported, "the server is too old").because(message.clone())
        }
        Kind::InvalidResponse { .. } => {
            after_sending(unavailable("the response is not from MongoDB. Check the port number"))
        }
        Kind::ConnectionPoolCleared { .. } => after_sending(unavailable("the connection failed")),
        other => after_sending(unavailable("the request failed").because(other.to_string())),
    }
}

fn classify_rejection(
    server_error: &mongodb::error::CommandError,
    after_sending: impl Fn(Failure) -> Failure,
    config: &Config,
) -> Failure {
    let unavailable = |detail| Failure::new(ErrorKind::Unavailable, detail);
    match server_error.code {
        11 | 18 => login_rejected(&server_error.message),
        ATLAS_ERROR if server_error.message.contains("bad auth") => {
            login_rejected(&server_error.message)
        }
        ATLAS_ERROR if server_error.message.contains("quota") => {
            Failure::new(ErrorKind::Full, "the cluster has reached its Atlas quota")
                .because(server_error.message.clone())
        }
        // Omit the message, which echoes the command and with it the holds' secret tokens.
        13 | ATLAS_ERROR => Failure::new(ErrorKind::Denied, permission_advice(config)),
        10107 | 13435 | 13436 => unavailable(
            "the server is not a primary. Remove `directConnection`, or wait for the election",
        ),
        // MongoDB's own rate limit, and Cosmos DB's.
        462 | 16500 => {
            let detail = format!("the server is throttling requests ({})", server_error.message);
            throttled(after_sending(Failure::new(ErrorKind::Unavailable, detail)), None)
        }
        50 => after_sending(unavailable(
            "the request took longer than `timeout`. A majority of members may be down, or a \
                 transaction or `fsyncLock` may be blocking the document. See `db.currentOp()`",
        )),
        14031 => after_sending(Failure::new(ErrorKind::Full, "the server has no space left")),
        code if PERMANENT_ERROR_CODES.contains(&code)
            || names_missing_feature(&server_error.message) =>
        {
            let detail = "the server rejected a command that leasehold needs. If it only \
                              emulates MongoDB, like FerretDB, use MongoDB or a different store";
            after_sending(Failure::new(ErrorKind::Unsupported, detail))
                .because(server_error.message.clone())
        }
        _ => after_sending(unavailable("the server failed").because(server_error.message.clone())),
    }
}

/// The driver wraps any server error during a login in an authentication error.
fn is_interrupted_login(error: &Error) -> bool {
    let cause = std::error::Error::source(error).and_then(|it| it.downcast_ref::<Box<Error>>());
    cause.and_then(|cause| code(cause)).is_some_and(|code| TRANSIENT_ERROR_CODES.contains(&code))
}

fn login_rejected(server_error: &str) -> Failure {
    let detail = "the login was rejected. Check the user, the password, and `authSource`, which \
                  selects the user's database (often `admin`)";
    Failure::new(ErrorKind::Denied, detail).because(server_error.to_owned())
}

fn permission_advice(config: &Config) -> String {
    const LOGIN: &str = "the server requires a login. Put it before the host: USER:PASSWORD@HOST";
    let has_certificate = config.tls.as_ref().is_some_and(|files| files.identity.is_some());
    let (home, user) = match (config.login.user(), config.mechanism) {
        (Some(user), _) => ("the user's database", format!("{user:?}")),
        (None, Mechanism::X509) => ("the database $external", "SUBJECT_OF_THE_CERTIFICATE".into()),
        (None, _) if config.login.has_password() => ("the user's database", "USER".into()),
        (None, _) if has_certificate => {
            return format!(
                "{LOGIN}. To log in with the certificate, add `authMechanism=MONGODB-X509`"
            );
        }
        (None, _) => return LOGIN.into(),
    };
    let database = config.database();
    format!(
        "the user lacks a permission: it needs find, insert, update, remove and createIndex on \
         {database}.{COLLECTION}. An administrator can grant them in {home} with \
         db.grantRolesToUser({user}, [{{role: \"readWrite\", db: \"{database}\"}}])"
    )
}
