//! Authenticates bearer tokens, and checks their permissions on keys.

use std::collections::HashMap;
use std::fmt;
use std::net::{IpAddr, SocketAddr};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use axum::extract::ConnectInfo;
use axum::http::request::Parts;
use axum::http::uri::Authority;
use axum::http::{HeaderMap, header};
use leasehold::internal::input::{quoted, shown};
use leasehold::{Gap, Key};
use parking_lot::RwLock;
use serde::Deserialize;
use sha2::{Digest, Sha256};
use subtle::ConstantTimeEq;
use tokio::sync::watch;
use toml::Spanned;

use super::generated_token::GeneratedToken;
use crate::problem::{Kind, Problem};

const RELOAD_INTERVAL: Duration = Duration::from_secs(1);

/// How many consecutive reloads must find no token before all tokens are revoked. Editors and shell
/// redirections empty a file before they write it.
const EMPTY_RELOADS: u32 = 5;

const MAX_GAPS: usize = 5;

/// The access tokens that a gateway accepts. They are loaded from a file, and reloaded when it
/// changes.
#[derive(Debug)]
pub struct Access {
    source: Source,
    file: RwLock<TokenFile>,
    reloaded: watch::Sender<()>,
}

#[derive(Debug)]
enum Source {
    /// The `--tokens` file.
    Configured(PathBuf),
    Generated(GeneratedToken),
}

impl Source {
    fn read(&self) -> Result<TokenFile, String> {
        match self {
            Self::Configured(path) => TokenFile::read(path),
            Self::Generated(generated) => generated.read().map(|it| TokenFile::of_generated(&it)),
        }
    }

    /// Tells a caller with a missing or unknown token what to send.
    fn advice(&self, has_token: bool) -> String {
        match self {
            Self::Configured(_) if has_token => {
                "unknown token. Send a token whose hash is in this gateway's `--tokens` file".into()
            }
            Self::Configured(_) => "missing token. Send one as `Authorization: Bearer TOKEN`, or \
                                    set LEASEHOLD_ACCESS_TOKEN for a leasehold client"
                .into(),
            Self::Generated(generated) => format!(
                "{} token. This gateway's token is in {} on its machine. Send it as \
                 `Authorization: Bearer TOKEN`, or set LEASEHOLD_ACCESS_TOKEN to it for a \
                 leasehold client",
                if has_token { "unknown" } else { "missing" },
                generated.path().display()
            ),
        }
    }
}

#[derive(Debug)]
struct TokenFile {
    /// The hash of the file's contents, to detect changes.
    digest: Hash,
    tokens: Vec<Arc<Token>>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Contents {
    #[serde(default)]
    token: Vec<Token>,
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct Token {
    /// The owner's name, which other users can see. If it is empty, the caller's address is used.
    name: String,
    sha256: Spanned<Hash>,
    allow: Vec<Scope>,
}

/// The permissions that a token has on a key prefix.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct Scope {
    /// Defaults to all keys.
    #[serde(default)]
    prefix: String,
    verbs: Vec<Verb>,
}

impl Scope {
    fn allows(&self, verb: Verb, key: &str) -> bool {
        self.verbs.contains(&verb) && key.starts_with(&self.prefix)
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Verb {
    /// Acquire, renew, check and release locks. Lead elections and run jobs.
    Acquire,
    /// See who holds a lock and who waits for it.
    Read,
    /// Break another client's hold, and every other operator action, such as pausing a job.
    Break,
    /// Take permits from a rate limit.
    Limit,
}

#[derive(PartialEq, Eq, Deserialize)]
#[serde(try_from = "String")]
struct Hash([u8; 32]);

impl Hash {
    fn of(text: &str) -> Self {
        Self(Sha256::digest(text).into())
    }
}

impl TryFrom<String> for Hash {
    type Error = &'static str;

    fn try_from(text: String) -> Result<Self, Self::Error> {
        const INVALID_HASH: &str = "a SHA-256 hash must have 64 hexadecimal digits";
        let mut hash = [0; 32];
        if text.len() != 64 || !text.bytes().all(|digit| digit.is_ascii_hexdigit()) {
            return Err(INVALID_HASH);
        }
        for (at, byte) in hash.iter_mut().enumerate() {
            *byte = u8::from_str_radix(&text[2 * at..2 * at + 2], 16).map_err(|_| INVALID_HASH)?;
        }
        // `printf %s "$TOKEN" | sha256sum` produces this hash if the variable is unset.
        if hash[..] == Sha256::digest("")[..] {
            return Err("this is the hash of an empty token, which anyone can guess");
        }
        Ok(Self(hash))
    }
}

impl fmt::Debug for Hash {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Hash(..)")
    }
}

impl Access {
    /// Loads the token file at `path`.
    ///
    /// # Errors
    ///
    /// Returns a message that locates the problem if the file is unreadable or invalid.
    pub fn open(path: &Path) -> Result<Self, String> {
        let access = Self::load(Source::Configured(path.to_owned()))?;
        if access.file.read().tokens.is_empty() {
            return Err(format!("{} has no [[token]]", shown(path)));
        }
        Ok(access)
    }

