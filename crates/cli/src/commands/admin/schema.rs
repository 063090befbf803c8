//! `leasehold schema`: prints the SQL that creates or upgrades the PostgreSQL tables.

use leasehold::stores::postgres;

use crate::args::SchemaArgs;
use crate::exit::{self, Outcome};
use crate::output::Output;

pub(crate) fn schema(args: &SchemaArgs, output: Output) -> exit::Result {
    output.print(&postgres::setup_sql(&args.schema, &args.grant)?)?;
    Ok(Outcome::OK)
}
