//! Explains why a certificate was rejected, and what to do about it.

use std::error::Error as StdError;
use std::io;

use rustls::{AlertDescription, CertificateError, Error};

/// Explains why a certificate was rejected, or returns `None` for other errors. `option` is the
/// name of the URL option for the CA file.
pub fn refused_certificate(error: &(dyn StdError + 'static), option: &str) -> Option<String> {
    match find_rustls_error(error)? {
        Error::InvalidCertificate(reason) => Some(explain_server_certificate(reason, option)),
        Error::AlertReceived(alert) => explain_client_certificate(*alert),
        _ => None,
    }
}

fn find_rustls_error<'a>(mut error: &'a (dyn StdError + 'static)) -> Option<&'a Error> {
    loop {
        if let Some(found) = error.downcast_ref::<Error>() {
            return Some(found);
        }
        // An I/O error's `source` skips the error that it wraps.
        error = match error.downcast_ref::<io::Error>().and_then(io::Error::get_ref) {
            Some(wrapped) => wrapped,
            None => error.source()?,
        };
    }
}

fn explain_server_certificate(reason: &CertificateError, option: &str) -> String {
    use CertificateError as Reason;
    match reason {
        Reason::ExpiredContext { time, not_after } => format!(
            "the server's certificate expired {} ago. Renew it, or check this machine's clock",
            format_duration(time.as_secs().saturating_sub(not_after.as_secs()))
        ),
        Reason::Expired => "the server's certificate has expired. Renew it on the server".into(),
        Reason::NotValidYetContext { time, not_before } => format!(
            "the server's certificate is not valid for another {}. Check this machine's clock",
            format_duration(not_before.as_secs().saturating_sub(time.as_secs()))
        ),
        Reason::NotValidYet => {
            "the server's certificate is not valid yet. Check this machine's clock".into()
        }
        Reason::NotValidForNameContext { expected, presented } => {
            let presented: Vec<_> = presented.iter().map(|name| bare_name(name)).collect();
            let names = match presented.len() {
                0 => "lists no host names (the common name is ignored)".to_owned(),
                _ => format!("is for {}", presented.join(", ")),
            };
            format!(
                "the server's certificate {names}, not for {}. Connect with a name from the \
                 certificate, or reissue it with this name",
                expected.to_str()
            )
        }
        Reason::NotValidForName => "the server's certificate does not match the host name in the \
                                    URL. Connect with a name from the certificate"
            .into(),
        Reason::UnknownIssuer => {
            format!("the server's certificate is not trusted. Specify its CA with `?{option}=`")
        }
        Reason::Revoked => "the server's certificate was revoked. Issue a new one".into(),
        Reason::InvalidPurpose | Reason::InvalidPurposeContext { .. } => {
            "the server's certificate is not a server certificate, according to its extended key \
             usage"
                .into()
        }
        Reason::Other(_) => format!(
            "the server's certificate is not a CA-issued server certificate. To trust a \
             self-signed certificate, specify that same certificate with `?{option}=`"
        ),
        Reason::UnsupportedSignatureAlgorithmForPublicKeyContext { .. } => {
            "the server's certificate or its CA uses an unsupported key, such as an elliptic \
             curve with explicit parameters. Reissue it with a named curve or RSA"
                .into()
        }
        _ => "the server's certificate cannot be used".into(),
    }
}

fn explain_client_certificate(alert: AlertDescription) -> Option<String> {
    let detail = match alert {
        AlertDescription::CertificateRequired => {
            "the server requires a client certificate, but the URL does not specify one"
        }
        AlertDescription::CertificateExpired => {
            "the server reports that the client certificate has expired"
        }
        AlertDescription::CertificateRevoked => {
            "the server reports that the client certificate was revoked"
        }
        AlertDescription::UnknownCA => "the server does not trust the client certificate's CA",
        AlertDescription::BadCertificate
        | AlertDescription::UnsupportedCertificate
        | AlertDescription::CertificateUnknown
        | AlertDescription::AccessDenied => "the server rejected the client certificate",
        _ => return None,
    };
    Some(detail.to_owned())
}

/// Extracts the name from `DnsName("h")` or `IpAddress(::1)`.
fn bare_name(name: &str) -> &str {
    let within = name.split_once('(').and_then(|(_, rest)| rest.strip_suffix(')')).unwrap_or(name);
    within.trim_matches('"')
}

fn format_duration(seconds: u64) -> String {
    match seconds {
        0..7_200 => format!("{} minutes", seconds / 60),
        7_200..172_800 => format!("{} hours", seconds / 3_600),
        _ => format!("{} days", seconds / 86_400),
    }
}

#[cfg(test)]
mod tests {
    use rustls::pki_types::UnixTime;

    use super::*;

    #[test]
    fn a_refusal_is_found_within_io_errors() {
        let time =
            |days: u64| UnixTime::since_unix_epoch(std::time::Duration::from_secs(days * 86_400));
        let expired = CertificateError::ExpiredContext { time: time(9), not_after: time(4) };
        let error = io::Error::other(Error::InvalidCertificate(expired));
        let error = io::Error::other(io::Error::other(error));
        let text = refused_certificate(&error, "ca").unwrap();
        assert!(text.contains("expired 5 days ago"), "{text}");
        assert_eq!(refused_certificate(&io::Error::other("x"), "ca"), None);
        let alert = io::Error::other(Error::AlertReceived(AlertDescription::UnknownCA));
        assert!(refused_certificate(&alert, "ca").unwrap().contains("client certificate's CA"));
    }
}