    /// Accepts only the generated token, which has all permissions.
    ///
    /// # Errors
    ///
    /// Fails like [`GeneratedToken::read`].
    pub fn generated(token: GeneratedToken) -> Result<Self, String> {
        Self::load(Source::Generated(token))
    }

    fn load(source: Source) -> Result<Self, String> {
        Ok(Self { file: RwLock::new(source.read()?), source, reloaded: watch::Sender::new(()) })
    }

    /// Keeps the current tokens and logs a warning if the file is unusable. Never returns.
    pub(crate) async fn reload_on_change(&self) {
        let (mut last_failure, mut empty_reloads) = (None, 0_u32);
        loop {
            tokio::time::sleep(RELOAD_INTERVAL).await;
            let read = self.source.read();
            let is_empty = read.as_ref().is_ok_and(|file| file.tokens.is_empty());
            empty_reloads = if is_empty { empty_reloads.saturating_add(1) } else { 0 };
            let failure = match read {
                Ok(_) if (1..EMPTY_RELOADS).contains(&empty_reloads) => None,
                Ok(file) => {
                    let mut current = self.file.write();
                    if file.digest != current.digest {
                        tracing::warn!(tokens = file.tokens.len(), "reloaded the tokens");
                        *current = file;
                        self.reloaded.send_replace(());
                    }
                    None
                }
                Err(error) => Some(error),
            };
            if let Some(error) = failure.as_ref().filter(|_| failure != last_failure) {
                tracing::warn!("{error}. The previous tokens remain valid");
            }
            last_failure = failure;
        }
    }

    /// Resolves once the caller's token may no longer read `key`.
    pub(crate) async fn revoked(&self, caller: &Caller, key: &Key) {
        let mut reloaded = self.reloaded.subscribe();
        let may_read = |token: &Arc<Token>| {
            caller.token.as_ref().is_some_and(|own| own.sha256.get_ref() == token.sha256.get_ref())
                && token.allow.iter().any(|scope| scope.allows(Verb::Read, key.as_str()))
        };
        while self.file.read().tokens.iter().any(may_read) {
            // This cannot fail, because `self` owns the sender.
            reloaded.changed().await.ok();
        }
    }

    /// Looks up a token in constant time.
    fn find_token(&self, token: &str) -> Option<Arc<Token>> {
        let hash = Sha256::digest(token.as_bytes());
        let file = self.file.read();
        let mut found = None;
        for token in &file.tokens {
            if bool::from(token.sha256.get_ref().0[..].ct_eq(&hash[..])) {
                found = Some(Arc::clone(token));
            }
        }
        found
    }
}

impl TokenFile {
    fn of_generated(token: &str) -> Self {
        let verbs = vec![Verb::Acquire, Verb::Read, Verb::Break, Verb::Limit];
        let entry = Token {
            name: String::new(),
            sha256: Spanned::new(0..0, Hash::of(token)),
            allow: vec![Scope { prefix: String::new(), verbs }],
        };
        Self { digest: Hash::of(token), tokens: vec![Arc::new(entry)] }
    }

    fn read(path: &Path) -> Result<Self, String> {
        let text = leasehold::internal::input::read_file(path)
            .map_err(|error| format!("{}: cannot read the tokens: {error}", shown(path)))?;
        // This must not panic, which would stop the reload task and with it all revocations.
        let line_of = |at: usize| text.bytes().take(at).filter(|&byte| byte == b'\n').count() + 1;
        let Contents { token } = toml::from_str(&text).map_err(|error| {
            let line = line_of(error.span().map_or(0, |span| span.start));
            let mut said = without_values(error.message());
            if text.lines().nth(line - 1).is_some_and(|line| line.contains('\u{a0}')) {
                said.push_str(". The line contains a no-break space, so retype its spaces");
            }
            format!("{}:{line}: {said}. See `leasehold serve --help`", shown(path))
        })?;
        let mut seen = HashMap::new();
        for second in &token {
            if let Some(first) = seen.insert(second.sha256.get_ref().0, second) {
                let [one, two] = [first, second].map(|token| line_of(token.sha256.span().start));
                return Err(format!(
                    "{}:{two}: {} has the same `sha256` as {} on line {one}. Use a separate token \
                     for each, or put all scopes in one entry",
                    shown(path),
                    quoted(&second.name),
                    quoted(&first.name)
                ));
            }
        }
        Ok(Self { digest: Hash::of(&text), tokens: token.into_iter().map(Arc::new).collect() })
    }
}

/// Removes values from a parse error, because the file may contain a pasted token.
fn without_values(message: &str) -> String {
    // This message only names one of our own fields, so it is safe to show.
    if message.starts_with("missing field ") {
        return message.to_owned();
    }
    let (said, expected) = message.rsplit_once(", expected ").unwrap_or((message, ""));
    let said = said.split([':', '`']).next().unwrap_or_default().trim();
    if expected.is_empty() { said.to_owned() } else { format!("{said}, expected {expected}") }
}

#[derive(Clone)]
pub(crate) struct Caller {
    /// The token's name or, without a `--tokens` file, the IP address.
    pub(crate) name: String,
    token: Option<Arc<Token>>,
}

impl Caller {
    /// Whether the caller has a permission on `key` and on all keys under that prefix.
    pub(crate) fn can(&self, verb: Verb, key: &str) -> bool {
        let Some(token) = &self.token else { return true };
        token.allow.iter().any(|scope| scope.allows(verb, key))
    }

