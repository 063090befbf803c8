//! The credentials that a source returns, and the output formats of common tools.

use std::time::Duration;

use secrecy::SecretString;
use serde_json::Value;

/// A password or token, with an optional user and expiry. `Debug` hides the password.
#[derive(Debug, Clone)]
#[must_use]
pub struct Credentials {
    pub(super) password: SecretString,
    pub(super) user: Option<String>,
    pub(super) lifetime: Option<Duration>,
}

impl Credentials {
    /// Creates credentials for the URL's user. They are used until a server rejects them.
    pub fn new(password: impl Into<String>) -> Self {
        Self { password: SecretString::from(password.into()), user: None, lifetime: None }
    }

    /// Sets the user, overriding the one in the URL.
    pub fn user(mut self, user: impl Into<String>) -> Self {
        self.user = Some(user.into()).filter(|user| !user.is_empty());
        self
    }

    /// Sets how long the password is valid from now. It is refreshed in the background after two
    /// thirds of this time.
    pub fn expires_in(mut self, lifetime: Duration) -> Self {
        self.lifetime = Some(lifetime);
        self
    }
}

/// Parses a single-line password or JSON. `wall` is the time since 1970. Errors never include the
/// input.
pub(super) fn parse(text: &str, wall: Duration) -> Result<Credentials, &'static str> {
    let text = text.trim();
    // A generated password may also start with a brace.
    let is_object = text.strip_prefix('{').is_some_and(|rest| rest.trim_start().starts_with('"'));
    match serde_json::from_str(text) {
        Ok(Value::String(inner)) => parse(&inner, wall),
        Ok(object @ Value::Object(_)) => of_json(&object, wall),
        _ if is_object => Err("its JSON is incomplete or invalid"),
        _ if text.contains('\n') => Err("it has several lines, but is not a JSON object"),
        _ => {
            // An RDS or ElastiCache token is a presigned URL.
            let seconds = text.split('&').find_map(|it| it.strip_prefix("X-Amz-Expires="));
            let lifetime = seconds.and_then(|it| it.parse().ok()).map(Duration::from_secs);
            Ok(Credentials { lifetime, ..Credentials::new(text) })
        }
    }
}

fn of_json(object: &Value, wall: Duration) -> Result<Credentials, &'static str> {
    let text = |names: &[&str]| names.iter().find_map(|name| object[*name].as_str());
    let seconds = |name: &str| {
        let number = object[name].as_u64().or_else(|| object[name].as_str()?.parse().ok());
        number.filter(|number| *number > 0).map(Duration::from_secs)
    };
    let password = text(&["password", "accessToken", "access_token", "token", "value"]);
    let mut found = match (password, text(&["SecretString"])) {
        (Some(password), _) => {
            Credentials::new(password).user(text(&["username", "user"]).unwrap_or_default())
        }
        (None, Some(secret)) => parse(secret, wall)?,
        // Vault has one level of `data`, and two in version 2 of its key-value engine.
        (None, None) if object["data"].is_object() => of_json(&object["data"], wall)?,
        (None, None) => return Err("its JSON has no `password` string"),
    };
    let until = seconds("expires_on").map(|end| end.saturating_sub(wall));
    let lasts = ["expires_in", "lease_duration", "ttl"].into_iter().find_map(seconds);
    found.lifetime = found.lifetime.or(until).or(lasts);
    Ok(found)
}
