//! `leasehold reshard`: changes the servers of a sharded store.

use leasehold::stores;

use crate::args::Common;
use crate::config::settings::{Flags, Settings};
use crate::exit::{self, Failure, Outcome};
use crate::output::Output;

pub(crate) async fn reshard(common: &Common, output: Output) -> exit::Result {
    let settings = Settings::load_and_warn(common, Flags::default())?;
    let shards = stores::shards_with(&settings.store.value, settings.provider().as_ref());
    let shards = shards.map_err(|error| settings.with_origins(error))?;
    let adopting = tokio::time::timeout(settings.ttl.value, shards.adopt()).await;
    let gone = adopting.map_err(|_| {
        let message =
            format!("some stores did not respond within {:?}. Try again", settings.ttl.value);
        Failure::new(exit::UNAVAILABLE, message)
    })??;
    output.note(format_args!(
        "all clients must now use {shards}. Within a minute, clients with a different shard: URL \
         stop taking new locks there. Clients that connect to a single server directly are not \
         detected, so stop them"
    ));
    for store in gone {
        output.warn(format_args!(
            "{store} is no longer a shard, but clients with the old configuration still use it. \
             Stop those clients"
        ));
    }
    Ok(Outcome::OK)
}
