//! `leasehold ls`: lists the keys that have a holder or a waiter.

use std::time::Duration;

use futures::stream::{self, StreamExt as _};
use leasehold::internal::Contention;
use leasehold::{Key, LineHead};
use leasehold_operations::json::Callers;
use serde::Serialize;

use super::{describe_empty_list, inspect, plain_backend};
use crate::args::{Common, LsArgs};
use crate::backend::Backend;
use crate::exec::waiting::describe_quarantine;
use crate::exit::{self, Outcome};
use crate::output::{Output, printable};

const READ_CONCURRENCY: usize = 8;

/// The output of `--json` for each key. The field names are part of the interface.
#[derive(Serialize)]
struct Listed<'a> {
    key: &'a str,
}

pub(crate) async fn ls(args: &LsArgs, common: &Common, output: Output) -> exit::Result {
    let backend = plain_backend(common)?;
    let name = backend.to_string();
    let keys = backend.keys(&args.prefix).await?;
    if keys.is_empty() && !args.json {
        output.note(describe_empty_list("leasehold lock", &args.prefix, &backend));
    }
    if let Some(left) = quarantine(&backend, &args.prefix, &keys).await {
        output.warn(format_args!("the list may be incomplete: {}", describe_quarantine(left)));
    }
    if !args.long {
        for key in keys.iter().map(Key::as_str).take_while(|_| !Output::reader_is_gone()) {
            if args.json {
                output.json(&Listed { key })?;
            } else {
                output.print(&format!("{}\n", printable(key)))?;
            }
        }
        return Ok(Outcome::OK);
    }
    let contention = match backend.client().filter(|_| !keys.is_empty()) {
        Some(client) => inspect::contention(client.store().as_ref(), output).await,
        None => Contention::default(),
    };
    let reading = keys.iter().map(|key| details(&backend, &contention, key, args.json));
    let mut all = stream::iter(reading).buffered(READ_CONCURRENCY).zip(stream::iter(&keys));
    while let Some((read, key)) = all.next().await.filter(|_| !Output::reader_is_gone()) {
        let ((head, is_done, callers), key) = (read?, key.as_str());
        if args.json {
            let line = inspect::LineOutput::new(key, &name, &head.line, is_done);
            output.json(&line.with_callers(&callers))?;
        } else {
            output.print(&inspect::human(key, &name, &head, is_done))?;
            output.print(&inspect::human_callers(&callers))?;
        }
    }
    Ok(Outcome::OK)
}

/// Returns a key's holders and waiters, whether its work is done, and the callers to show. Text
/// output only includes the callers if some are queued inside their clients.
async fn details(
    backend: &Backend,
    contention: &Contention,
    key: &Key,
    json: bool,
) -> leasehold::Result<(LineHead, bool, Vec<Callers>)> {
    let (client, max_entries) = match backend {
        Backend::Store(client) => (client, inspect::max_entries(json)),
        Backend::Gateway(remote) => {
            let (head, is_done) = remote.inspect(key, inspect::max_entries(json)).await?;
            let callers = remote.why(key).await?.callers_by_owner;
            let count: usize = callers.iter().map(|callers| callers.count).sum();
            let is_shown = json || count > head.line.waiters.len() + head.more_waiters;
            return Ok((head, is_done, if is_shown { callers } else { Vec::new() }));
        }
    };
    let head = backend.head(key, max_entries).await?;
    // An idempotency key may have been completed since it was listed.
    let is_done = head.line.holders.is_empty() && client.is_done(key).await?;
    let callers = match contention.queued(key) {
        _ if json => contention.callers(key, &head.line),
        // Read the whole queue, because `head` may omit waiters.
        Some(_) => contention.callers(key, &client.store().inspect(key).await?),
        None => Vec::new(),
    };
    Ok((head, is_done, callers.iter().map(Into::into).collect()))
}

/// Returns the time left if the store is in quarantine, in which it may have forgotten holders.
///
/// A store only reports this per key, so this reads one key, which covers only one shard. Errors
/// are ignored, because a user who may list keys may not be allowed to read them.
async fn quarantine(backend: &Backend, prefix: &str, keys: &[Key]) -> Option<Duration> {
    // Prefer a listed key, because a gateway logs a warning if the access token may not read it.
    let listed = keys.first().filter(|_| backend.client().is_none()).cloned();
    let key = listed.or_else(|| Key::new(&format!("{prefix}*")).ok())?;
    backend.head(&key, 1).await.ok()?.line.quarantine
}
