//! The `leasehold doctor` checks for the server's settings and the lock table.

use std::time::Duration;

use async_trait::async_trait;
use leasehold_store::error::Result;
use leasehold_store::failure::Failure;
use leasehold_store::findings::{Examination, Examine, Examined, Finding};
use leasehold_store::property::Property;

use crate::settings::Settings;
use crate::sql::literal;
use crate::store::{Table, plain_failure};
use crate::wire::{Rejection, SqlFailure};

#[async_trait]
impl Examine for Table {
    async fn examine(&self, _ttl: Duration) -> Result<Examination> {
        self.findings().await.map_err(|failure| failure.during("check the server", self, None))
    }
}

impl Table {
    async fn findings(&self) -> Result<Examination, Failure> {
        let settings = Settings::read(&self.wire).await.map_err(plain_failure)?;
        let sources = self.wire.read("SHOW REPLICA STATUS").await.ok();
        let is_replica = sources.map(|sources| !sources.is_empty());
        let mut server = Examined::new(self.wire.config.address.to_string());
        server.version = settings.0.get("version").cloned();
        server.role = is_replica.map(|is| if is { "replica" } else { "primary" }.to_owned());
        let member = self.wire.config.galera_member.as_deref();
        // Skip the common checks on a read-only server or the wrong cluster member, where their
        // reads would fail.
        let is_rejected = settings.is_read_only() || settings.ensure_one_writer(member).is_err();
        let (server, mut findings) = if is_rejected {
            (server, Vec::new())
        } else {
            leasehold_register::examine(self, server).await?
        };
        findings.extend([durability(&settings), writers(&settings, member, is_replica)]);
        findings.extend(self.check_table().await.map_err(plain_failure)?);
        findings.extend(self.check_shared_database().await);
        findings.push(Finding::note(
            "failover",
            "Unless replication is synchronous, a promoted replica may be missing the latest \
             records, freezes and grants. Completed work may then run again, and another client \
             may acquire a detached lock with a TTL above 30s.",
        ));
        let mut found = Examination::default();
        found.add_server(server, findings);
        Ok(found)
    }

    /// Checks the table's definition, since an administrator may have created it. Returns `None` if
    /// the user cannot see the table.
    async fn check_table(&self) -> Result<Option<Finding>, SqlFailure> {
        let database = literal(self.wire.config.database());
        let table = &self.wire.config.table;
        let ours =
            format!("table_schema = CONVERT({database} USING utf8mb4) AND table_name = '{table}'");
        let sql = format!(
            "SELECT engine, (SELECT data_type FROM information_schema.columns \
             WHERE {ours} AND column_name = 'name') FROM information_schema.tables WHERE {ours}"
        );
        let row = match self.wire.read(&sql).await {
            Ok(mut rows) => rows.pop(),
            Err(failure) if failure.sign == Rejection::None => return Err(failure),
            Err(_) => return Ok(Some(Finding::unknown("table", "Could not check the table."))),
        };
        Ok(row.map(|row| match &row[..] {
            [engine, _] if engine != b"InnoDB" => Finding::danger(
                "table",
                "The table does not use InnoDB, so a crash may lose grants.",
            )
            .change(format!("ALTER TABLE `{table}` ENGINE = InnoDB;")),
            [_, name] if name != b"varbinary" => {
                Finding::danger("table", "The table treats different keys as equal.")
                    .change(format!("ALTER TABLE `{table}` MODIFY name VARBINARY(512) NOT NULL;"))
            }
            _ => Finding::fine("table", "The table uses InnoDB, and compares keys byte by byte."),
        }))
    }

    async fn check_shared_database(&self) -> Option<Finding> {
        let sql = format!(
            "SELECT 1 FROM information_schema.tables WHERE table_schema = CONVERT({} USING utf8mb4) \
             AND table_name <> '{}' AND table_name NOT LIKE 'leasehold%' LIMIT 1",
            literal(self.wire.config.database()),
            self.wire.config.table
        );
        self.wire.read(&sql).await.ok()?.first()?;
        let says = "The locks share their database with other tables. Running mysqldump on it \
                    without --single-transaction blocks all renewals, and Flyway and Prisma \
                    reject a first migration in a database that is not empty.";
        Some(Finding::note("database", says).change("Use a dedicated database in the URL."))
    }
}

