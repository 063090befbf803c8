//! The state of the API server and the rights of the user, and their meaning for locks.

use std::time::Duration;

use async_trait::async_trait;
use http::Method;
use leasehold_store::error::Result;
use leasehold_store::failure::Failure;
use leasehold_store::findings::{Examination, Examine, Examined, Finding};
use serde_json::{Value as Json, json};

use crate::store::Leases;
use crate::wire::failure::{VERBS, role};
use crate::wire::{Connection, Wire};

#[async_trait]
impl Examine for Leases {
    async fn examine(&self, _ttl: Duration) -> Result<Examination> {
        examine(self).await.map_err(|failure| failure.during("examine the store", self, None))
    }
}

async fn examine(leases: &Leases) -> Result<Examination, Failure> {
    let wire = &*leases.wire;
    let version = wire.ask(Method::GET, "/version", None).await?.body;
    let connection = wire.connection().await?;
    let mut server = Examined::new(&connection.server);
    server.version = version["gitVersion"].as_str().map(str::to_owned);
    let (server, mut findings) = leasehold_register::examine(leases, server).await?;
    findings.extend(judge_connection(&connection));
    findings.push(rights(wire, &connection.namespace).await?);
    if !wire.is_ready().await {
        let says = "The API server says that it is not ready, so renewals may fail.";
        findings
            .push(Finding::warning("ready", says).change("kubectl get --raw '/readyz?verbose'"));
    }
    findings.push(Finding::note(
        "durability",
        "Grants last as long as the data of the cluster. The API server does not tell how many \
         members its etcd has, or whether another database stands in for etcd.",
    ));
    let mut found = Examination::default();
    found.add_server(server, findings);
    Ok(found)
}

fn judge_connection(connection: &Connection) -> [Finding; 2] {
    let Connection { namespace, source, .. } = connection;
    let place = format!("The locks are Leases in the namespace {namespace}, by {source}.");
    let tls = if connection.is_verified {
        Finding::fine("tls", "The API server has shown a valid certificate.")
    } else {
        let says = "No certificate of the API server is checked. Another machine on the way can \
                    read the credentials, and grant a lock twice.";
        Finding::warning("tls", says)
            .change("kubectl config set-cluster NAME --certificate-authority=FILE")
    };
    [Finding::fine("namespace", place), tls]
}

/// Asks the server which verbs the user has. Each user may ask this.
async fn rights(wire: &Wire, namespace: &str) -> Result<Finding, Failure> {
    let mut missing = Vec::new();
    for verb in VERBS {
        let spec = json!({ "resourceAttributes": {
            "group": "coordination.k8s.io", "resource": "leases", "namespace": namespace, "verb": verb,
        } });
        match review(wire, "authorization", "SelfSubjectAccessReview", spec).await?["allowed"] {
            Json::Bool(true) => {}
            Json::Bool(false) => missing.push(verb),
            _ => return Ok(Finding::unknown("rights", "The server does not tell the rights.")),
        }
    }
    if missing.is_empty() {
        return Ok(Finding::fine("rights", "The user has each verb that leasehold needs."));
    }
    let user = review(wire, "authentication", "SelfSubjectReview", json!({})).await?;
    let cure = role(namespace, user["userInfo"]["username"].as_str()).join("\n");
    Ok(judge_rights(&missing).change(cure))
}

/// The `status` of a review.
async fn review(wire: &Wire, group: &str, kind: &str, spec: Json) -> Result<Json, Failure> {
    let version = format!("{group}.k8s.io/v1");
    let path = format!("/apis/{version}/{}s", kind.to_lowercase());
    let body = json!({ "apiVersion": version, "kind": kind, "spec": spec });
    Ok(wire.ask(Method::POST, &path, Some(&body)).await?.body["status"].clone())
}

fn judge_rights(missing: &[&str]) -> Finding {
    let each = missing.iter().map(|verb| {
        let consequence = match *verb {
            "list" => "`ls`, `why` and the dashboard fail, and idle Leases stay",
            "watch" => "waiters have to ask again and again",
            "delete" => "idle Leases stay",
            _ => "locks cannot be taken",
        };
        format!("Without the verb `{verb}`, {consequence}.")
    });
    let each = each.collect::<Vec<_>>().join(" ");
    Finding::warning("rights", format!("The user lacks verbs on the Leases. {each}"))
}
