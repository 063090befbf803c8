//! `leasehold pipe`: manages locks for the parent process over stdin and stdout.

use leasehold_binding::Problem;
use leasehold_binding::pipe::ConfiguredStore;
use leasehold_binding::stdio::serve_parent;

use crate::args::Common;
use crate::config::settings::{Flags, Settings};
use crate::exit::{self, Outcome};
use crate::output::Output;

pub(crate) async fn pipe(common: &Common, output: Output) -> exit::Result {
    let default_store = || match Settings::checked(common, Flags::default()) {
        Ok(settings) => {
            Ok(ConfiguredStore { credentials: settings.provider(), url: settings.store.value })
        }
        Err(failure) => Err(Problem::invalid(failure.message)),
    };
    Ok(Outcome::Code(serve_parent(default_store, |note| output.note(note)).await?))
}
