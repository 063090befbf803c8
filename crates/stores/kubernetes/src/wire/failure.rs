//! Classifies driver errors and API error responses, and suggests fixes.

use std::error::Error as StdError;
use std::time::Duration;

use http::StatusCode;
use kube::client::AuthError;
use leasehold_store::failure::Failure;
use leasehold_store::input::{printable, quoted};
use leasehold_store::{ErrorKind, tls};
use serde_json::Value as Json;

use super::credentials;
use super::login::Connection;
use super::verb::Verb;

pub(crate) fn role_commands(namespace: &str, user: Option<&str>) -> [String; 2] {
    // The suggested command will be pasted into a shell, so omit a user name with special
    // characters.
    let is_plain = |c: char| c.is_ascii_alphanumeric() || "@:._-/".contains(c);
    let user = user.filter(|user| user.chars().all(is_plain)).unwrap_or("USER");
    let subject = match user.strip_prefix("system:serviceaccount:") {
        Some(account) => format!("--serviceaccount={account}"),
        None => format!("--user={user}"),
    };
    let create = format!("kubectl -n {namespace} create");
    let verbs = Verb::ON_LEASES.map(Verb::name).join(",");
    [
        format!("{create} role leasehold --verb={verbs} --resource=leases.coordination.k8s.io"),
        format!("{create} rolebinding leasehold --role=leasehold {subject}"),
    ]
}

pub(super) fn from_driver(error: kube::Error, connection: &Connection) -> Failure {
    let (server, outdated) = (&connection.server, outdated(connection));
    let kube::Error::Service(error) = error else { return connection_lost(error) };
    if let Some(error) = error.downcast_ref::<AuthError>() {
        // Treat this as transient, because the `auth-provider` has worked before.
        return Failure { kind: ErrorKind::Unavailable, ..credentials::provider_failure(error) };
    }
    if let Some(why) = tls::refused_certificate(&*error, "ca") {
        let why = why.replace("`?ca=`", "`certificate-authority` in the kubeconfig");
        return Failure::new(
            ErrorKind::Denied,
            format!("TLS with {server} failed: {why}{outdated}"),
        );
    }
    match error.downcast::<hyper_util::client::legacy::Error>() {
        Ok(error) if error.is_connect() => {
            let direct =
                if connection.has_proxy { " (leasehold does not use a proxy)" } else { "" };
            let detail = format!(
                "cannot connect to the API server {server}{direct}. Check the address, that it is \
                 running, and that the network allows the connection{outdated}"
            );
            Failure::new(ErrorKind::Unavailable, detail).because(*error)
        }
        Ok(error) => connection_lost(*error),
        Err(error) => connection_lost(error),
    }
}

pub(super) fn connection_lost(error: impl Into<Box<dyn StdError + Send + Sync>>) -> Failure {
    let detail = "the connection to the API server was lost";
    Failure::new(ErrorKind::Unavailable, detail).because(error).outcome_unknown()
}

/// A suffix for error messages if the kubeconfig has switched to another cluster.
fn outdated(connection: &Connection) -> &'static str {
    if !connection.is_outdated {
        return "";
    }
    ". The kubeconfig no longer contains this cluster, so restart the process to use the new one"
}

pub(super) fn timed_out(verb: Verb, limit: Duration) -> Failure {
    let mut failure = Failure::unanswered(limit).outcome_unknown();
    if verb.writes() {
        failure.detail += ". An unresponsive admission webhook also delays every write, so raise \
                           ?timeout= to allow for it";
    }
    failure
}

pub(super) fn throttled(verb: Verb, pause: Duration) -> Failure {
    let detail = format!(
        "the API server is overloaded, and is throttling `{}` for {pause:.0?}. Use a FlowSchema \
         to assign Leases the priority level `leader-election`",
        verb.name()
    );
    leasehold_register::throttled(Failure::new(ErrorKind::Unavailable, detail), Some(pause))
}

pub(crate) fn not_a_lease() -> Failure {
    let detail = "the response is not a Lease. Check that the server in the kubeconfig is an API \
                  server";
    Failure::new(ErrorKind::Unavailable, detail).outcome_unknown()
}

pub(super) fn from_response(
    verb: Verb,
    status: StatusCode,
    body: &Json,
    to: &Connection,
) -> Failure {
    let Connection { namespace, server, source, .. } = to;
    let message = body["message"].as_str().unwrap_or_default();
    let said = printable(&message.chars().take(400).collect::<String>());
    let user = message.split_once("User \"").and_then(|(_, rest)| rest.split_once("\" cannot "));
    let (kind, detail) = match (status.as_u16(), user) {
        (401, _) => {
            let advice = if to.is_outdated { outdated(to) } else { ". Renew them" };
            (ErrorKind::Denied, format!("{server} rejected the credentials from {source}{advice}"))
        }
        (403, Some((user, _))) => {
            let advice = role_commands(namespace, Some(user)).join(" && ");
            let lacks = format!("{} lacks the verb `{}` on leases", quoted(user), verb.name());
            let detail =
                format!("{lacks} in the namespace {namespace}. Grant it with this Role: {advice}");
            (ErrorKind::Denied, detail)
        }
        (403, None) if message.contains("exceeded quota") => {
            (ErrorKind::Full, format!("raise the ResourceQuota of {namespace}: {said}"))
        }
        (403, None) => (ErrorKind::Denied, format!("{server} forbids the request: {said}")),
        (404, _) if body["details"]["kind"] == "namespaces" => {
            let advice = format!("kubectl create namespace {namespace}");
            (
                ErrorKind::Invalid,
                format!("the namespace {namespace} does not exist. Create it: {advice}"),
            )
        }
        (400 | 413 | 422, _) if body["kind"] == "Status" => {
            (ErrorKind::Invalid, format!("{server} rejected the Lease: {said}"))
        }
        (405 | 406 | 415, _) if body["kind"] == "Status" => {
            let lacks = format!("{server} does not support the verb `{}` for Leases", verb.name());
            (ErrorKind::Unsupported, format!("{lacks}. Connect to the API server directly: {said}"))
        }
        _ if message.contains("database space exceeded") => {
            (ErrorKind::Full, "the cluster's etcd is full. Compact and defragment it".into())
        }
        _ => {
            let said =
                if said.is_empty() { "check that it is a running API server" } else { &said };
            (ErrorKind::Unavailable, format!("{server} returned {status}: {said}"))
        }
    };
    let mut failure = Failure::new(kind, detail);
    if kind == ErrorKind::Unavailable && matches!(status.as_u16(), 502..=504) {
        failure = leasehold_register::throttled(failure, None);
    }
    let may_have_written = status.is_server_error() && verb.writes();
    if may_have_written { failure.outcome_unknown() } else { failure }
}
