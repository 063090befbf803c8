//! `leasehold man`: generates the man pages from the clap definitions.

use std::io;
use std::path::Path;

use clap::Command;
use clap_mangen::Man;

use crate::args;
use crate::exit::{self, Failure, Outcome};
use crate::output::Output;

pub(crate) fn man(verb: Option<&str>, dir: Option<&Path>, output: Output) -> exit::Result {
    let program = program();
    if let Some(dir) = dir {
        let written =
            std::fs::create_dir_all(dir).and_then(|()| write_pages(&program, "leasehold", dir));
        return written.map(|()| Outcome::OK).map_err(|error| {
            let dir = dir.display();
            let message =
                format!("cannot write to {dir}: {error}. Choose a different directory with --dir");
            Failure::new(exit::USAGE, message)
        });
    }
    let chosen = match verb {
        None => Some(&program),
        Some(name) => program.get_subcommands().find(|verb| verb.get_name() == name),
    };
    let Some(chosen) = chosen else {
        let message =
            format!("unknown subcommand {:?}. See leasehold --help", verb.unwrap_or_default());
        return Err(Failure::new(exit::USAGE, message));
    };
    output.print(&page(chosen.clone())?)?;
    Ok(Outcome::OK)
}

/// Builds the clap command, with subcommands named `leasehold-VERB` like their pages.
fn program() -> Command {
    // `clap_mangen` omits the text of options that are hidden from the short help.
    let mut program = args::command()
        .after_long_help(args::help::all_topics())
        .disable_help_subcommand(true)
        .mut_subcommands(|verb| verb.mut_args(|option| option.hide_short_help(false)));
    // This propagates the global options to each subcommand.
    program.build();
    program
}

fn page(mut command: Command) -> io::Result<String> {
    // `clap_mangen`'s synopsis omits the `--` before CMD.
    let usage = command.render_usage().to_string();
    let synopsis = usage.trim_start_matches("Usage: ").to_owned();
    let source = concat!("leasehold ", env!("CARGO_PKG_VERSION"));
    let mut page = Vec::new();
    Man::new(command.override_usage(synopsis)).source(source).render(&mut page)?;
    // Turn off hyphenation, because readers copy paths and variable names.
    let begin = ".SH NAME\n";
    let page = String::from_utf8_lossy(&page).replacen(begin, &format!(".nh\n.ad l\n{begin}"), 1);
    Ok(hang_rows(&page))
}

/// Gives each indented list or table row a hanging indent, so that a long row does not wrap to the
/// left margin.
fn hang_rows(page: &str) -> String {
    let mut hung = Vec::new();
    // The column at which the current row's continuation lines start.
    let mut column = None;
    for line in page.lines() {
        let row = line.trim_start_matches(' ');
        let indent = line.len() - row.len();
        if indent == 0 {
            let is_after_rows = column.take().is_some();
            hung.push(if is_after_rows { after_rows(line) } else { line.to_owned() });
        } else if column == Some(indent) {
            // The zero-width `\&` keeps a leading dot from being read as a roff request.
            hung.push(format!(r"\&{row}"));
        } else {
            if column.is_none() {
                hung.push(".PD 0".to_owned());
            }
            let rest = indent + width_of_head(row);
            hung.push(format!(".HP {rest}\n\\&{line}"));
            column = Some(rest);
        }
    }
    hung.join("\n") + "\n"
}

/// The width of a row before its last cell, or of the dash for a list item.
fn width_of_head(row: &str) -> usize {
    let shown = row.replace(r"\*(Aq", "'").replace(r"\-", "-");
    shown.rfind("  ").map_or(0, |gap| shown[..gap].chars().count()) + 2
}

/// Formats the line after a block of rows. `.PD` restores the spacing that the rows turned off.
fn after_rows(line: &str) -> String {
    match line.chars().next() {
        None => ".PD\n.PP".to_owned(),
        Some('.') => format!(".PD\n{line}"),
        Some(_) => format!(".PP\n.PD\n{line}"),
    }
}

fn write_pages(command: &Command, name: &str, dir: &Path) -> io::Result<()> {
    for verb in command.get_subcommands().filter(|verb| verb.get_name() != "help") {
        write_pages(verb, &format!("{name}-{}", verb.get_name()), dir)?;
    }
    std::fs::write(dir.join(format!("{name}.1")), page(command.clone())?)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_rest_of_a_long_row_begins_below_its_text() {
        let page = r"Codes:
  2       it\*(Aqs bad
          news
  \- a list

Variables:
  HOLDER\*(AqS  name  a text
Others are free.
.SH VERSION
";
        let hung = r"Codes:
.PD 0
.HP 10
\&  2       it\*(Aqs bad
\&news
.HP 4
\&  \- a list
.PD
.PP
Variables:
.PD 0
.HP 18
\&  HOLDER\*(AqS  name  a text
.PP
.PD
Others are free.
.SH VERSION
";
        assert_eq!(hang_rows(page), hung);
    }
}
