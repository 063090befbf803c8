//! Moves a *fleet*, the clients that share a store and key prefix, to another store. It makes a
//! plan, closes the old store, raises the new store's fencing tokens and copies the records.
//!
//! Every step is repeatable and the old store keeps its data, so an interrupted transfer can simply
//! be rerun.

mod apply;
mod checks;
mod closing;
mod diff;
mod inventory;
mod options;
mod probe;
mod reshard;
mod summaries;
mod undo;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::time::Duration;

use leasehold_core::{Fence, Record};
use leasehold_store::error::{Error, ErrorKind, Result};
use leasehold_store::property::Property;
use serde_json::{Value, json};

use self::closing::Closures;
use self::diff::{Action, Diff, Request, Step};
use self::inventory::{Inventory, Role};
pub use self::options::TransferOptions;
use self::options::{format_names, rejection};
use self::probe::Overlap;
use self::undo::Undo;
use crate::client::Client;
use crate::clock;
use crate::records::{self, DEPARTURE};
use crate::stores::gate;

const DEPARTURE_KIND: &str = "departure/1";

/// A record this close to expiry may have expired in only one of the stores.
const EXPIRY_MARGIN: Duration = Duration::from_secs(2);

/// The result of a transfer.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub struct Transferred {
    /// How many records were written.
    pub copied: usize,
    /// How many records the new store already had.
    pub present: usize,
    /// How many of the written records replaced an existing one.
    pub overwritten: usize,
    /// How many records were deleted.
    pub deleted: usize,
    /// The old store's last fencing token, or 0 after a restore.
    pub old_fence: Fence,
    /// A fencing token from the new store, which all later ones exceed. 0 after a restore.
    pub new_fence: Fence,
}

/// Record counts for one kind and prefix in a [`TransferPlan`].
#[derive(Debug, Clone, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct TransferRow {
    /// Another fleet's prefix, relative to the URL's prefix. Empty for the URL's own fleet.
    pub prefix: String,
    /// The primitive that wrote the records, such as `job`. All lists have the kind `list`.
    pub kind: String,
    /// Records that the new store lacks, and lists that it lacks part of.
    pub copy: usize,
    /// Records that replace different ones in the new store.
    pub overwrite: usize,
    /// Records to delete from the new store.
    pub delete: usize,
    /// Records that both stores have.
    pub present: usize,
    /// Records in the new store that stay unchanged.
    pub keep: usize,
    /// Records in the old store that are not moved.
    pub skip: usize,
}

/// The writes that a transfer will make, none of which has happened yet.
pub struct TransferPlan {
    request: Request,
    diff: Diff,
    objection: Option<Error>,
}

impl Client {
    /// Copies all records to the store of `new`, and raises its fencing tokens above this store's.
    ///
    /// All clients of both stores must be stopped first, and `options` must choose between a
    /// rehearsal and a final move. See [the guide](crate::guide::moving).
    /// Overwritten and deleted records are not backed up, so use [`Client::plan_transfer`] if you
    /// need that.
    ///
    /// # Errors
    ///
    /// Same as [`Client::plan_transfer`] and [`TransferPlan::apply`]. The call can be repeated
    /// after any error.
    pub async fn transfer_to(&self, new: &Self, options: TransferOptions) -> Result<Transferred> {
        self.plan_transfer(new, options, &[]).await?.apply().await
    }

    /// Plans a [transfer](Client::transfer_to) that ignores keys with the `excluded` prefixes in
    /// both stores.
    ///
    /// This changes no records, but locks the key `leasehold:transfer` in both stores.
    ///
    /// # Errors
    ///
    /// Returns [`ErrorKind::Invalid`] if both clients use the same store or a key is too long for
    /// the new prefix, and [`ErrorKind::Unsupported`] if the new store cannot keep the records.
    pub async fn plan_transfer(
        &self,
        new: &Self,
        options: TransferOptions,
        excluded: &[String],
    ) -> Result<TransferPlan> {
        let overlap = Box::pin(Overlap::find(self, new)).await?;
        let (old, excluded) = (Some(self.clone()), excluded.iter().cloned().collect());
        let request = Request { old, new: new.clone(), options, excluded, overlap };
        let diff = Diff::new(&request, Inventory::read(self).await?, Inventory::read(new).await?);
        let written = diff.steps.iter().filter(|it| it.writes()).map(|it| &it.entry);
        let longest = written.max_by_key(|it| it.key.as_str().len());
        if let Some(entry) = longest {
            // Fail before the first write if the store cannot accept this key.
            records::reading(&new.handles()[entry.shard], &entry.key).await?;
        }
        let objection = checks::objection(&request, &diff);
        let objection = objection.map(|detail| rejection(new, ErrorKind::Invalid, detail));
        Ok(TransferPlan { request, diff, objection })
    }

