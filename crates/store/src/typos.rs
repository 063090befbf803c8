//! Detects typos that would leave a URL valid but change its meaning, such as a second `?` or an
//! unexpanded variable. Such a URL would select other locks, or lose its TLS settings.
//!
//! The checks see the text before it is decoded, so percent-encoding makes a value acceptable. To
//! keep `NAME=` after a separator, encode the `=` too.

use crate::error::Result;
use crate::text::invalid;

/// Separators that are typed for `&`, and `&`, `?` and `;` after one escaping too many.
const SEPARATORS: [&str; 7] = ["?", ";", "&", "\\u0026", "%26", "%3f", "%3b"];
/// Characters that also separate options in other syntaxes, but are common in SQL and passwords.
const WEAK_SEPARATORS: [&str; 2] = [",", " "];
const QUOTES: [char; 7] = ['"', '\'', '`', '“', '”', '‘', '’'];

/// Options that contain SQL or server settings, which have their own separators.
const FREE_TEXT_OPTIONS: [&str; 3] = ["options", "initcommand", "sessionvariables"];
/// The endings of options that cannot select other locks. A wrong file name causes its own error.
const UNCRITICAL_ENDINGS: [&str; 7] =
    ["file", "ca", "cert", "key", "config", "appname", "applicationname"];

const SWALLOWS: &str = "contains another option. Start the options with one `?`, and separate \
                        them with `&`";

/// Returns an option's name in lowercase, without `_` and `-`.
#[must_use]
pub fn plain_name(name: &str) -> String {
    name.to_ascii_lowercase().replace(['_', '-'], "")
}

/// Describes the typo in a name that selects locks, such as a path or a prefix, and how to fix it.
#[must_use]
pub fn in_name(text: &str) -> Option<&'static str> {
    if has_variable(text) {
        Some("contains a variable that was not expanded. Replace it with its value")
    } else if swallows_any_option(text) {
        Some(SWALLOWS)
    } else if text.ends_with('\\') {
        Some("ends with a backslash, which only a shell removes. Remove it")
    } else if text.starts_with(QUOTES) || text.ends_with(QUOTES) {
        Some("starts or ends with a quote. Remove it")
    } else if text.ends_with([';', ',', '&']) {
        Some("ends with a separator. Remove it")
    } else if text.trim() != text {
        Some("starts or ends with whitespace. Remove it")
    } else {
        None
    }
}

/// Checks the value of an option that selects locks.
pub fn check_name(option: &str, value: &str) -> Result<()> {
    let comment = || value.contains('#').then_some("contains `#`. Remove the comment");
    // MongoDB's name for the source of certificate logins.
    let typo = in_name(value).or_else(comment).filter(|_| value != "$external");
    reject(&format!("`{option}`"), typo)
}

pub(crate) fn check_path(path: &str) -> Result<()> {
    reject("the path", in_name(path))
}

/// Checks an option's value. `listed` are the store's own options, and `unlisted` those that it
/// accepts from other clients.
pub(crate) fn check_option(
    option: &str,
    value: &str,
    listed: &[&str],
    unlisted: &[&str],
) -> Result<()> {
    let plain = plain_name(option);
    let swallows_one_of = |names: &[&str]| {
        swallowed(value, &SEPARATORS)
            .any(|name| name == "prefix" || names.iter().any(|it| plain_name(it) == name))
    };
    let swallows = if plain.ends_with("password") {
        swallows_one_of(listed) || swallows_one_of(unlisted)
    } else if FREE_TEXT_OPTIONS.contains(&&*plain) {
        value.contains('?') || swallows_one_of(listed)
    } else if !listed.contains(&option) || UNCRITICAL_ENDINGS.iter().any(|it| plain.ends_with(it)) {
        swallows_any_option(value)
    } else {
        return check_name(option, value);
    };
    reject(&format!("`{option}`"), swallows.then_some(SWALLOWS))
}

fn reject(what: &str, typo: Option<&str>) -> Result<()> {
    typo.map_or(Ok(()), |typo| {
        Err(invalid(format!("{what} {typo}, or percent-encode the character if it is intended")))
    })
}

fn swallows_any_option(text: &str) -> bool {
    text.contains('?')
        || swallowed(text, &SEPARATORS).chain(swallowed(text, &WEAK_SEPARATORS)).next().is_some()
}

/// Returns the plain name of each `NAME=` that follows one of the `separators`.
fn swallowed(text: &str, separators: &[&str]) -> impl Iterator<Item = String> {
    let (text, mut names) = (text.to_ascii_lowercase(), Vec::new());
    for (at, separator) in separators.iter().flat_map(|it| text.match_indices(it)) {
        let rest = text[at + separator.len()..].trim_start();
        let end = rest.find(|c: char| !c.is_ascii_alphanumeric() && !"_-".contains(c));
        if let Some(end) = end.filter(|end| *end > 0 && rest[*end..].starts_with('=')) {
            names.push(plain_name(&rest[..end]));
        }
    }
    names.into_iter()
}

/// Recognizes `${APP}`, `$(app)`, `$APP`, `{{ app }}` and `%APP%`.
fn has_variable(text: &str) -> bool {
    let is_of_a_shell = text.match_indices('$').any(|(at, _)| {
        // MySQL allows table names such as `app$locks`.
        let is_inside_a_word = text[..at].ends_with(|c: char| c.is_ascii_alphanumeric());
        text[at + 1..].starts_with(|c: char| {
            matches!(c, '{' | '(' | 'A'..='Z')
                || (!is_inside_a_word && matches!(c, 'a'..='z' | '_'))
        })
    });
    let is_escape =
        |rest: &str| rest.get(..2).is_some_and(|it| it.bytes().all(|c| c.is_ascii_hexdigit()));
    let is_of_windows = text.matches('%').count() > 1 && !text.split('%').skip(1).all(is_escape);
    is_of_a_shell || is_of_windows || text.contains("{{")
}
