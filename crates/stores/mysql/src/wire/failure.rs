//! Classifies driver and server errors, and suggests fixes.

use leasehold_store::failure::{Failure, NO_CONNECTION, Sign, names_missing_feature};
use leasehold_store::{ErrorKind, tls};
use mysql_async::{DriverError, Error, IoError, ServerError};

use super::connection::Connection;
use crate::config::Config;

pub(super) const UNSUPPORTED_AUTH_METHOD: &str = "the user's authentication method is not \
                                       supported. Switch the user to caching_sha2_password or \
                                       mysql_native_password";

const ACCOUNT_LIMIT_REACHED: &str = "the user has reached an account limit. See SHOW CREATE USER";

const INCOMPATIBLE_SERVER: &str = "the server or a proxy rejected a statement that MySQL and \
                       MariaDB accept. Connect to the database directly, or fix the cause";

/// Why the server did not execute a statement.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) enum Rejection {
    /// The server did not reject it, so it may have been executed.
    #[default]
    None,
    /// Another transaction wrote the row.
    Conflict,
    /// The table or its database is missing.
    NoTable,
    /// The server is not, or is no longer, the primary.
    ReadOnly,
    Other,
}

impl Sign for Rejection {}

pub(crate) type SqlFailure = Failure<Rejection>;

/// The codes come from the MySQL and MariaDB reference manuals.
pub(super) async fn from_statement(
    error: Error,
    connection: &mut Connection,
    config: &Config,
) -> SqlFailure {
    let Error::Server(server_error) = error else {
        return from_driver(error, "the connection was lost");
    };
    let rejected = |kind, detail: &str| Failure::new(kind, detail).with(Rejection::Other);
    let failure = match server_error.code {
        // Duplicate key, changed row, deadlock, and rollback by a cluster.
        1062 | 1020 | 1213 | 3101 => {
            rejected(ErrorKind::Unavailable, "another client wrote first").with(Rejection::Conflict)
        }
        1146 | 1049 => {
            rejected(ErrorKind::Unavailable, "the table is missing").with(Rejection::NoTable)
        }
        1044 | 1142 | 1143 => {
            // If this query breaks the connection, report that instead, or the caller would reuse
            // the connection.
            let account = match connection.query("SELECT CURRENT_USER()").await {
                Ok(rows) => String::from_utf8_lossy(&rows.concat().concat()).into_owned(),
                Err(error) => return from_driver(error, "the connection was lost"),
            };
            let (user, host) = account.rsplit_once('@').unwrap_or((&account, "%"));
            missing_privilege(&format!("'{}'@'{host}'", user.replace('\'', "''")), config)
        }
        // On a read-only server, an insert deliberately uses NULL as the name.
        1048 => return read_only(config),
        1290 | 1792 | 1836 | 1874 => read_only(config),
        1021 | 1114 => {
            rejected(ErrorKind::Full, "the server has no space left. Free some disk space")
        }
        1205 => rejected(
            ErrorKind::Unavailable,
            "another program has locked the table or the row. Find its transaction in \
             information_schema.innodb_trx, and run mysqldump with --single-transaction",
        ),
        1226 => rejected(ErrorKind::Unavailable, ACCOUNT_LIMIT_REACHED),
        1064 | 1235 => rejected(
            ErrorKind::Unsupported,
            "the server or a proxy does not support a MySQL statement. With Vitess or \
             PlanetScale, use an unsharded keyspace in the URL",
        ),
        1054 | 1364 | 1366 | 1406 => rejected(
            ErrorKind::Corrupt,
            "the table's columns differ from those documented for this store. Select a different \
             table with the `table` option",
        ),
        _ if is_permanent(&server_error) => rejected(ErrorKind::Unsupported, INCOMPATIBLE_SERVER),
        _ => Failure::new(ErrorKind::Unavailable, "the server failed"),
    };
    failure.because(server_error)
}

fn is_permanent(server_error: &ServerError) -> bool {
    match server_error.code {
        // Connection and statement limits, which share the SQLSTATE class of syntax errors.
        1203 | 1226 | 1461 => false,
        // An unknown variable, and a table or statement that cannot be replicated.
        1193 | 1665 | 3098 => true,
        // The SQLSTATE classes for unsupported features, bad data, and syntax or access errors.
        _ => {
            ["0A", "22", "42"].into_iter().any(|class| server_error.state.starts_with(class))
                || (server_error.state == "HY000" && names_missing_feature(&server_error.message))
        }
    }
}

