//! Sanitizes the reason why a run failed. Clients may pass any string, and this is the only module
//! that makes it safe to store and display.

use std::any::Any;

use leasehold_core::text::printable;

use crate::recorder::stored::truncated;

const MAX_REASON_BYTES: usize = 200;
/// Only this much of a line is scanned for passwords. The rest is dropped.
const MAX_SCANNED_BYTES: usize = 8000;
const REDACTED: &str = "***";

/// The reason for a run that was still working when `max_hold` expired.
pub(super) const MAX_HOLD: &str = "reached max_hold";

/// Returns the reason to store. If history is off, `TYPE: MESSAGE` is reduced to `TYPE`, so that
/// users can keep messages out of the store.
///
/// An error without a type would look like a reason that the user chose, and be stored whole.
/// Clients therefore start it with an empty line, and nothing is stored if history is off.
pub(super) fn to_store(text: &str, has_history: bool) -> Option<String> {
    let first_line = text.split(['\n', '\r']).next().unwrap_or_default();
    sanitized(if has_history { text } else { first_line.split(": ").next().unwrap_or_default() })
}

/// Returns the first nonblank line, if any, with passwords and query values redacted and control
/// characters escaped.
fn sanitized(text: &str) -> Option<String> {
    let mut lines = text.split(['\n', '\r']).map(str::trim).filter(|line| !line.is_empty());
    let mut line = lines.next()?.to_owned();
    // A bare `TYPE:` means that the message is empty or starts on the next line.
    if line.ends_with(':') && !line.contains(' ') {
        line = match lines.next() {
            Some(message) => format!("{line} {message}"),
            None => line.trim_end_matches(':').to_owned(),
        };
    }
    // Redact before the final truncation, because a partial URL is harder to recognize.
    let line = redact_url_passwords(&truncated(&line, MAX_SCANNED_BYTES));
    let mut after_query = false;
    let words: Vec<_> =
        line.split(' ').map(|word| redact_query_values(word, &mut after_query)).collect();
    let line = redact_password_option(&words.join(" "));
    Some(truncated(&printable(&line), MAX_REASON_BYTES)).filter(|line| !line.is_empty())
}

pub(crate) fn display_reason(
    stored: &str,
    code: Option<i32>,
    signal: Option<i32>,
) -> Option<String> {
    (!stored.is_empty())
        .then(|| printable(stored))
        .or_else(|| code.map(|code| format!("exit code {code}")))
        .or_else(|| signal.map(|signal| format!("killed by signal {signal}")))
}

pub(super) fn panic_reason(panic: &(dyn Any + Send)) -> String {
    let owned = panic.downcast_ref::<String>().map(String::as_str);
    let message = owned.or_else(|| panic.downcast_ref::<&str>().copied());
    format!("panic: {}", message.unwrap_or_default())
}

/// Redacts the query values if `word` looks like a URL, even one without a scheme or host.
///
/// A value may contain a space, so once `after_query` is set, `&name=` in any later word is treated
/// as part of the query.
fn redact_query_values(word: &str, after_query: &mut bool) -> String {
    let url = word.trim_end_matches(['\'', '"', '`', ')', ']', '}', '>', ',', '.', ':', ';']);
    let is_query = |(path, query): &(&str, &str)| {
        path.contains('/') || (query.starts_with(char::is_alphanumeric) && query.contains('='))
    };
    let continued = || url.split_once('&').filter(|(_, rest)| *after_query && rest.contains('='));
    let Some((path, query)) = url.split_once('?').filter(is_query).or_else(continued) else {
        return word.to_owned();
    };
    *after_query = true;
    let parameters = query.split_inclusive(['&', '#']).map(|part| {
        let parameter = part.trim_end_matches(['&', '#']);
        // A parameter without a name may be a token.
        let name = parameter.find('=').map_or("", |equals| &parameter[..=equals]);
        format!("{name}{REDACTED}{}", &part[parameter.len()..])
    });
    format!("{}{}{}", &url[..=path.len()], parameters.collect::<String>(), &word[url.len()..])
}

/// Redacts everything after an option such as `password=`, because there is no way to tell where
/// the password ends.
fn redact_password_option(line: &str) -> String {
    let lower = line.to_ascii_lowercase();
    let value_after = |(at, name): (usize, &str)| {
        let rest = lower[at + name.len()..].trim_start_matches([' ', '\'', '"', '\\']);
        let separator = ["=", ":", "%3d"].into_iter().find(|it| rest.starts_with(it));
        let flag = lower[..at].ends_with("--").then_some("");
        Some(line.len() - rest.len() + separator.or(flag)?.len())
    };
    let names = ["password", "passwd", "pwd"].into_iter().flat_map(|it| lower.match_indices(it));
    match names.filter_map(value_after).min() {
        Some(value) => format!("{}{REDACTED}", &line[..value]),
        None => line.to_owned(),
    }
}

