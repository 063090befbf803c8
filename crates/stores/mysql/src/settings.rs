//! The server's global variables that affect locks.

use std::collections::HashMap;

use leasehold_store::failure::Failure;
use leasehold_store::property::{Properties, Property};
use leasehold_store::{ErrorKind, url};

use crate::wire::{SqlFailure, Wire};

/// Unlike `SELECT`, `SHOW` skips variables that the server does not have.
const SHOW_VARIABLES: &str = "SHOW GLOBAL VARIABLES WHERE Variable_name IN ('version', \
    'read_only', 'innodb_read_only', 'innodb_flush_log_at_trx_commit', 'log_bin', 'sync_binlog', \
    'wsrep_on', 'wsrep_provider', 'wsrep_node_name', 'binlog_format', \
    'group_replication_group_name', 'group_replication_single_primary_mode')";

pub(crate) struct Settings(pub(crate) HashMap<String, String>);

impl Settings {
    pub(crate) async fn read(wire: &Wire) -> Result<Self, SqlFailure> {
        let text = |bytes: &Vec<u8>| String::from_utf8_lossy(bytes).into_owned();
        let rows = wire.read(SHOW_VARIABLES).await?;
        let pairs = rows.iter().filter_map(|row| Some((text(row.first()?), text(row.get(1)?))));
        Ok(Self(pairs.collect()))
    }

    /// Returns an empty string if the server does not have the variable.
    pub(crate) fn get(&self, name: &str) -> &str {
        self.0.get(name).map_or("", String::as_str)
    }

    /// MariaDB has more values than ON and OFF, so this tests for the ones that mean off.
    pub(crate) fn is_on(&self, name: &str) -> bool {
        !["", "OFF", "0"].contains(&self.get(name))
    }

    pub(crate) fn is_read_only(&self) -> bool {
        self.is_on("read_only") || self.is_on("innodb_read_only")
    }

    fn galera_member(&self) -> Option<&str> {
        let is_member = self.is_on("wsrep_on") && self.get("wsrep_provider") != "none";
        is_member.then(|| self.get("wsrep_node_name"))
    }

    /// Rejects a multi-writer cluster, unless the URL pins this Galera `member` as the only writer.
    /// Each writer would expire leases by its own clock and serve its own copy of the data.
    pub(crate) fn ensure_one_writer(&self, member: Option<&str>) -> Result<(), Failure> {
        const RISK: &str = "two clients on different members may hold the same lock";
        let has_primaries = self.is_on("group_replication_group_name")
            && !self.is_on("group_replication_single_primary_mode");
        let (kind, detail) = match (self.galera_member().map(url::encode), member) {
            (Some(name), None) => (
                ErrorKind::Unsupported,
                format!(
                    "the server is in a Galera cluster, where {RISK}. Choose one member, and use \
                     it in every client's URL. For this member, add `galera_member={name}`"
                ),
            ),
            (Some(name), Some(member)) if self.galera_member() != Some(member) => (
                ErrorKind::Invalid,
                format!(
                    "the server is the member `{name}`, not the one in `galera_member`. Use that \
                     member's address, and keep the option the same for all clients"
                ),
            ),
            (None, Some(_)) => {
                let detail = "the server is not in a Galera cluster. Remove `galera_member`";
                (ErrorKind::Invalid, detail.to_owned())
            }
            _ if has_primaries => (
                ErrorKind::Unsupported,
                format!(
                    "the server is in a multi-primary group, where {RISK}. Use a different server, \
                     or run SELECT group_replication_switch_to_single_primary_mode()"
                ),
            ),
            _ => return Ok(()),
        };
        Err(Failure::new(kind, detail))
    }

    /// Whether replicas re-execute statements instead of copying rows.
    pub(crate) fn replicates_statements(&self) -> bool {
        self.is_on("log_bin") && self.get("binlog_format") == "STATEMENT"
    }

    pub(crate) fn missing_properties(&self) -> Properties {
        // Crash recovery rolls back any transaction that is missing from the binary log.
        let syncs_binlog = !self.is_on("log_bin") || self.get("sync_binlog") == "1";
        match self.get("innodb_flush_log_at_trx_commit") {
            "1" | "3" if syncs_binlog => Properties::NONE,
            "1" | "2" | "3" => Property::SurvivesPowerLoss.into(),
            _ => Property::SurvivesCrash | Property::SurvivesPowerLoss,
        }
    }
}