    /// Plans to restore the records saved by [`TransferPlan::undo`] to this store, without deleting
    /// anything.
    ///
    /// If a client has written a record since the transfer, set `overwrite` to replace it or
    /// `merge` to keep it. Set `force` to accept a backup from a different URL.
    ///
    /// # Errors
    ///
    /// Returns [`ErrorKind::Corrupt`] if `text` is corrupt or has a newer format, and
    /// [`ErrorKind::Invalid`] if it is for a different store.
    pub async fn plan_restore(&self, text: &str, options: TransferOptions) -> Result<TransferPlan> {
        let invalid =
            |detail: String| Error::new(ErrorKind::Invalid, undo::ATTEMPT, detail).at(self.store());
        let saved = Undo::parse(text)?;
        if saved.store != self.store().to_string() && !options.force {
            return Err(invalid(format!(
                "they belong to {}. Specify that store, or pass --force if its URL has changed",
                saved.store
            )));
        }
        let request = Request {
            old: None,
            new: self.clone(),
            options: TransferOptions::default(),
            excluded: BTreeSet::new(),
            overlap: Overlap::default(),
        };
        let mut diff = Diff::new(&request, saved.inventory()?, Inventory::read(self).await?);
        let (replacements, mut changed) = (saved.replacements(), Vec::new());
        for step in diff.steps.iter_mut().filter(|_| !options.overwrite) {
            let Some(lost) = step.lost() else { continue };
            if !replacements.contains(&(lost.key.as_str(), &*undo::digest(&lost.value))) {
                changed.extend((lost.role == Role::Work).then(|| lost.key.to_string()));
                step.action = Action::Keep;
            }
        }
        let changed = format_names(changed.iter().map(String::as_str)).filter(|_| !options.merge);
        let objection = changed.map(|keys| {
            invalid(format!(
                "clients have written {keys} since the move. Pass --merge to keep these records \
                 and restore the others, or --overwrite to restore all of them"
            ))
        });
        Ok(TransferPlan { request, diff, objection })
    }
}

impl TransferPlan {
    /// Returns record counts, sorted by prefix and kind.
    #[must_use]
    pub fn rows(&self) -> Vec<TransferRow> {
        let mut rows = BTreeMap::<_, TransferRow>::new();
        for Step { action, entry, .. } in &self.diff.steps {
            let is_list =
                entry.role == Role::Summary && !["budget", "incidents"].contains(&&*entry.kind);
            let kind = if is_list { "list" } else { &entry.kind };
            let row = rows.entry((self.diff.fleet_of(entry), kind)).or_default();
            *match action {
                Action::Copy | Action::Merge => &mut row.copy,
                Action::Overwrite => &mut row.overwrite,
                Action::Delete => &mut row.delete,
                Action::Present => &mut row.present,
                Action::Keep => &mut row.keep,
                Action::Skip => &mut row.skip,
            } += 1;
        }
        let rows = rows.into_iter();
        rows.map(|((prefix, kind), row)| TransferRow {
            prefix: prefix.into(),
            kind: kind.into(),
            ..row
        })
        .collect()
    }

    /// The largest [backup](TransferPlan::undo) that can be restored.
    pub const MAX_UNDO_BYTES: usize = undo::MAX_MIB << 20;

    /// Returns a backup of the records that the plan overwrites or deletes, or `None` if there are
    /// none.
    ///
    /// Save it before calling [`TransferPlan::apply`], and restore it with
    /// [`Client::plan_restore`]. It contains no passwords, but does contain the results of
    /// idempotency keys.
    #[must_use]
    pub fn undo(&self) -> Option<String> {
        undo::text(&self.request.new.store().to_string(), &self.diff.steps)
    }

    /// Checks whether the plan would be rejected, without writing anything.
    ///
    /// # Errors
    ///
    /// Returns [`ErrorKind::InProgress`] while either store is in use, and [`ErrorKind::Invalid`]
    /// if the plan needs an option that is not set.
    pub async fn check(&self) -> Result<()> {
        let Request { old, options, .. } = &self.request;
        if let Some(old) = old.as_ref().filter(|_| options.is_final)
            && !gate::can_close(old.store().as_ref())
        {
            let detail = "it cannot be closed, because it keeps no records that other processes \
                          could read. Pass --rehearsal, and then shut the old store down";
            return Err(rejection(old, ErrorKind::Unsupported, detail));
        }
        checks::ensure_unlocked(&self.request).await?;
        self.objection.clone().map_or(Ok(()), Err)
    }

