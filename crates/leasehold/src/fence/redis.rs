//! Fences Redis writes with a script that wraps the command.
//!
//! [`SCRIPT`] atomically checks the fencing token, writes, and records the token.
//! `leasehold fence redis` prints it for use from any client, including with `EVALSHA`. [`LIBRARY`]
//! is the equivalent function for Redis 7 and later.
//!
//! ```text
//! EVALSHA <sha1> 2 leasehold:fence:{report} report   34 0   SET report "…"
//!                ↑ where the greatest fence is kept  ↑  ↑   ↑ any one command, with its arguments
//!                                  the writer's fence   remember it for so many ms; 0: for ever
//!
//! FCALL leasehold_write 2 leasehold:fence:{report} report 34 0 SET report "…"
//! ```
//!
//! The script returns the command's reply. For a stale token, it writes nothing and returns the
//! error `STALEFENCE fence 33, greatest 34`, which [`refusal`] parses. Without a command, it only
//! checks and records the token, so a later write is not atomic with the check.
//!
//! **On Redis Cluster**, both keys must be in the same slot. [`fence_key`] derives such a name.
//!
//! **The second argument** is how long the token is retained. Keeping it forever costs one small
//! key per resource. With a time limit, a writer that stays paused for longer than that after the
//! last write is accepted, so choose days rather than minutes. A server may lose the token earlier
//! if it evicts keys (`maxmemory-policy allkeys-…`), restarts without persistence, or fails over to
//! a lagging replica.
//!
//! ```
//! use leasehold::fence::redis::{fence_key, refusal};
//!
//! // With the `redis` crate:
//! // redis::Script::new(leasehold::fence::redis::SCRIPT)
//! //     .key(fence_key("report")?).key("report")
//! //     .arg(guard.fence().get()).arg(0)
//! //     .arg(&["SET", "report", "…"]).invoke_async(&mut connection).await
//! assert_eq!(fence_key("report")?, "leasehold:fence:{report}");
//! let stale = refusal("report", "STALEFENCE fence 33, greatest 34").unwrap();
//! assert_eq!(stale.greatest.get(), 34);
//! # Ok::<(), leasehold::Error>(())
//! ```

use leasehold_core::StaleFence;
use leasehold_core::shard::hashed_part;
use leasehold_store::error::{Error, ErrorKind, Result};

/// The script, for `EVAL`, `EVALSHA` and `SCRIPT LOAD`.
pub const SCRIPT: &str = concat!(include_str!("write.lua"), "\nreturn write(KEYS, ARGV)\n");

/// The script as the function `leasehold_write`, for `FUNCTION LOAD`.
pub const LIBRARY: &str = concat!(
    "#!lua name=leasehold_fence\n\n",
    include_str!("write.lua"),
    "\nredis.register_function('leasehold_write', write)\n"
);

/// Returns the key that stores the fencing token for `key`, in the same cluster slot.
///
/// # Errors
///
/// [`ErrorKind::Invalid`] if `key` is empty, or has a closing brace but no hash tag. No derived
/// name is guaranteed to share its slot, so choose one yourself.
pub fn fence_key(key: &str) -> Result<String> {
    let has_tag = hashed_part(key) != key;
    if has_tag {
        // The prefix has no braces, so the name keeps the key's hash tag.
        return Ok(format!("leasehold:fence:tagged:{key}"));
    }
    if key.is_empty() || key.contains('}') {
        let detail = "its braces are not a valid hash tag, so no derived key would be in the same \
                      cluster slot. Use a different key, or choose the fence key yourself";
        return Err(Error::new(ErrorKind::Invalid, "derive the fence key", detail));
    }
    Ok(format!("leasehold:fence:{{{key}}}"))
}

/// Parses the script's stale-token error. Returns `None` for other errors.
#[must_use]
pub fn refusal(resource: &str, error: &str) -> Option<StaleFence> {
    let (_, rest) = error.split_once("STALEFENCE")?;
    StaleFence::parse(resource, rest)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn different_keys_have_different_fence_keys() {
        let keys = ["report", "{report}", "a{b}c", "a{b", "{", "x:{report}"];
        let names: std::collections::BTreeSet<_> =
            keys.iter().map(|key| fence_key(key).unwrap()).collect();
        assert_eq!(names.len(), keys.len(), "{names:?}");
        for bad in ["", "a}b", "{}x", "}", "a{}b"] {
            assert!(fence_key(bad).is_err(), "{bad}");
        }
    }
}
