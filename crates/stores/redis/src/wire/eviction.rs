//! Warns about a server that evicts keys.
//!
//! Managed services often default to `volatile-lru`, which evicts only keys with a TTL, and every
//! lock has one. Such a server is still accepted, because it is safe until its memory is full.

/// Reads `INFO memory` if the user is allowed to.
pub(super) const SCRIPT: &str = include_str!("../scripts/memory.lua");

/// Returns the policy in `INFO memory` if it can evict a lock.
pub(super) fn unsafe_policy(info: &str) -> Option<&str> {
    let fact = |name| info.lines().find_map(|line| line.strip_prefix(name)).map(str::trim);
    // A managed service may hide its limit, so only an explicit zero means that there is none.
    fact("maxmemory_policy:").filter(|it| *it != "noeviction" && fact("maxmemory:") != Some("0"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_server_that_can_evict_has_an_unsafe_policy() {
        for (info, policy) in [
            ("maxmemory:1024\r\nmaxmemory_policy:volatile-lru\r\n", Some("volatile-lru")),
            ("maxmemory_policy:allkeys-lfu\r\n", Some("allkeys-lfu")),
            ("maxmemory:0\r\nmaxmemory_policy:volatile-lru\r\n", None),
            ("maxmemory:1024\r\nmaxmemory_policy:noeviction\r\n", None),
            ("", None),
        ] {
            assert_eq!(unsafe_policy(info), policy, "{info}");
        }
    }
}