    pub(crate) fn readable<'a>(&self, keys: &'a [Key]) -> Vec<&'a Key> {
        keys.iter().filter(|key| self.can(Verb::Read, key.as_str())).collect()
    }

    /// The reasons, visible to this caller, why a listing of `prefix` is incomplete.
    pub(crate) fn gaps(&self, gaps: &[Gap], prefix: &str) -> Vec<String> {
        let concerns =
            |key: &Key| key.as_str().starts_with(prefix) && self.can(Verb::Read, key.as_str());
        let gaps = gaps.iter().filter(|gap| gap.key.as_ref().is_none_or(concerns));
        gaps.take(MAX_GAPS).map(|gap| leasehold::internal::input::message(&gap.reason)).collect()
    }

    pub(crate) fn require_on_all_keys(&self, verb: Verb) -> Result<(), Problem> {
        if self.can(verb, "") { Ok(()) } else { Err(self.forbidden(verb, "all keys")) }
    }

    pub(crate) fn require_on_any_key(&self, verb: Verb) -> Result<(), Problem> {
        let has_verb = |token: &Token| token.allow.iter().any(|scope| scope.verbs.contains(&verb));
        if self.token.as_deref().is_none_or(has_verb) {
            Ok(())
        } else {
            Err(self.forbidden(verb, "any key"))
        }
    }

    pub(crate) fn require(&self, verb: Verb, key: &Key) -> Result<(), Problem> {
        if self.can(verb, key.as_str()) {
            return Ok(());
        }
        Err(self.forbidden(verb, &format!("{key:?}")))
    }

    /// Rejects a rate limit on a key under a prefix that another token may lock.
    ///
    /// The store keeps one record per key, so the rate limit would break that token's job or
    /// election. An all-keys `limit` scope is not enough for such a key: the caller needs a scope
    /// with a prefix, or permission to lock the key.
    pub(crate) fn check_rate_limit_scope(&self, access: &Access, key: &Key) -> Result<(), Problem> {
        let names = |token: &Token, verb| {
            token.allow.iter().any(|it| !it.prefix.is_empty() && it.allows(verb, key.as_str()))
        };
        let is_own = self.can(Verb::Acquire, key.as_str())
            || self.token.as_ref().is_some_and(|token| names(token, Verb::Limit));
        if is_own || !access.file.read().tokens.iter().any(|token| names(token, Verb::Acquire)) {
            return Ok(());
        }
        let keys = format!(
            "{key:?}: another token uses this `prefix`, so this scope needs a `prefix` too"
        );
        Err(self.forbidden(Verb::Limit, &keys))
    }

    fn forbidden(&self, verb: Verb, keys: &str) -> Problem {
        let verb = format!("{verb:?}").to_lowercase();
        tracing::warn!(
            caller = %shown(&self.name), %verb, %keys,
            "rejected a request that its token does not permit"
        );
        let detail = format!(
            "the token for {:?} does not allow `{verb}` on {keys}. Check its scopes in the \
             gateway's `--tokens` file",
            self.name
        );
        Problem::new(Kind::Forbidden, detail)
    }
}

impl Caller {
    /// Authenticates a request. Without `access`, only local callers are accepted.
    pub(crate) fn authenticate(parts: &Parts, access: Option<&Access>) -> Result<Self, Problem> {
        let address = parts.extensions.get::<ConnectInfo<SocketAddr>>();
        let address = address.map_or_else(String::new, |address| address.0.ip().to_string());
        let Some(access) = access else {
            check_host(&parts.headers)?;
            return Ok(Self { name: address, token: None });
        };
        let given = parts.headers.get(header::AUTHORIZATION).and_then(|value| value.to_str().ok());
        let token = given.and_then(|value| {
            let (scheme, token) = value.split_once(' ')?;
            scheme.eq_ignore_ascii_case("bearer").then_some(token.trim())
        });
        // Dapr clients use their own header.
        let token = token.or_else(|| parts.headers.get("dapr-api-token")?.to_str().ok());
        let Some(token) = token.and_then(|token| access.find_token(token)) else {
            // Logged as info, because anyone could flood the log with warnings.
            tracing::info!(%address, "rejected a request without a valid token");
            return Err(Problem::new(Kind::Unauthenticated, access.source.advice(token.is_some())));
        };
        let name = if token.name.is_empty() { address } else { token.name.clone() };
        Ok(Self { name, token: Some(token) })
    }
}

