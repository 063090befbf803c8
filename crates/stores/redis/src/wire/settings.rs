//! The server settings that decide what it may be used for: eviction, replicas and the append-only
//! file.

use std::time::Duration;

use leasehold_core::Moment;
use leasehold_store::clock;
use leasehold_store::error::ErrorKind;

use super::failure::Failure;
use super::value::fact;

pub(super) const ANY_AGE: Duration = Duration::from_hours(24 * 366);

const OR_ACCEPT_LOSS: &str =
    "or add `?durability=none` to the URL to accept that completed work may run again";

#[derive(Debug)]
pub(super) struct Settings {
    pub(super) read_at: Moment,
    /// Sections of `INFO`. Empty if the user may not run it.
    pub(super) info: String,
    /// The replicas that can acknowledge a write.
    pub(super) replicas: usize,
    pub(super) may_wait: bool,
    /// The eviction policy, unless the server never evicts or does not say. Every lock checks it.
    eviction: Option<String>,
}

impl Settings {
    pub(super) fn new(info: String) -> Self {
        let is_online = |line: &&str| line.starts_with("slave") && line.contains("state=online");
        let replicas = info.lines().filter(is_online).count();
        // A managed service may hide its limit, so only an explicit zero means that there is none.
        let is_limited = fact(&info, "maxmemory") != Some("0");
        let policy = fact(&info, "maxmemory_policy");
        let eviction = policy.filter(|it| *it != "noeviction" && is_limited).map(str::to_owned);
        Self { read_at: clock::now(), info, replicas, may_wait: true, eviction }
    }

    pub(super) const fn has_replica(&self) -> bool {
        self.replicas > 0 && self.may_wait
    }

    /// Whether the server reports that a crash loses its recent writes.
    pub(super) fn is_volatile(&self) -> bool {
        self.replicas == 0 && fact(&self.info, "aof_enabled") == Some("0")
    }

    /// Fails if the server may evict keys without a TTL.
    pub(super) fn keeps_locks(&self) -> Result<(), Failure> {
        let Some(policy) = self.eviction.as_ref().filter(|it| it.starts_with("allkeys")) else {
            return Ok(());
        };
        let detail = format!(
            "the server may evict any key when its memory is full (`maxmemory-policy {}`), so two \
             clients could hold the same lock. Set `maxmemory-policy` to `volatile-lru` or \
             `noeviction`, or use another server",
            policy.escape_debug()
        );
        Err(Failure::new(ErrorKind::Unsupported, detail))
    }

    /// Fails if the server may evict keys with a TTL, which all of Redlock's keys have.
    pub(super) fn keeps_votes(&self) -> Result<(), Failure> {
        let Some(policy) = &self.eviction else { return Ok(()) };
        let detail = format!(
            "the server may evict a vote when its memory is full (`maxmemory-policy {}`), so two \
             clients could hold the same lock. Set `maxmemory-policy` to `noeviction`, or use \
             another server",
            policy.escape_debug()
        );
        Err(Failure::new(ErrorKind::Unsupported, detail))
    }

    /// Fails unless a record can be made to survive the crash of this server.
    pub(super) fn keeps_work(&self) -> Result<(), Failure> {
        let is_on = |name| fact(&self.info, name) == Some("1");
        // The server resets this id after an hour without replicas (`repl-backlog-ttl`).
        let is_promoted =
            fact(&self.info, "master_replid2").is_some_and(|id| id.contains(|c| c != '0'));
        let (kind, why) = if self.has_replica() {
            return Ok(());
        } else if self.replicas > 0 {
            let why =
                "the server has replicas, but this user may not wait for them. Grant it `+wait`";
            (ErrorKind::Unsupported, why)
        } else if is_on("aof_enabled") || is_promoted {
            return Ok(());
        } else if self.info.is_empty() {
            let why = "this user may not run INFO, so it is unknown whether a record of completed \
                       work survives a crash. Grant it `+info +wait` on a server with a replica or \
                       `appendonly yes`";
            (ErrorKind::Unsupported, why)
        } else if is_on("repl_backlog_active") {
            let why = "the server has lost its replicas and has no append-only file, so a record of \
                       completed work would not survive a crash. Restore a replica, set \
                       `appendonly yes`";
            (ErrorKind::Unavailable, why)
        } else {
            let why = "the server has neither a replica nor an append-only file, so a record of \
                       completed work would not survive a crash. Set `appendonly yes` on the server";
            (ErrorKind::Unsupported, why)
        };
        Err(Failure::new(kind, format!("{why}, {OR_ACCEPT_LOSS}")))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_server_that_can_evict_any_key_is_rejected() {
        for (info, is_rejected) in [
            ("maxmemory:1024\r\nmaxmemory_policy:allkeys-lru\r\n", true),
            ("maxmemory_policy:allkeys-lfu\r\n", true),
            ("maxmemory:0\r\nmaxmemory_policy:allkeys-lru\r\n", false),
            ("maxmemory:1024\r\nmaxmemory_policy:volatile-lru\r\n", false),
            ("maxmemory:1024\r\n", false),
            ("", false),
        ] {
            let settings = Settings::new(info.to_owned());
            assert_eq!(settings.keeps_locks().is_err(), is_rejected, "{info}");
        }
    }
}
