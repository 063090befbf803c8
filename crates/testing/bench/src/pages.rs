//! Writes the tables to `figures.md`, and their summaries to the manually maintained pages.

use std::path::Path;
use std::{fs, thread};

use crate::built::root;
use crate::overview::{self, section};
use crate::table::Sheet;
use crate::tables;

const INTRODUCTION: &str = "\
[Performance](README.md) explains the figures, and has the command that writes this page. A *pair*
is a lock and its release. Rates and their ratios are medians of several rounds, and `≈` marks a
ratio whose interquartile range is larger than its distance from 1.
";

/// A relative `folder` is resolved from the repository root. Tables without a sheet are left
/// unchanged, so that a failed table can be rerun on its own.
pub(crate) fn write(folder: &str, sheets: &[Sheet]) {
    let folder = root().join(folder);
    fs::create_dir_all(&folder).unwrap();
    let file = folder.join("figures.md");
    let before = fs::read_to_string(&file).unwrap_or_default();
    let (version, cores) = (env!("CARGO_PKG_VERSION"), thread::available_parallelism().unwrap());
    let model = processor().map(|name| format!(" ({name})")).unwrap_or_default();
    let origin = format!("These figures are for leasehold {version}, on {cores} cores{model}.");
    let mut parts = vec![format!("# Figures\n\n{origin}\n{INTRODUCTION}")];
    for table in tables::ALL {
        parts.extend(match sheets.iter().find(|sheet| sheet.table.name == table.name) {
            Some(sheet) => {
                Some(format!("{}\n\n{}\n\n{}", table.title, table.about, sheet.markdown()))
            }
            None => section(&before, table).map(str::to_owned),
        });
    }
    let figures = parts.join("\n## ");
    fs::write(file, &figures).unwrap();
    if folder == root().join("docs/performance") {
        let first_table = overview::first_table(&figures);
        replace(&folder.join("README.md"), &format!("{origin}\n\n{first_table}"));
        let headline = overview::headline(&figures);
        replace(&root().join("README.md"), &format!("{origin}\n\n{headline}"));
        if let Some(load) = overview::fleet_load(&figures) {
            replace(&root().join("docs/large-fleets.md"), &load);
        }
    }
}

/// The CPU model, if Linux reports it.
fn processor() -> Option<String> {
    let info = fs::read_to_string("/proc/cpuinfo").ok()?;
    let line = info.lines().find(|line| line.starts_with("model name"))?;
    Some(line.split_once(':')?.1.trim().replace("(R)", "").replace("(TM)", ""))
}

/// Replaces the text between a page's `figures` markers.
fn replace(page: &Path, text: &str) {
    const MARKERS: [&str; 2] = ["<!-- figures -->\n", "<!-- /figures -->\n"];
    let old = fs::read_to_string(page).unwrap();
    let [begin, end] = MARKERS.map(|mark| old.find(mark).expect("the page has both marks"));
    let new = format!("{}{}{text}\n{}", &old[..begin], MARKERS[0], &old[end..]);
    fs::write(page, new).unwrap();
}
