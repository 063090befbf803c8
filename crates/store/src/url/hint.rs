//! Suggests leasehold's equivalent for another client's URL option.

use super::options::tls_of;
use crate::input::nearest;

/// Our names for an option (a store has at most one of them), and other clients' names for it, in
/// lowercase without `_`, `-` or `.`.
const EQUIVALENT_OPTIONS: &[(&[&str], &str)] = &[
    (&["sslmode"], "tls usessl usetls secure tlsmode requiressl"),
    (&["ca", "sslrootcert"], "ca cacert cacerts cafile sslca sslcacerts sslrootcert tlscafile"),
    (&["cert", "sslcert"], "cert certfile sslcert sslcertfile tlscertfile"),
    (&["key", "sslkey"], "key keyfile sslkey sslkeyfile tlskeyfile"),
    (&["password_file", "passfile"], "passfile passwordfile"),
    (&["timeout"], "sockettimeout connecttimeout dialtimeout readtimeout socketconnecttimeout"),
    (&["prefix"], "namespace keyprefix"),
];

/// The advice never quotes `name`, since it may be part of a password.
pub(super) fn for_unknown_option(
    name: &str,
    scheme: &str,
    secure: Option<&str>,
    known: &[&'static str],
) -> Option<String> {
    let known = || known.iter().copied().chain(["prefix"]);
    let plain = name.to_lowercase().replace(['_', '-', '.'], "");
    let is_among = |names: &str| names.split(' ').any(|other| other == plain);
    let ours = EQUIVALENT_OPTIONS
        .iter()
        .filter(|(_, others)| is_among(others))
        .flat_map(|(ours, _)| *ours);
    if let Some(ours) = ours.copied().find(|ours| known().any(|known| known == *ours)) {
        return Some(format!("This option is called `{ours}` here"));
    }
    let is_tls = is_among("ssl tls usessl usetls secure sslmode tlsmode requiressl");
    Some(match tls_of(scheme, secure).filter(|_| is_tls && !scheme.ends_with("+unix")) {
        Some((false, secure)) => {
            format!(
                "TLS is selected by the scheme, so remove the option and use {secure}:// for TLS"
            )
        }
        Some((true, _)) => "The scheme already enables TLS, so remove the option".to_owned(),
        None if is_among("sslcertreqs insecure skipverify insecureskipverify tlsinsecure") => {
            "Certificates are always verified, so specify the CA file instead".to_owned()
        }
        None if is_among("user username password") => {
            "Credentials go before the host: USER:PASSWORD@HOST".to_owned()
        }
        None => format!("Did you mean `{}`?", nearest(name, known())?),
    })
}
