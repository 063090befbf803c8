//! `leasehold move`: migrates records and fencing tokens to another store.

use std::fmt::Write as _;
use std::fs::File;
use std::io::{self, Read as _, Write as _};
use std::path::{Path, PathBuf};

use leasehold::{
    Client, CredentialsProvider, TransferOptions, TransferPlan, TransferRow, Transferred,
};
use leasehold_operations::process_environment;
use leasehold_system::{files, folders};
use serde_json::{Value, json};

use crate::args::{Common, MoveArgs};
use crate::commands::plain_client;
use crate::exit::{self, Failure, Outcome};
use crate::output::{Output, printable};

const COLUMNS: [&str; 6] = ["copy", "overwrite", "delete", "present", "keep", "skip"];

pub(crate) async fn transfer(args: &MoveArgs, common: &Common, output: Output) -> exit::Result {
    if args.reopen {
        return reopen(common, output).await;
    }
    if !(args.is_final || args.rehearsal || args.dry_run || args.restore.is_some()) {
        let message = "choose the kind of move. Pass --final to close the old store to its \
                       clients, or --rehearsal to copy its records and keep using it";
        return Err(Failure::new(exit::USAGE, message));
    }
    let (from, to, plan) = Box::pin(plan(args, common)).await?;
    let rows = plan.rows();
    output.note(format_args!("plan for moving from {from} to {to}"));
    match (args.json, args.dry_run) {
        (false, true) => output.print(&table(&rows))?,
        // The plan goes to stderr, because scripts read the result from the first lines of stdout.
        (false, false) if !common.quiet => output.draw(&table(&rows)),
        _ => {}
    }
    if args.restore.is_none() && rows.iter().all(|it| it.copy + it.overwrite + it.present == 0) {
        output.warn_anyway(format_args!("{from} has no records. Check its URL"));
    }
    let mut undo_file = None;
    let ended = Box::pin(apply_plan(plan, args, output, &mut undo_file)).await;
    let done = ended.as_ref().ok().copied().flatten();
    let fences = done.filter(|_| args.restore.is_none()).map(|it| (it.old_fence, it.new_fence));
    if args.json {
        output.json(&json!({
            "from": from,
            "to": to,
            "plan": rows.iter().map(row_as_json).collect::<Vec<_>>(),
            "done": done.is_some(),
            "error": ended.as_ref().err().map(|failure| &failure.message),
            "undo_file": undo_file.map(|file| file.display().to_string()),
            "old_fence": fences.map(|(old, _)| old.get()),
            "new_fence": fences.map(|(_, new)| new.get()),
        }))?;
    } else if let Some(Transferred { copied, present, overwritten, deleted, .. }) = done {
        output.print(&format!("records: {copied} copied, {present} there already\n"))?;
        if let Some((old, new)) = fences {
            output.print(&format!(
                "fencing tokens: the old store ended at {old}, and the new one is at {new}\n"
            ))?;
        }
        if overwritten + deleted > 0 {
            output.print(&format!(
                "in the new store: {overwritten} overwritten, {deleted} deleted\n"
            ))?;
        }
    }
    if fences.is_some_and(|(old, new)| new <= old) {
        output.warn_anyway(
            "the new store issues lower fencing tokens. Reset the highest token stored by each \
             resource",
        );
    }
    if done.is_some() && args.is_final {
        output.note(format_args!("{from} is closed. Start the clients with {to}"));
    }
    ended.map(|_| Outcome::OK)
}

async fn reopen(common: &Common, output: Output) -> exit::Result {
    let client = plain_client(common)?;
    let state = if client.reopen().await? { "is open again" } else { "was not closed" };
    output.note(format_args!("{} {state}", client.store()));
    Ok(Outcome::OK)
}

fn read_undo_file(path: &Path) -> io::Result<String> {
    let (file, limit) = (File::open(path)?, TransferPlan::MAX_UNDO_BYTES as u64);
    let mut bytes = Vec::new();
    // A pipe has no length, so also limit the read.
    if file.metadata()?.len() > limit
        || file.take(limit + 1).read_to_end(&mut bytes)? as u64 > limit
    {
        return Err(io::Error::other(format!("it exceeds the limit of {} MiB", limit >> 20)));
    }
    leasehold::internal::input::decode(&bytes)
}

