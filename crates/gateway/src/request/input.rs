//! Extractors for a request's key, query parameters and JSON body.

use std::time::Duration;

use axum::body::Bytes;
use axum::extract::{FromRequest, FromRequestParts, Path, Query, Request};
use axum::http::request::Parts;
use axum::http::{StatusCode, header};
use axum::middleware::Next;
use axum::response::Response;
use leasehold::Key;
use leasehold::internal::RequestId;
use leasehold_operations::json::in_words_of_json;
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::{Map, Value};
use utoipa::{IntoParams, ToSchema};

use super::min_version::Versioned;
use crate::problem::{Kind, Problem};

/// The maximum body size, in bytes.
pub(crate) const MAX_BODY_SIZE: usize = 256 * 1024;
const BODY_TIMEOUT: Duration = Duration::from_secs(30);

/// The key in the path. It is one percent-encoded segment: `jobs/42` is `jobs%2F42`.
#[derive(IntoParams)]
#[into_params(names("key"), parameter_in = Path)]
pub(crate) struct Name(
    /// The key. Percent-encode it in the path, so that `jobs/42` becomes `jobs%2F42`.
    #[param(value_type = String)]
    pub(crate) Key,
);

impl<S: Send + Sync> FromRequestParts<S> for Name {
    type Rejection = Problem;

    async fn from_request_parts(parts: &mut Parts, state: &S) -> Result<Self, Problem> {
        let Ok(Path(text)) = Path::<String>::from_request_parts(parts, state).await else {
            let detail = "the key in the path is not percent-encoded UTF-8. Encode every byte \
                          except letters, digits and -_.~";
            return Err(Problem::new(Kind::Invalid, detail));
        };
        key(&text).map(Self)
    }
}

/// Parses a body's optional `request_id`, which only applies together with the same `owner`.
pub(crate) fn request_id(
    id: Option<&str>,
    owner: Option<&str>,
) -> Result<Option<RequestId>, Problem> {
    Ok(id.map(|id| RequestId::parse(id, owner)).transpose()?)
}

pub(crate) fn key(text: &str) -> Result<Key, Problem> {
    // These keys store internal lists, such as of jobs and shards, that all callers depend on.
    if text.starts_with("leasehold:") || text == "leasehold.jobs" {
        let detail = "invalid key: `leasehold.jobs` and keys that start with `leasehold:` are \
                      reserved. Use a different key";
        return Err(Problem::new(Kind::Invalid, detail));
    }
    Key::new(text).map_err(|error| Problem::new(Kind::Invalid, format!("invalid key: {error}")))
}

/// Prepares a search string for comparison with lowercase text. Surrounding whitespace, which is
/// easily pasted along, would hide the key that the user is looking for.
pub(crate) fn search_text(text: &str) -> String {
    text.trim().to_lowercase()
}

/// The jobs to list.
#[derive(Debug, Default, Deserialize, IntoParams)]
#[serde(deny_unknown_fields, default)]
#[into_params(parameter_in = Query)]
pub(crate) struct Wanted {
    /// Only keys with this prefix.
    pub(crate) prefix: String,
    /// Only jobs whose key, or whose last run's owner or version, contains this string.
    /// Case-insensitive.
    pub(crate) text: String,
    /// Sort by `key` (the default), or by `health` with the worst first.
    #[param(inline)]
    pub(crate) sort: JobOrder,
    /// How many jobs to skip.
    pub(crate) skip: usize,
    /// How many jobs to return. Default: all.
    pub(crate) most: Option<usize>,
}

/// The sort order for a list of jobs.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Deserialize, ToSchema)]
#[serde(rename_all = "lowercase")]
pub(crate) enum JobOrder {
    #[default]
    Key,
    Health,
}

impl Parameters for Wanted {
    const USAGE: &str = "valid parameters are `prefix` and `text` (percent-encoded), `sort` (key \
                         or health), and the numbers `skip` and `most`";
}

pub(crate) trait Parameters: DeserializeOwned {
    /// The error message for an invalid query, which lists the valid parameters.
    const USAGE: &str;
}

pub(crate) struct Params<T>(pub(crate) T);

impl<T: Parameters, S: Send + Sync> FromRequestParts<S> for Params<T> {
    type Rejection = Problem;

    async fn from_request_parts(parts: &mut Parts, _: &S) -> Result<Self, Problem> {
        let query = Query::<T>::try_from_uri(&parts.uri);
        query.map(|Query(query)| Self(query)).map_err(|_| Problem::new(Kind::Invalid, T::USAGE))
    }
}

/// Rejects a query string on routes that take none. Otherwise `acquire?ttl_ms=5` would silently use
/// a different TTL.
pub(crate) async fn reject_query(request: Request, next: Next) -> Result<Response, Problem> {
    if request.uri().query().is_none_or(str::is_empty) {
        return Ok(next.run(request).await);
    }
    let detail = "this path does not accept query parameters. Send the fields of a POST in its \
                  JSON body";
    Err(Problem::new(Kind::Invalid, detail))
}

