//! The `leasehold doctor` checks. They are based on MongoDB's `hello` command, which needs no
//! permissions.

use std::time::Duration;

use async_trait::async_trait;
use leasehold_store::error::Result;
use leasehold_store::failure::Failure;
use leasehold_store::findings::{Examination, Examine, Examined, Finding};

use crate::store::Collection;
use crate::wire::{Document, doc};

#[async_trait]
impl Examine for Collection {
    async fn examine(&self, ttl: Duration) -> Result<Examination> {
        self.findings(ttl).await.map_err(|failure| failure.during("check the server", self, None))
    }
}

impl Collection {
    async fn findings(&self, ttl: Duration) -> Result<Examination, Failure> {
        let (role, members) = members(&self.wire.query(doc! { "hello": 1 }).await?);
        let build = self.wire.query(doc! { "buildInfo": 1 }).await.unwrap_or_default();
        let mut server = Examined::new(self.wire.config.hosts());
        server.version = build.get_str("version").ok().map(str::to_owned);
        server.role = Some(role.to_owned());
        // Skip the common checks on a secondary, which would reject their reads.
        let (server, mut findings) = if role == "secondary" {
            (server, Vec::new())
        } else {
            leasehold_register::examine(self, server).await?
        };
        let says = "Every write waits until a majority has journaled it, regardless of the URL's \
                    options.";
        findings.extend([members, Finding::fine("durability", says)]);
        findings.extend(matches!(role, "primary" | "router").then(|| election(ttl)));
        let mut found = Examination::default();
        found.add_server(server, findings);
        Ok(found)
    }
}

/// Checks whether the TTL outlasts an election.
///
/// The other members wait for an unresponsive primary before electing a new one, and wait again
/// before replicating from the new one. By default, that takes up to 23 s.
fn election(ttl: Duration) -> Finding {
    const TOPIC: &str = "election";
    const COST: &str =
        "If the primary stops responding, no write reaches a majority for about 20 s.";
    if ttl >= Duration::from_mins(1) {
        Finding::fine(TOPIC, format!("{COST} Locks with a TTL of {ttl:?} survive this."))
    } else {
        Finding::note(
            TOPIC,
            format!("{COST} Locks with a TTL of {ttl:?} may be lost when that happens."),
        )
        .change("Use a TTL of 60s for work that must survive a failover.")
    }
}

/// Returns the server's role and a finding about its deployment.
fn members(hello: &Document) -> (&'static str, Finding) {
    const TOPIC: &str = "members";
    let count = |field| hello.get_array(field).map_or(0, Vec::len);
    let (with_data, arbiters) = (count("hosts") + count("passives"), count("arbiters"));
    if hello.get_str("msg").ok() == Some("isdbgrid") {
        let says = "The server is a router. The clocks of all routers and of the shard must agree \
                    within the `skew` option.";
        ("router", Finding::note(TOPIC, says))
    } else if hello.get_bool("isWritablePrimary").ok() != Some(true) {
        let finding = Finding::danger(TOPIC, "The server is not a primary, and locks need writes.");
        ("secondary", finding.change("Remove `directConnection` from the URL."))
    } else if !hello.contains_key("setName") {
        let says = "The server is standalone. While it is down, no locks can be acquired or \
                    renewed, and its disk has the only copy of the locks.";
        ("standalone", Finding::note(TOPIC, says))
    } else if with_data >= 3 && with_data > arbiters + 1 {
        let says = format!("{with_data} members store the locks, so a failover loses no grants.");
        ("primary", Finding::fine(TOPIC, says))
    } else if with_data == 1 {
        ("primary", Finding::note(TOPIC, "Only one member of the replica set stores the locks."))
    } else {
        let says = format!(
            "Only {with_data} members store data. If one of them is down, no write reaches a \
             majority, and all locks are lost at their deadlines."
        );
        ("primary", Finding::warning(TOPIC, says).change("rs.add(\"HOST:PORT\")"))
    }
}

#[cfg(test)]
mod tests {
    use leasehold_store::findings::Severity::{Danger, Fine, Note, Warning};

    use super::*;

    #[test]
    fn a_deployment_is_judged_by_its_members_with_data() {
        let set = |hosts: &[&str], arbiters: &[&str]| {
            doc! { "isWritablePrimary": true, "setName": "s", "hosts": hosts, "arbiters": arbiters }
        };
        for (hello, role, severity) in [
            (doc! { "isWritablePrimary": true }, "standalone", Note),
            (doc! { "isWritablePrimary": true, "msg": "isdbgrid" }, "router", Note),
            (doc! { "isWritablePrimary": false, "setName": "s" }, "secondary", Danger),
            (set(&["a"], &[]), "primary", Note),
            (set(&["a", "b"], &["c"]), "primary", Warning),
            (set(&["a", "b", "c"], &[]), "primary", Fine),
        ] {
            let (found, finding) = members(&hello);
            assert_eq!((found, finding.severity), (role, severity), "{hello}");
        }
    }
}
