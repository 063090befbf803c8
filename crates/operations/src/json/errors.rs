//! Rewords serde's errors for users who do not know Rust.

/// Replaces a Rust type with its JSON equivalent in the part of a serde error after "expected".
#[must_use]
pub fn in_words_of_json(expected: &str) -> String {
    let (kind, place) = expected.split_at(expected.find(" at line ").unwrap_or(expected.len()));
    let kind = match kind {
        "u32" => "a whole number from 0 to 4294967295",
        "u64" => "a whole number of 0 or more",
        "i32" => "a 32-bit whole number",
        "a sequence" => "an array",
        _ if kind == "a map" || kind.starts_with("struct ") => "a JSON object",
        _ => kind,
    };
    format!("{kind}{place}")
}