/// Requires a local `Host` header. Otherwise a website could point its own name at 127.0.0.1 (DNS
/// rebinding) and reach an unauthenticated gateway from a browser.
fn check_host(headers: &HeaderMap) -> Result<(), Problem> {
    let host = headers.get(header::HOST).and_then(|host| host.to_str().ok());
    let Some(host) = host else { return Ok(()) };
    let authority = host.parse::<Authority>().ok();
    let name = authority.as_ref().map_or("", |authority| authority.host());
    let address = name.trim_start_matches('[').trim_end_matches(']').parse::<IpAddr>();
    if name.eq_ignore_ascii_case("localhost") || address.is_ok_and(|address| address.is_loopback())
    {
        return Ok(());
    }
    let detail = "this gateway has no authentication, so it only accepts requests to `localhost` \
                  or a loopback address. Start it without --no-auth to use another host name";
    Err(Problem::new(Kind::Forbidden, detail))
}

#[cfg(test)]
mod tests {
    use std::fs;

    use proptest::prelude::*;
    use proptest::sample::select;

    use super::*;

    const PIECES: &[&str] = &[
        "[[token]]\n",
        "name = \"a\"\n",
        "sha256 = \"0000000000000000000000000000000000000000000000000000000000000000\"\n",
        "allow = [{ verbs = [\"read\"] }]\n",
        "allow = [{ prefix = \"s3cret\", verbs = [\"s3cret\"] }]\n",
        "sha256 = \"s3cret\"\n",
        "s3cret",
        "=",
        "\"",
        "'''",
        "\\",
        "{",
        "[",
        "#",
        "é",
        "\u{feff}",
        "\u{0}",
        "\n",
    ];

    proptest! {
        #![proptest_config(ProptestConfig {
            failure_persistence: None,
            ..ProptestConfig::default()
        })]

        /// The file may be half written, or contain a token instead of its hash.
        #[test]
        fn any_file_of_tokens_can_be_read(
            parts in proptest::collection::vec(select(PIECES), 0..9),
        ) {
            let file = tempfile::NamedTempFile::new().unwrap();
            fs::write(file.path(), parts.concat()).unwrap();
            if let Err(error) = Access::open(file.path()) {
                assert!(error.starts_with(file.path().to_str().unwrap()), "{error}");
                assert!(!error.contains("s3cret"), "{error}");
            }
        }
    }

    #[test]
    fn an_error_about_the_file_names_the_line_and_no_value() {
        let file = tempfile::NamedTempFile::new().unwrap();
        for (text, says) in [
            (
                "[[token]]\nname = \"a\"\nsha256 = \"s3cret\"\nallow = []",
                ":3: a SHA-256 hash must have",
            ),
            ("[[token]]\nname = \"a\"\ns3cret = 1", ":3: unknown field, expected one of `name`, "),
            ("\ns3cret", ":2: "),
            ("[[token]]\nname =\u{a0}\"a\"", "The line contains a no-break space"),
            (
                "[[token]]\nname = \"a\"\nallow = [{ verbs = [\"s3cret\"] }]",
                ":3: unknown variant, expected one of `acquire`, ",
            ),
            ("[[token]]\nname = \"s3cret\"\nallow = []", ": missing field `sha256`"),
            (
                "[[token]]\nname = \"a\"\nsha256 = \
                 \"e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855\"\nallow = []",
                ":3: this is the hash of an empty token",
            ),
            ("# s3cret\n", " has no [[token]]"),
        ] {
            fs::write(file.path(), text).unwrap();
            let error = Access::open(file.path()).unwrap_err();
            assert!(error.contains(says) && !error.contains("s3cret"), "{error}");
        }
    }

    #[test]
    fn only_names_of_this_machine_need_no_token() {
        let check = |host: &str| {
            let headers = HeaderMap::from_iter([(header::HOST, host.parse().unwrap())]);
            check_host(&headers).is_ok()
        };
        assert!(
            ["localhost", "LOCALHOST:7600", "127.0.0.1:7600", "127.1.2.3", "[::1]:80"]
                .into_iter()
                .all(check)
        );
        assert!(
            !["evil.example", "localhost.evil.example:7600", "10.0.0.1", "", "[::2]"]
                .into_iter()
                .any(check)
        );
    }
}