fn durability(settings: &Settings) -> Finding {
    const TOPIC: &str = "durability";
    let (flush, missing_properties) =
        (settings.get("innodb_flush_log_at_trx_commit"), settings.missing_properties());
    if flush.is_empty() {
        return Finding::unknown(
            TOPIC,
            "The server does not report whether it syncs commits to disk.",
        );
    }
    if missing_properties.is_empty() {
        return Finding::fine(TOPIC, "Every grant is written to disk before it is acknowledged.");
    }
    let event = if missing_properties.contains(Property::SurvivesCrash) {
        "A crash"
    } else {
        "A power failure"
    };
    let says = format!(
        "{event} on the server loses the latest grants (innodb_flush_log_at_trx_commit is \
         {flush}, sync_binlog is {}). Two clients may then hold the same lock, and a job may run \
         again.",
        settings.get("sync_binlog")
    );
    Finding::warning(TOPIC, says).change("innodb_flush_log_at_trx_commit = 1\nsync_binlog = 1")
}

/// `is_replica` is `None` if the user may not check.
fn writers(settings: &Settings, member: Option<&str>, is_replica: Option<bool>) -> Finding {
    const TOPIC: &str = "writers";
    if settings.is_read_only() {
        Finding::danger(TOPIC, "The server is read-only, like a replica, and locks need writes.")
            .change("Point the URL at the primary.")
    } else if let Err(rejection) = settings.ensure_one_writer(member) {
        Finding::danger(TOPIC, format!("No locks are granted here, because {rejection}."))
    } else if member.is_some() {
        let says = "Only this member of the Galera cluster grants locks, so no locks are granted \
                    while it is down. All clients must use the same `galera_member`.";
        Finding::note(TOPIC, says)
    } else if is_replica == Some(true) {
        let says = "The server is a replica that accepts writes. Its locks do not block those on \
                    its source.";
        Finding::danger(TOPIC, says).change("Point every client's URL at the primary.")
    } else if is_replica.is_none() {
        let says = "The server accepts writes, and is not in a multi-writer cluster. The user \
                    lacks permission to check whether it is a replica, so make sure that all \
                    clients connect to the primary.";
        Finding::note(TOPIC, says)
    } else {
        Finding::fine(
            TOPIC,
            "The server accepts writes, and does not replicate from another server.",
        )
    }
}

#[cfg(test)]
mod tests {
    use leasehold_store::findings::Severity::{Danger, Fine, Note, Unknown, Warning};

    use super::*;

    fn settings(text: &str) -> Settings {
        let pairs = text.split(' ').filter_map(|pair| pair.split_once('='));
        Settings(pairs.map(|(name, value)| (name.to_owned(), value.to_owned())).collect())
    }

    #[test]
    fn more_than_one_writer_is_a_danger() {
        let group = "group_replication_group_name=a group_replication_single_primary_mode";
        for (text, is_replica, severity) in [
            ("read_only=OFF wsrep_on=OFF", Some(false), Fine),
            ("read_only=OFF", None, Note),
            ("read_only=OFF", Some(true), Danger),
            ("read_only=NO_LOCK", None, Danger),
            ("wsrep_on=ON", Some(false), Danger),
            ("wsrep_on=ON wsrep_provider=none", Some(false), Fine),
            (&format!("{group}=OFF"), Some(false), Danger),
            (&format!("{group}=ON"), Some(false), Fine),
        ] {
            assert_eq!(writers(&settings(text), None, is_replica).severity, severity, "{text}");
        }
    }

    #[test]
    fn a_commit_that_is_not_synced_is_a_warning() {
        for (text, severity) in [
            ("innodb_flush_log_at_trx_commit=1 log_bin=OFF sync_binlog=0", Fine),
            ("innodb_flush_log_at_trx_commit=1 log_bin=ON sync_binlog=0", Warning),
            ("innodb_flush_log_at_trx_commit=2", Warning),
            ("", Unknown),
        ] {
            assert_eq!(durability(&settings(text)).severity, severity, "{text}");
        }
    }
}