    /// Executes the plan. If this fails or is cancelled, make a new plan.
    ///
    /// A final move first closes the old store, and waits 11 seconds for its clients to notice. If
    /// the copy fails, it reopens that store. If it is cancelled, the store stays closed until you
    /// repeat the move or call [`Client::reopen`].
    ///
    /// # Errors
    ///
    /// Same as [`TransferPlan::check`], plus [`ErrorKind::InProgress`] if a record has changed
    /// since planning, and [`ErrorKind::Unsupported`] if the new store cannot raise its fencing
    /// tokens.
    pub async fn apply(self) -> Result<Transferred> {
        let Request { old, new, options, overlap, .. } = &self.request;
        if old.is_some() && options.is_final == options.rehearsal {
            let detail = "choose a final move, which closes the old store, or a rehearsal. Set \
                          either `is_final` or `rehearsal`";
            return Err(rejection(new, ErrorKind::Invalid, detail));
        }
        self.check().await?;
        let Some(old) = old.as_ref().filter(|_| options.is_final) else {
            return Box::pin(self.copy()).await;
        };
        let fleets: Vec<_> = self.diff.fleets.difference(&self.diff.untouched).cloned().collect();
        let copying = Box::pin(async {
            checks::ensure_unlocked(&self.request).await?;
            self.copy().await
        });
        let done = Closures::read(old, &fleets).await?.close_for(new, copying).await?;
        let shared: Vec<_> = overlap.shared.iter().copied().collect();
        Closures::read(new, &fleets).await?.open(new, &shared).await?;
        Ok(done)
    }

    async fn copy(&self) -> Result<Transferred> {
        let Request { old, new, options, .. } = &self.request;
        let (mut old_fence, mut new_fence) = (Fence::new(0), Fence::new(0));
        if let Some(old) = old {
            let fences = Box::pin(probe::fences(old, &self.diff.source.offsets)).await?;
            old_fence = fences.iter().copied().max().unwrap_or(old_fence);
            new_fence =
                Box::pin(probe::raise_above(new, old_fence, options.allow_lower_fences)).await?;
            // A failure is only logged, because a full old store must not block the move.
            if let Err(error) = note_departure(old, &fences).await {
                tracing::warn!(
                    %error,
                    "could not record in the old store that the fleet has moved"
                );
            }
        }
        apply::write_all(new, &self.diff.steps).await?;
        if let Some(old) = old {
            self.verify(old).await?;
            // If the fleet is moving back to a store that it once left, clear that store's
            // departure records. An empty source may be a mistyped URL, so it does not show that
            // the fleet has returned.
            if self.diff.moving(&self.diff.source).next().is_some() {
                note_departure(new, &[]).await?;
            }
        }
        let count = |action| self.diff.steps.iter().filter(|it| it.action == action).count();
        let [copied, merged, overwritten, deleted, present] =
            [Action::Copy, Action::Merge, Action::Overwrite, Action::Delete, Action::Present]
                .map(count);
        let copied = copied + merged + overwritten;
        Ok(Transferred { copied, present, overwritten, deleted, old_fence, new_fence })
    }

    /// Detects writes by a client that was left running during the copy.
    async fn verify(&self, old: &Client) -> Result<()> {
        checks::ensure_unlocked(&self.request).await?;
        let source = Inventory::read(old).await?;
        let later = Diff::new(&self.request, source, Inventory::read(&self.request.new).await?);
        let open =
            later.steps.iter().filter(|it| matches!(it.action, Action::Copy | Action::Overwrite));
        let open = open
            .map(|it| &it.entry)
            .filter(|it| it.role != Role::Summary && it.left() > EXPIRY_MARGIN);
        let Some(changed) = format_names(open.map(|it| it.key.as_str())) else { return Ok(()) };
        let detail = format!(
            "the records of {changed} changed during the copy. Stop all clients, and repeat the \
             move with --overwrite"
        );
        Err(rejection(old, ErrorKind::InProgress, detail))
    }
}

impl fmt::Debug for TransferPlan {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        // Record contents may be secret.
        f.debug_list().entries(self.rows()).finish()
    }
}

/// Writes a *departure record* on each shard, with its fencing token when the fleet left.
///
/// Later work there belongs to other clients, and moving back must not undo it. With no `fences`,
/// deletes these records.
async fn note_departure(client: &Client, fences: &[Fence]) -> Result<()> {
    if !client.store().guarantees().has(Property::Records) {
        return Ok(());
    }
    let key = client.key(DEPARTURE)?;
    for (shard, handle) in client.handles().iter().enumerate() {
        let note = |known: Option<Value>| match fences.get(shard) {
            Some(fence) => {
                let first = known.and_then(|it| it["since"].as_u64());
                let since = first.unwrap_or_else(|| records::millis(clock::wall()));
                let body = json!({"fence": fence.get(), "since": since});
                records::record(DEPARTURE_KIND, &body, Record::MAX_KEEP)
            }
            None => known.map(|_| Record::empty()),
        };
        records::change(handle, &key, DEPARTURE_KIND, note).await?;
    }
    Ok(())
}
