//! `leasehold reshard`: changes the servers of a sharded store.

use leasehold::stores;
use leasehold_operations::process_environment;

use crate::args::{Common, ReshardArgs};
use crate::config::settings::{Flags, Settings};
use crate::exit::{self, Outcome};
use crate::output::Output;

pub(crate) async fn reshard(args: &ReshardArgs, common: &Common, output: Output) -> exit::Result {
    let settings = Settings::load_and_warn(common, Flags::default())?;
    let provider = settings.provider();
    let shards = stores::shards_with(&settings.store.value, provider.as_ref());
    let shards = shards.map_err(|error| settings.with_origins(error))?;
    let variable = || process_environment("LEASEHOLD_OLD_STORE")?.into_string().ok();
    let old = args.from.clone().or_else(variable).map(|url| {
        let url = format!("shard:{}", url.trim().trim_start_matches("shard:"));
        stores::shards_with(&url, provider.as_ref().filter(|_| !stores::has_password(&url)))
    });
    let old = old.transpose()?;
    let gone = Box::pin(shards.adopt_from(old.as_ref(), args.abandon_removed)).await?;
    output.note(format_args!("all clients must now use {shards}"));
    for store in gone {
        output.note(format_args!("{store} is no longer a shard, so you can shut it down"));
    }
    Ok(Outcome::OK)
}