/// The page of a list to show.
#[derive(Debug, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub(crate) struct Lookup {
    /// Only keys with this prefix.
    #[serde(default)]
    pub(crate) prefix: String,
    /// Only keys that contain this string. Case-insensitive.
    #[serde(default)]
    search: String,
    /// How many keys to skip.
    #[serde(default)]
    skip: usize,
    /// How many keys to return, at most 200. Default: 50.
    most: Option<usize>,
}

impl Lookup {
    const DEFAULT_PAGE_SIZE: usize = 50;
    const MAX_PAGE_SIZE: usize = 200;

    /// Returns the number of matching keys, and the requested page of them.
    pub(crate) fn page(&self, keys: &[&Key]) -> (usize, Vec<Key>) {
        let found = self.matching(keys);
        (found.len(), self.paginate(&found))
    }

    pub(crate) fn matching<'a>(&self, keys: &[&'a Key]) -> Vec<&'a Key> {
        let search = search_text(&self.search);
        let is_found = |key: &&&Key| {
            let key = key.as_str();
            key.starts_with(&self.prefix)
                && (search.is_empty() || key.to_lowercase().contains(&search))
        };
        keys.iter().filter(is_found).copied().collect()
    }

    pub(crate) fn paginate(&self, found: &[&Key]) -> Vec<Key> {
        let most = self.most.unwrap_or(Self::DEFAULT_PAGE_SIZE).min(Self::MAX_PAGE_SIZE);
        // Cloned because rustc cannot yet prove that borrowed keys outlive the stream.
        found.iter().skip(self.skip).take(most).copied().cloned().collect()
    }
}

impl Parameters for Lookup {
    const USAGE: &str =
        "valid parameters are `prefix`, `search`, and the numbers `skip` and `most`";
}

/// The page of queues to show.
#[derive(Debug, Default, Deserialize, IntoParams)]
#[serde(deny_unknown_fields, default)]
#[into_params(parameter_in = Query)]
pub(crate) struct LinesWanted {
    /// Only keys with this prefix.
    prefix: String,
    /// Only keys that contain this string. Case-insensitive.
    search: String,
    /// Only keys where the key itself, or a holder's or waiter's owner or note, contains this
    /// string. Case-insensitive.
    pub(crate) text: String,
    /// Only keys that have waiters.
    pub(crate) waiting: bool,
    /// Sort by `key` (the default), `waiters` (most first), the first holder's `age` (oldest
    /// first), or its time `left` (least first).
    #[param(inline)]
    pub(crate) sort: LineOrder,
    /// Reverse the sort order.
    pub(crate) reverse: bool,
    /// How many keys to skip.
    skip: usize,
    /// How many keys to return, at most 200. Default: 50.
    most: Option<usize>,
}

/// The sort order for a page of queues.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Deserialize, ToSchema)]
#[serde(rename_all = "lowercase")]
pub(crate) enum LineOrder {
    #[default]
    Key,
    Waiters,
    Age,
    Left,
}

impl LinesWanted {
    pub(crate) fn lookup(&self) -> Lookup {
        let (prefix, search) = (self.prefix.clone(), self.search.clone());
        Lookup { prefix, search, skip: self.skip, most: self.most }
    }
}

impl Parameters for LinesWanted {
    const USAGE: &str = "valid parameters are `prefix`, `search`, `text`, `sort` (key, waiters, \
                         age or left), `waiting` and `reverse` (true or false), and the numbers \
                         `skip` and `most`";
}

/// How much of a queue to show.
#[derive(Debug, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub(crate) struct Extent {
    /// How many holders and how many waiters to return, at least 1 of each. Default: all.
    pub(crate) most: Option<usize>,
}

impl Parameters for Extent {
    const USAGE: &str = "the only valid parameter is `most`, which must be a single number";
}

/// A JSON request body.
///
/// Requiring the JSON content type also protects an unauthenticated gateway from cross-site
/// requests, because browsers only send form content types without a CORS preflight.
pub(crate) struct Input<T>(pub(crate) T);

impl<T: DeserializeOwned, S: Send + Sync> FromRequest<S> for Input<T> {
    type Rejection = Problem;

    async fn from_request(request: Request, state: &S) -> Result<Self, Problem> {
        let kind = request.headers().get(header::CONTENT_TYPE).and_then(|kind| kind.to_str().ok());
        let essence = kind.unwrap_or_default().split(';').next().unwrap_or_default().trim();
        if !essence.eq_ignore_ascii_case("application/json") {
            let detail = "send a JSON object with the header `Content-Type: application/json`";
            return Err(Problem::new(Kind::NotJson, detail));
        }
        let body = tokio::time::timeout(BODY_TIMEOUT, Bytes::from_request(request, state)).await;
        let body = body.map_err(|_| {
            let detail = format!(
                "the request body did not arrive within {BODY_TIMEOUT:?}. Send the request again"
            );
            Problem::new(Kind::Invalid, detail)
        })?;
        let body = body.map_err(|rejection| {
            if rejection.status() == StatusCode::PAYLOAD_TOO_LARGE {
                let detail = format!("the request body exceeds {MAX_BODY_SIZE} bytes");
                return Problem::new(Kind::TooLarge, detail);
            }
            Problem::new(Kind::Invalid, "the request body was truncated. Send the request again")
        })?;
        let versioned: Versioned<T> = read(&body).map_err(|why| {
            Problem::new(
                Kind::Invalid,
                format!("invalid request body: {why}. See /openapi.json for its fields"),
            )
        })?;
        versioned.check().map(Self)
    }
}

