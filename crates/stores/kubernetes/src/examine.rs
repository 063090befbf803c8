//! The `leasehold doctor` checks for the API server and the user's permissions.

use std::time::Duration;

use async_trait::async_trait;
use leasehold_core::Key;
use leasehold_store::ErrorKind;
use leasehold_store::error::Result;
use leasehold_store::failure::Failure;
use leasehold_store::findings::{Examination, Examine, Examined, Finding};
use serde_json::{Value as Json, json};

use crate::store::Leases;
use crate::wire::failure::role_commands;
use crate::wire::{Connection, Verb, Wire};

const GROUP: &str = "coordination.k8s.io";

#[async_trait]
impl Examine for Leases {
    async fn examine(&self, _ttl: Duration) -> Result<Examination> {
        examine(self).await.map_err(|failure| failure.during("check the store", self, None))
    }
}

async fn examine(leases: &Leases) -> Result<Examination, Failure> {
    let wire = &*leases.wire;
    let version = wire.call(Verb::Status, "/version", None).await?.body;
    let connection = wire.connection().await?;
    let mut server = Examined::new(&connection.server);
    server.version = version["gitVersion"].as_str().map(str::to_owned);
    let (server, mut findings) = examine_leases(leases, &connection.namespace, server).await?;
    findings.extend(connection_findings(&connection));
    if !wire.is_ready().await {
        let says = "The API server reports that it is not ready, so renewals may fail.";
        findings
            .push(Finding::warning("ready", says).change("kubectl get --raw '/readyz?verbose'"));
    }
    findings.push(Finding::note(
        "durability",
        "Grants are as durable as the cluster's data. The API server does not report how many \
         members its etcd has, or whether it uses a different database instead.",
    ));
    let mut found = Examination::default();
    found.add_server(server, findings);
    Ok(found)
}

/// Runs the checks on Leases. If a Role restricts the user to specific Leases, the checks only read
/// them, because they are in use.
async fn examine_leases(
    leases: &Leases,
    namespace: &str,
    server: Examined,
) -> Result<(Examined, Vec<Finding>), Failure> {
    let wire = &*leases.wire;
    let denial = match leasehold_register::examine(leases, server.clone()).await {
        Ok((server, mut findings)) => {
            findings.push(check_permissions(wire, namespace, None).await?);
            return Ok((server, findings));
        }
        Err(failure) if failure.kind == ErrorKind::Denied => failure,
        Err(failure) => return Err(failure),
    };
    let named = named_leases(wire, namespace).await.unwrap_or_default();
    let Some(first) = named.first() else { return Err(denial) };
    let (server, mut findings) = leasehold_register::examine_clocks(leases, first, server).await?;
    for key in &named {
        let mut finding = check_permissions(wire, namespace, Some(key)).await?;
        finding.says = format!("For the Lease {key:?}: {}", finding.says);
        findings.push(finding);
    }
    let says = format!(
        "The Role is restricted to specific Leases, so the user can only lock {named:?} and \
         cannot record history. No write was attempted."
    );
    findings.push(Finding::note("named-keys", says));
    Ok((server, findings))
}

fn connection_findings(connection: &Connection) -> [Finding; 2] {
    let Connection { namespace, source, .. } = connection;
    let place = format!("Locks are Leases in the namespace {namespace}, accessed with {source}.");
    let tls = if connection.is_verified {
        Finding::fine("tls", "The API server presented a valid certificate.")
    } else {
        let says = "The API server's certificate is not verified. A machine on the network path \
                    can read the credentials and grant a lock twice.";
        Finding::warning("tls", says)
            .change("kubectl config set-cluster NAME --certificate-authority=FILE")
    };
    [Finding::fine("namespace", place), tls]
}

/// `lease` limits the check to one Lease. Any user may query their own permissions.
async fn check_permissions(
    wire: &Wire,
    namespace: &str,
    lease: Option<&Key>,
) -> Result<Finding, Failure> {
    let mut missing = Vec::new();
    for verb in Verb::ON_LEASES {
        // Create and list requests do not name a Lease.
        let name = lease.filter(|_| !matches!(verb, Verb::Create | Verb::List)).map(Key::as_str);
        let spec = json!({ "resourceAttributes": {
            "group": GROUP, "resource": "leases", "namespace": namespace, "name": name,
            "verb": verb.name(),
        } });
        match review(wire, "authorization", "SelfSubjectAccessReview", spec).await?["allowed"] {
            Json::Bool(true) => {}
            Json::Bool(false) => missing.push(verb),
            _ => {
                return Ok(Finding::unknown(
                    "rights",
                    "The server does not report the user's permissions.",
                ));
            }
        }
    }
    if missing.is_empty() {
        return Ok(Finding::fine("rights", "The user has every verb that leasehold needs."));
    }
    let user = review(wire, "authentication", "SelfSubjectReview", json!({})).await?;
    let advice = role_commands(namespace, user["userInfo"]["username"].as_str()).join("\n");
    Ok(permissions_finding(&missing).change(advice))
}

/// The Leases that the user's Roles list by name.
async fn named_leases(wire: &Wire, namespace: &str) -> Result<Vec<Key>, Failure> {
    fn items(list: &Json) -> impl Iterator<Item = &Json> {
        list.as_array().into_iter().flatten()
    }
    let has = |list: &Json, word: &str| items(list).any(|item| item == word || item == "*");
    let spec = json!({ "namespace": namespace });
    let status = review(wire, "authorization", "SelfSubjectRulesReview", spec).await?;
    let rules = items(&status["resourceRules"]).filter(|rule| {
        has(&rule["apiGroups"], GROUP)
            && has(&rule["resources"], "leases")
            && has(&rule["verbs"], "get")
    });
    let names = rules.flat_map(|rule| items(&rule["resourceNames"]));
    let mut keys: Vec<_> = names.filter_map(|name| Key::new(name.as_str()?).ok()).collect();
    keys.sort_by(|one, other| one.as_str().cmp(other.as_str()));
    keys.dedup();
    Ok(keys)
}

async fn review(wire: &Wire, group: &str, kind: &str, spec: Json) -> Result<Json, Failure> {
    let version = format!("{group}.k8s.io/v1");
    let path = format!("/apis/{version}/{}s", kind.to_lowercase());
    let body = json!({ "apiVersion": version, "kind": kind, "spec": spec });
    Ok(wire.call(Verb::Review, &path, Some(&body)).await?.body["status"].clone())
}

fn permissions_finding(missing: &[Verb]) -> Finding {
    let each = missing.iter().map(|verb| {
        let consequence = match verb {
            Verb::List => "`ls`, `why` and the dashboard fail, and idle Leases are not deleted",
            Verb::Watch => "waiters have to poll",
            Verb::Delete => "idle Leases are not deleted",
            _ => "locks cannot be acquired",
        };
        format!("Without the verb `{}`, {consequence}.", verb.name())
    });
    let says =
        format!("The user lacks some verbs on Leases. {}", each.collect::<Vec<_>>().join(" "));
    if missing.iter().all(|verb| matches!(verb, Verb::List | Verb::Delete)) {
        Finding::note("rights", says)
    } else if missing.iter().any(|verb| matches!(verb, Verb::Get | Verb::Create | Verb::Update)) {
        Finding::danger("rights", says)
    } else {
        Finding::warning("rights", says)
    }
}
