//! `leasehold ls`: the keys that somebody holds or waits for.

use serde::Serialize;

use super::{found_nothing, inspect, plain_client};
use crate::args::{Common, LsArgs};
use crate::exit::{self, Outcome};
use crate::output::{Output, printable};

/// The output of `--json` for each key. The field names are part of the interface.
#[derive(Serialize)]
struct Listed<'a> {
    key: &'a str,
}

pub(crate) async fn ls(args: &LsArgs, common: &Common, output: Output) -> exit::Result {
    let client = plain_client(common)?;
    let store = client.store();
    let name = store.to_string();
    let mut keys = store.keys(&args.prefix).await?;
    keys.retain(|key| !leasehold::WaitGraph::is_notice_key(key));
    if keys.is_empty() && !args.json {
        output.note(found_nothing("lock of leasehold", &args.prefix, store.as_ref()));
    }
    for key in keys {
        if Output::reader_is_gone() {
            break;
        }
        let shown = key.as_str();
        match (args.long, args.json) {
            (false, false) => output.print(&format!("{}\n", printable(shown)))?,
            (false, true) => output.json(&Listed { key: shown })?,
            (true, json) => {
                let head = inspect::look(store.as_ref(), &key, json).await?;
                if json {
                    output.json(&inspect::LineOutput::new(shown, &name, &head.line))?;
                } else {
                    output.print(&inspect::human(shown, &name, &head))?;
                }
            }
        }
    }
    Ok(Outcome::OK)
}