/// Parses a body. Errors never quote a value, because it may be a token.
fn read<T: DeserializeOwned>(body: &[u8]) -> Result<T, String> {
    if body.trim_ascii().is_empty() {
        return Err("it is empty, but must be at least {}".to_owned());
    }
    // serde would accept an array as the fields in order.
    if body.trim_ascii_start().starts_with(b"[") {
        return Err("expected a JSON object at line 1".to_owned());
    }
    let mut json = serde_json::Deserializer::from_slice(body);
    let read: Result<T, _> = serde_path_to_error::deserialize(&mut json);
    let error = match read {
        Ok(read) => return json.end().map(|()| read).map_err(|error| error.to_string()),
        Err(error) => error,
    };
    let (path, text) = (error.path().to_string(), error.inner().to_string());
    if text.starts_with("invalid type: floating point")
        && let Some(read) = read_whole_numbers(body)
    {
        return Ok(read);
    }
    Err(match text.rsplit_once(", expected ") {
        // Show the field's path only for an invalid value. The name of an unknown field may be a
        // misplaced token.
        Some((said, expected)) if said.starts_with("invalid ") && path != "." => {
            format!("`{path}`: expected {}", in_words_of_json(expected))
        }
        Some((_, expected)) => format!("expected {}", in_words_of_json(expected)),
        None => text,
    })
}

/// Parses a body with integers written as `30000.0`, which some languages produce and JSON
/// considers equal to `30000`.
fn read_whole_numbers<T: DeserializeOwned>(body: &[u8]) -> Option<T> {
    let mut fields: Map<String, Value> = serde_json::from_slice(body).ok()?;
    for value in fields.values_mut().filter(|value| value.is_f64()) {
        // `to_string` omits a zero fraction.
        let whole = value.as_f64().and_then(|number| number.to_string().parse::<i64>().ok());
        if let Some(whole) = whole {
            *value = whole.into();
        }
    }
    serde_json::from_value(fields.into()).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[derive(Debug, serde::Deserialize)]
    #[serde(deny_unknown_fields)]
    struct Body {
        ttl_ms: u64,
    }

    #[test]
    fn an_error_in_json_repeats_no_value() {
        for (body, says) in [
            (r#"{"ttl_ms": "s3cret, expected x"}"#, "`ttl_ms`: expected a whole number of 0"),
            (r#"{"ttl_ms": -1}"#, "`ttl_ms`: expected a whole number of 0 or more at line 1"),
            (r#"{"s3cret": 1}"#, "expected `ttl_ms` at line 1"),
            ("{}", "missing field `ttl_ms` at line 1"),
            ("{", "EOF while parsing an object at line 1"),
            ("\n", "it is empty, but must be at least {}"),
            (r#""s3cret""#, "expected a JSON object at line 1"),
            (" [1]", "expected a JSON object at line 1"),
            (r#"{"ttl_ms": 1} s3cret"#, "trailing characters at line 1"),
        ] {
            let said = read::<Body>(body.as_bytes()).unwrap_err();
            assert!(said.starts_with(says) && !said.contains("s3cret"), "{said}, of {body}");
        }
    }

    #[test]
    fn an_array_is_not_read_as_the_fields_of_an_object() {
        #[derive(Debug, serde::Deserialize)]
        struct Bodies {
            #[serde(deserialize_with = "leasehold_operations::objects")]
            each: Vec<Body>,
        }
        let read = |body: &str| read::<Bodies>(body.as_bytes());
        assert_eq!(read(r#"{"each": [{"ttl_ms": 1}]}"#).unwrap().each[0].ttl_ms, 1);
        let said = read(r#"{"each": [[1]]}"#).unwrap_err();
        assert!(said.starts_with("`each[0]`: expected a JSON object at line 1"), "{said}");
        let said = read(r#"{"each": [{"s3cret": 1}]}"#).unwrap_err();
        assert!(said.starts_with("expected `ttl_ms`"), "{said}");
    }

    #[test]
    fn a_whole_number_may_have_a_fraction_of_zero() {
        for (number, ttl_ms) in [
            ("30000", Some(30_000)),
            ("30000.0", Some(30_000)),
            ("3e4", Some(30_000)),
            ("18446744073709551615", Some(u64::MAX)),
            ("0.5", None),
            ("-1.0", None),
            ("1e300", None),
        ] {
            let read = read::<Body>(format!("{{\"ttl_ms\": {number}}}").as_bytes());
            assert_eq!(read.ok().map(|body| body.ttl_ms), ttl_ms, "{number}");
        }
    }
}