/// Returns the source's name, the target's name and the plan.
async fn plan(args: &MoveArgs, common: &Common) -> Result<(String, String, TransferPlan), Failure> {
    let setting = |flag: &Option<String>, variable| {
        flag.clone().or_else(|| process_environment(variable)?.into_string().ok())
    };
    let command = setting(&args.to_credentials_command, "LEASEHOLD_NEW_CREDENTIALS_COMMAND");
    let builder = command.into_iter().fold(Client::builder(), |builder, command| {
        builder.credentials(CredentialsProvider::shell(command))
    });
    let new = setting(&args.to, "LEASEHOLD_NEW_STORE")
        .map(|url| builder.url(&url).build())
        .transpose()?;
    let mut options = TransferOptions::default();
    (options.overwrite, options.allow_lower_fences) = (args.overwrite, args.allow_lower_fences);
    (options.is_final, options.rehearsal) = (args.is_final, args.rehearsal);
    (options.delete, options.merge) = (args.delete, args.merge);
    (options.all_prefixes, options.force) = (args.all_prefixes, args.force);
    if let Some(file) = &args.restore {
        let (new, name) =
            (new.map_or_else(|| plain_client(common), Ok)?, file.display().to_string());
        let text = read_undo_file(file).map_err(|error| {
            let advice = "Pass the path of an undo file saved by `leasehold move`";
            Failure::new(exit::USAGE, format!("cannot read {name}: {error}. {advice}"))
        })?;
        return Ok((name, new.store().to_string(), new.plan_restore(&text, options).await?));
    }
    let new = new.ok_or_else(|| {
        Failure::new(exit::USAGE, "no target store. Pass --to URL, or set LEASEHOLD_NEW_STORE")
    })?;
    let old = plain_client(common)?;
    let plan = old.plan_transfer(&new, options, &args.exclude_prefix).await?;
    Ok((old.store().to_string(), new.store().to_string(), plan))
}

/// Applies the plan. Returns `None` for a dry run.
async fn apply_plan(
    plan: TransferPlan,
    args: &MoveArgs,
    output: Output,
    undo_file: &mut Option<PathBuf>,
) -> Result<Option<Transferred>, Failure> {
    plan.check().await?;
    let undo = plan.undo();
    let is_too_large = undo.as_ref().is_some_and(|it| it.len() > TransferPlan::MAX_UNDO_BYTES);
    if is_too_large && !args.force {
        let message = format!(
            "this move could not be undone, because its undo file would exceed the limit of {} \
             MiB. Move to an empty store, or back the new store up and pass --force",
            TransferPlan::MAX_UNDO_BYTES >> 20
        );
        return Err(Failure::new(exit::USAGE, message));
    }
    if args.dry_run {
        return Ok(None);
    }
    if let Some(text) = undo.filter(|_| !is_too_large) {
        *undo_file = match &args.undo_file {
            Some(file) => Some(save_as_requested(file, &text)?),
            None => save_anywhere(&text),
        };
        match undo_file {
            Some(file) => output.warn_anyway(format_args!(
                "this move overwrites or deletes records. To undo it, run \
                 `leasehold move --restore {}` with the same --to",
                file.display()
            )),
            None if args.force => {}
            None => {
                let message = "this move could not be undone, because no directory is writable for \
                               its undo file. Pass --undo-file, or back the new store up and pass \
                               --force";
                return Err(Failure::new(exit::USAGE, message));
            }
        }
    }
    Ok(Some(plan.apply().await?))
}

fn save_as_requested(file: &Path, text: &str) -> Result<PathBuf, Failure> {
    save(file, text).map(|()| file.to_owned()).map_err(|error| {
        let message = format!(
            "cannot write the undo file {}, so nothing was changed: {error}. Pass a different path \
             to --undo-file",
            file.display()
        );
        Failure::new(exit::USAGE, message)
    })
}

fn save_anywhere(text: &str) -> Option<PathBuf> {
    let state = folders::state(&process_environment).map(|state| state.join("leasehold"));
    let state = state.filter(|it| files::create_private_directory(it).is_ok());
    let time = jiff::Timestamp::now().strftime("%Y%m%dT%H%M%SZ");
    let name = format!("move-undo-{time}-{}.json", std::process::id());
    let folders = state.into_iter().chain([PathBuf::new(), std::env::temp_dir()]);
    folders.map(|folder| folder.join(&name)).find(|file| save(file, text).is_ok())
}

/// Writes and syncs a file that only this user can read. An existing undo file is never replaced,
/// because it may be the only copy of its records.
fn save(file: &Path, text: &str) -> io::Result<()> {
    let file = std::path::absolute(file)?;
    if file.symlink_metadata().is_ok() {
        return Err(io::Error::other("the file already exists"));
    }
    let mut draft = tempfile::NamedTempFile::new_in(file.parent().unwrap_or(&file))?;
    draft.write_all(text.as_bytes())?;
    draft.as_file().sync_all()?;
    files::replace(&draft.into_temp_path().keep()?, &file)
}

const fn counts(row: &TransferRow) -> [usize; 6] {
    [row.copy, row.overwrite, row.delete, row.present, row.keep, row.skip]
}

fn row_as_json(row: &TransferRow) -> Value {
    let mut object = json!({"prefix": row.prefix, "kind": row.kind});
    for (column, count) in COLUMNS.into_iter().zip(counts(row)) {
        object[column] = count.into();
    }
    object
}

fn table(rows: &[TransferRow]) -> String {
    let mut text = String::new();
    let mut line = |kind: &str, cells: [String; 6], prefix: &str| {
        let cells = cells.map(|cell| format!("{cell:>10}")).concat();
        let _ = writeln!(text, "{}", format!("{kind:<12}{cells}  {prefix}").trim_end());
    };
    line("KIND", COLUMNS.map(str::to_uppercase), "PREFIX");
    for row in rows {
        line(&printable(&row.kind), counts(row).map(|it| it.to_string()), &printable(&row.prefix));
    }
    text
}
