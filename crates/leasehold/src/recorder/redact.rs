//! Removes passwords and URL query values from a reason, before it is stored or logged. This
//! applies to the reasons for failed runs and for operators' actions.

use super::stored::truncated;

/// Only this much of a reason is scanned for passwords. The rest is dropped.
const MAX_SCANNED_BYTES: usize = 8000;
const REDACTED: &str = "***";

/// Returns `reason` with `***` instead of passwords and URL query values, which may make it longer.
#[must_use]
pub fn redacted(reason: &str) -> String {
    let lines: Vec<_> = truncated(reason, MAX_SCANNED_BYTES).split('\n').map(redact_line).collect();
    lines.join("\n")
}

fn redact_line(line: &str) -> String {
    let line = redact_url_passwords(line);
    let mut after_query = false;
    let words: Vec<_> =
        line.split(' ').map(|word| redact_query_values(word, &mut after_query)).collect();
    redact_password_option(&words.join(" "))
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