/// Redacts the passwords in URLs. Errors often quote invalid URLs, so a password may contain any
/// character and the URL may be truncated. When in doubt, this redacts too much.
fn redact_url_passwords(line: &str) -> String {
    let (mut words, mut secrets) = (Vec::new(), Vec::new());
    for word in line.split(' ') {
        let Some((start, end)) = find_password(word) else {
            words.push(word.to_owned());
            continue;
        };
        words.push(format!("{}{REDACTED}{}", &word[..start], &word[end..]));
        secrets.extend(word[start..end].split(['/', '?', '#']).next().filter(|it| !it.is_empty()));
        if end == word.len() {
            // The password may continue after a space, so drop the rest of the line.
            break;
        }
    }
    // A parser's error may repeat the start of the password, for example as an invalid port.
    secrets.into_iter().fold(words.join(" "), |line, secret| match secret.len() {
        ..4 => line.replace(&format!(":{secret}\""), &format!(":{REDACTED}\"")),
        _ => line.replace(secret, REDACTED),
    })
}

/// Returns the password's byte range in `scheme://user:password@`, `scheme://token@`,
/// `user:password@`, `user/password@` or `scheme://user:password`.
fn find_password(word: &str) -> Option<(usize, usize)> {
    let at = word.rfind('@');
    let head = &word[..at.unwrap_or(word.len())];
    let after = |slashes: &str| Some(head.find(slashes)? + slashes.len());
    let authority = [after("://"), after(":\\/\\/")].into_iter().flatten().min();
    let start = authority.unwrap_or(0);
    let password = head[start..].find([':', '/']).map(|separator| start + separator + 1);
    if let Some(at) = at {
        return Some((password.or(authority)?, at));
    }
    let (user, rest) = head[authority?..].split_once(':')?;
    let port = rest.split(|c: char| !c.is_alphanumeric()).next().unwrap_or_default();
    let is_harmless = rest.is_empty() || port.parse::<u16>().is_ok() || user.contains(['/', '[']);
    password.filter(|_| !is_harmless).map(|start| (start, word.len()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_reason_is_one_printable_line() {
        for (text, stored) in [
            ("ValueError: no table\nTraceback", Some("ValueError: no table")),
            ("Error: \r\n  Invalid call\r\nmore", Some("Error: Invalid call")),
            ("KeyError: ", Some("KeyError")),
            ("E: \x1b[2J\0\u{202e}", Some("E: \\u{1b}[2J\\u{0}\\u{202e}")),
            (" \n", None),
        ] {
            assert_eq!(sanitized(text).as_deref(), stored);
        }
        for long in ["鍵", "\x1b", "a://b:", "pwd="] {
            assert!(sanitized(&long.repeat(50_000)).unwrap().len() <= MAX_REASON_BYTES);
        }
    }

    #[test]
    fn a_reason_has_no_url_password() {
        assert_eq!(
            sanitized("at postgres://app:SEKRET@db:5432/x failed").unwrap(),
            "at postgres://app:***@db:5432/x failed"
        );
        for text in [
            "'redis://:p@s/SEKRET#w?d:@cache'",
            "a://u:1234@h,b://me@corp:SEKRET@i",
            "amqp://u:two SEKRET@mq is down",
            "cut at mysql://root:SEKRET...",
            r#"parse "postgres://app:SEKRET/1@db/x": invalid port ":SEKRET" after host"#,
            "jdbc:oracle:thin:scott/SEKRET@//h:1521/db",
            "root:SEKRET@tcp(h:3306)/db",
            r"postgres:\/\/u:SEKRET@h\/db",
            "postgres://u:a://SEKRET@h/db",
            "https://SEKRET@github.com/x",
            "jdbc:mysql://h/d?password=a&SEKRET user=u",
            "Server=h;sslPassword = a SEKRET;",
            "odbc_connect=UID%3Du%3BPWD%3DSEKRET",
            "{'password': 'SEKRET'}",
            "['mysql', '--password', 'SEKRET']",
        ] {
            let stored = sanitized(text).unwrap();
            assert!(stored.contains(REDACTED) && !stored.contains("SEKRET"), "{stored}");
        }
        for harmless in [
            "GET https://example.com:8443/a:b: 503, mail ops@example.com",
            "http://[::1]:80 refused",
            "https://example.com: timeout",
            "password authentication failed for user \"app\"",
        ] {
            assert_eq!(sanitized(harmless).unwrap(), harmless);
        }
    }
}
