//! Parses a response's status, error and time, leaving out any secrets.

use std::time::Duration;

use http::header::AUTHORIZATION;
use leasehold_register::ServerTime;
use leasehold_store::failure::Failure;
use leasehold_store::{ErrorKind, input};
use percent_encoding::percent_decode_str;

use crate::config::Cloud;
use crate::endpoint;

const BAD_CREDENTIALS_CODES: &str = "InvalidAccessKeyId SignatureDoesNotMatch ExpiredToken \
    InvalidToken TokenRefreshRequired InvalidSecurity AuthenticationFailed \
    InvalidAuthenticationInfo UnrecognizedClientException InvalidSignatureException \
    IncompleteSignatureException ExpiredTokenException MissingAuthenticationTokenException";
const CLOCK_SKEW_CODE: &str = "RequestTimeTooSkewed";
/// Long enough for AWS to name the user, permission and resource.
const MAX_REASON_CHARS: usize = 400;

/// The parts of a response that are safe to show.
#[derive(Debug, Clone)]
pub struct Answer {
    /// The HTTP status.
    pub status: u16,
    /// The error code, such as `NoSuchKey`, or an empty string.
    pub code: String,
    /// The first line of the service's message. It may be empty.
    pub reason: String,
    /// The bucket's region, if S3 reports it.
    pub(super) region: Option<String>,
    /// The value of the `Retry-After` header.
    pub retry_after: Option<Duration>,
    has_body: bool,
    time: Option<ServerTime>,
}

impl Answer {
    /// Drops the error message if it contains one of `secrets`.
    pub(super) fn new(head: &http::response::Parts, body: &[u8], secrets: &[String]) -> Self {
        let header = |name: &str| head.headers.get(name)?.to_str().ok();
        let word = |text: &str| {
            (text.len() < 64 && text.split('.').all(endpoint::is_word)).then(|| text.to_owned())
        };
        let text = String::from_utf8_lossy(if head.status.is_success() { &[] } else { body });
        let (code, message) = json_error(&text).unwrap_or_else(|| xml_error(&text));
        let mut answer = Self {
            status: head.status.as_u16(),
            code: code.as_deref().or(header("x-ms-error-code")).and_then(word).unwrap_or_default(),
            reason: String::new(),
            region: header("x-amz-bucket-region").and_then(word),
            retry_after: header("retry-after")
                .and_then(|it| it.parse().ok())
                .map(Duration::from_secs),
            has_body: !body.is_empty(),
            time: header("date").and_then(ServerTime::from_http_date),
        };
        // A message about credentials may quote part of them.
        if !answer.has_bad_credentials() && !secrets.iter().any(|it| message.contains(it)) {
            let line = message.trim().lines().next().unwrap_or_default().trim_end_matches('.');
            answer.reason =
                input::printable(&line.chars().take(MAX_REASON_CHARS).collect::<String>());
        }
        answer
    }

    /// The server's time, from the `Date` header.
    pub fn time(&self) -> Result<ServerTime, Failure> {
        let detail = "the response has no `Date` header, which is needed to expire leases. Check \
                      whether a proxy removes it";
        self.time.ok_or_else(|| Failure::new(ErrorKind::Unsupported, detail))
    }

    /// A missing bucket or an unrelated web server also returns 404.
    pub(super) fn is_missing_object(&self) -> bool {
        let is_bare = self.code.is_empty() && !self.has_body;
        self.status == 404 && (is_bare || matches!(&*self.code, "NoSuchKey" | "BlobNotFound"))
    }

    pub(super) fn is_conflict(&self) -> bool {
        let of_a_race = ["", "ConditionalRequestConflict", "OperationAborted", "BlobAlreadyExists"];
        matches!(self.status, 304 | 412) || (self.status == 409 && of_a_race.contains(&&*self.code))
    }

    pub(super) fn login_advice(&self, cloud: Cloud) -> Option<String> {
        if self.code == CLOCK_SKEW_CODE {
            return Some("this machine's clock is too far off to sign requests. Correct it".into());
        }
        self.has_bad_credentials().then(|| {
            format!("the credentials are invalid or expired. To log in, {}", cloud.login_hint())
        })
    }

    /// Builds an error that quotes the response, followed by `advice`.
    #[must_use]
    pub fn failure(&self, kind: ErrorKind, advice: &str) -> Failure {
        let Self { status, code, reason, .. } = self;
        let said = format!("{status} {code}");
        let reason = if reason.is_empty() { String::new() } else { format!(" ({reason})") };
        Failure::new(kind, format!("the service returned {}{reason}: {advice}", said.trim_end()))
    }

    pub(super) fn has_bad_credentials(&self) -> bool {
        let is_named = BAD_CREDENTIALS_CODES.split(' ').any(|bad| bad == self.code);
        self.status == 401 || (is_named && (400..500).contains(&self.status))
    }

    /// S3 has no dedicated error code for the checksum that Object Lock requires.
    pub(super) fn wants_checksum(&self) -> bool {
        let reason = self.reason.to_lowercase();
        let is_named = ["content-md5", "x-amz-checksum"].iter().any(|it| reason.contains(it));
        self.status == 400 && (is_named || self.code == "MissingContentMD5")
    }
}

/// Returns a request's tokens and signature.
pub(super) fn secrets_of<B>(request: &http::Request<B>) -> Vec<String> {
    let header = |name: &str| request.headers().get(name)?.to_str().ok();
    let authorization = header(AUTHORIZATION.as_str()).map(|text| text.trim_end_matches('='));
    let signature = authorization.and_then(|text| text.rsplit([' ', '=', ':']).next());
    let mut pairs = request.uri().query().unwrap_or_default().split('&');
    let shared = pairs.find_map(|pair| pair.strip_prefix("sig="));
    let secrets = [signature, header("x-amz-security-token"), shared].into_iter().flatten();
    let forms = |text: &str| [text.to_owned(), percent_decode_str(text).decode_utf8_lossy().into()];
    secrets.flat_map(forms).filter(|secret| !secret.is_empty()).collect()
}

fn json_error(text: &str) -> Option<(Option<String>, String)> {
    let error: serde_json::Value = serde_json::from_str(text).ok()?;
    let code = error["__type"].as_str()?.split(':').next()?.rsplit('#').next()?;
    let message = error["message"].as_str().or(error["Message"].as_str()).unwrap_or_default();
    // This protocol reports a wrong clock with the same code as a wrong secret key.
    let signs = ["Signature expired", "Signature not yet current"];
    let code =
        if signs.iter().any(|sign| message.starts_with(sign)) { CLOCK_SKEW_CODE } else { code };
    Some((Some(code.to_owned()), message.to_owned()))
}

fn xml_error(text: &str) -> (Option<String>, String) {
    let element = |tag: &str| text.split_once(tag)?.1.split('<').next();
    (element("<Code>").map(str::to_owned), unescaped(element("<Message>").unwrap_or_default()))
}

fn unescaped(xml: &str) -> String {
    let entities = [("&quot;", "\""), ("&#34;", "\""), ("&apos;", "'"), ("&#39;", "'")];
    let entities = entities.into_iter().chain([("&lt;", "<"), ("&gt;", ">"), ("&amp;", "&")]);
    entities.fold(xml.to_owned(), |text, (entity, letter)| text.replace(entity, letter))
}