pub(super) fn read_only(config: &Config) -> SqlFailure {
    let detail = if config.galera_member.is_some() {
        "the server is read-only, or is not the member in `galera_member`. Use that member's \
         address"
    } else {
        "the server is read-only. Connect to the primary, have your proxy send SELECT statements \
         to it too, or wait for the failover to finish"
    };
    Failure::new(ErrorKind::Full, detail).with(Rejection::ReadOnly)
}

pub(super) fn from_login(error: Error, config: &Config) -> SqlFailure {
    let Error::Server(server_error) = error else { return from_driver(error, NO_CONNECTION) };
    let ServerError { code, message, .. } = &server_error;
    let denied = |detail| Failure::new(ErrorKind::Denied, detail);
    let failure = match code {
        1044 => {
            let account = message.find('\'').zip(message.rfind(" to database"));
            let account = account.and_then(|(start, end)| message.get(start..end));
            missing_privilege(account.unwrap_or("USER"), config)
        }
        1045 | 1698 => denied(
            "the login was rejected. Check the user, the password, and whether the user may \
             connect from this host or needs a certificate",
        ),
        1130 | 1820 | 1862 | 3118 | 4151 => {
            denied("the login was rejected. Check the account's status")
        }
        1129 => denied(
            "the server has blocked this host after too many failed connections. Run `mysqladmin \
             flush-hosts`, and add `ssl-mode=DISABLED` to the URL if the server has no TLS",
        ),
        3159 => denied("the server requires TLS. Add `ssl-mode=REQUIRED` to the URL"),
        1226 => Failure::new(ErrorKind::Unavailable, ACCOUNT_LIMIT_REACHED),
        1049 => Failure::new(
            ErrorKind::Invalid,
            "the database does not exist. Correct the URL, or run CREATE DATABASE",
        ),
        1251 | 1524 => denied(UNSUPPORTED_AUTH_METHOD),
        _ if is_permanent(&server_error) => {
            Failure::new(ErrorKind::Unsupported, INCOMPATIBLE_SERVER)
        }
        _ => Failure::new(ErrorKind::Unavailable, "the server rejected the connection"),
    };
    failure.because(server_error)
}

fn missing_privilege(account: &str, config: &Config) -> SqlFailure {
    let database = config.database().replace('`', "``");
    // A table privilege does not allow creating its database.
    let table = if config.database.is_some() { format!("`{}`", config.table) } else { "*".into() };
    let detail = format!(
        "the user lacks a privilege. An administrator can grant it with \"GRANT SELECT, INSERT, \
         UPDATE, DELETE, CREATE ON `{database}`.{table} TO {account}\""
    );
    Failure::new(ErrorKind::Denied, detail).with(Rejection::Other)
}

fn from_driver(error: Error, otherwise: &str) -> SqlFailure {
    if let Some(mut detail) = tls::refused_certificate(&error, "ssl-ca") {
        // The verifier has no error variant for an unsupported certificate version.
        let reason = format!("{error:?}");
        if reason.contains("UnsupportedCertVersion") {
            detail = "the server's certificate is X.509 version 1, which cannot be verified. \
                      Issue a version 3 certificate, or use `ssl-mode=REQUIRED` without `ssl-ca`"
                .into();
        } else if reason.contains("NotValidForName") {
            detail += ". To verify only the CA, use `ssl-mode=VERIFY_CA` with `ssl-ca`";
        }
        return Failure::new(ErrorKind::Denied, detail);
    }
    match error {
        Error::Io(IoError::Io(error)) => {
            Failure::new(ErrorKind::Unavailable, otherwise).because(error)
        }
        Error::Driver(DriverError::NoClientSslFlagFromServer) => Failure::new(
            ErrorKind::Denied,
            "the URL requires TLS, but the server does not support it. Configure a certificate on \
             the server",
        ),
        Error::Io(IoError::Tls(_)) | Error::Driver(DriverError::NoKeyFound) => {
            let detail = "could not set up TLS. Check the `ssl-cert` and `ssl-key` files";
            Failure::new(ErrorKind::Invalid, detail).because(error)
        }
        Error::Driver(DriverError::CleartextPluginDisabled) => Failure::new(
            ErrorKind::Denied,
            "the server requested a cleartext password, as IAM, PAM and LDAP do. If you expect \
             this, add `enable-cleartext-plugin=true&ssl-mode=VERIFY_IDENTITY` to the URL",
        ),
        Error::Driver(
            DriverError::UnknownAuthPlugin { .. } | DriverError::MysqlOldPasswordDisabled,
        ) => Failure::new(ErrorKind::Denied, UNSUPPORTED_AUTH_METHOD),
        error => Failure::new(ErrorKind::Unavailable, otherwise).because(error),
    }
}
