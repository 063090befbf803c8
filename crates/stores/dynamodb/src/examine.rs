//! The `leasehold doctor` checks for a table's replication and permissions, in addition to the
//! common checks in `leasehold_register`.

use std::time::Duration;

use async_trait::async_trait;
use leasehold_register::ServerTime;
use leasehold_store::ErrorKind;
use leasehold_store::error::Result;
use leasehold_store::failure::Failure;
use leasehold_store::findings::{Examination, Examine, Finding};

use crate::description::Replication;
use crate::store::{PROBE_KEY, Table, USE_SAFE_TABLE};

#[async_trait]
impl Examine for Table {
    async fn examine(&self, _ttl: Duration) -> Result<Examination> {
        self.findings().await.map_err(|failure| failure.during("check the table", self, None))
    }
}

impl Table {
    async fn findings(&self) -> Result<Examination, Failure> {
        let (server, tls) = self.wire.client.server()?;
        let replication = self.wire.replication().await?;
        let (server, mut findings) = if replication == Replication::Eventual {
            (server, Vec::new())
        } else {
            let (server, mut findings) = leasehold_register::examine(self, server).await?;
            findings.extend(self.missing_permissions().await?);
            (server, findings)
        };
        findings.push(replication_finding(replication));
        findings.extend(tls);
        let says = format!(
            "This client uses the table in {}. A table with the same name in another region or \
             account has separate locks, unless it is a replica of this one.",
            self.wire.client.region()?
        );
        findings.push(Finding::note("region", says));
        let mut found = Examination::default();
        found.add_server(server, findings);
        Ok(found)
    }

    /// Tests the permissions that only listing and cleanup need, which the test lock does not
    /// cover.
    async fn missing_permissions(&self) -> Result<Vec<Finding>, Failure> {
        let scan = self.wire.sample_idle(PROBE_KEY, 1, ServerTime(0)).await.map(drop);
        let delete = self.wire.delete(PROBE_KEY, "no item has this version").await.map(drop);
        let mut findings = Vec::new();
        for (outcome, action, consequence) in [
            (scan, "Scan", "keys cannot be listed and unused items are never deleted"),
            (delete, "DeleteItem", "unused items are never deleted"),
        ] {
            match outcome {
                Err(failure) if failure.kind == ErrorKind::Denied => {
                    let says = format!("The credentials lack dynamodb:{action}, so {consequence}.");
                    let change = format!("Allow dynamodb:{action} on the table.");
                    findings.push(Finding::warning("permissions", says).change(change));
                }
                outcome => outcome?,
            }
        }
        Ok(findings)
    }
}

fn replication_finding(replication: Replication) -> Finding {
    const TOPIC: &str = "global-table";
    match replication {
        Replication::SingleRegion => {
            Finding::fine(TOPIC, "The table has no replicas in other regions.")
        }
        Replication::Strong => Finding::fine(
            TOPIC,
            "The table is a strongly consistent global table. The clocks of all its regions must \
             agree within `skew`.",
        ),
        Replication::Eventual => Finding::danger(
            TOPIC,
            "The table is a global table that is not strongly consistent. Clients in two regions \
             could hold the same lock, so leasehold will not take locks here.",
        )
        .change(format!("{USE_SAFE_TABLE}.")),
    }
}
