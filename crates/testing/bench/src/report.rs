//! Prints the tables, and writes them into a folder with their plots.

use std::panic::AssertUnwindSafe;
use std::path::{Path, PathBuf};
use std::time::Duration;
use std::{array, fs, slice};

use futures::future::FutureExt as _;
use tokio::time::timeout;

use crate::effort::Effort;
use crate::plot;
use crate::subject::{Start, Subject};
use crate::table::{Cell, Table};

/// How long a store may take for a table.
const LIMIT: Duration = Duration::from_mins(5);
const TOO_LONG: &str = "not within 5 minutes";

const HEAD: &str = concat!(
    "# Figures

`cargo bench -p leasehold-bench -- --write docs/performance` wrote this page for leasehold ",
    env!("CARGO_PKG_VERSION"),
    ".
[Performance](README.md) explains the figures. A *pair* is a lock and its release. A ratio is the
median of several rounds, and `≈` marks a ratio that differs more from round to round than from 1.
Each table has a CSV file with its figures, and with the least and the greatest value of each ratio.
"
);

/// The tables that the page shows. For the others it has only a link to their CSV file.
const SHOWN: &[&str] = &["one-task", "network", "hot-key", "keys", "hand-off", "linger", "others"];

/// The tables so far.
pub(crate) struct Report {
    folder: Option<PathBuf>,
    /// The names of the tables to make. If there are none, all tables are made.
    wanted: Vec<String>,
    /// The page with the main tables. People write the README of the folder.
    page: String,
    /// The list of the other tables, at the end of the page.
    links: String,
    /// Whether a store has no figures in a table, because it failed or took too long.
    pub(crate) has_gaps: bool,
}

impl Report {
    /// A relative folder begins at the root of the repository: cargo runs a benchmark in the folder
    /// of its crate.
    pub(crate) fn new(folder: Option<String>, wanted: Vec<String>) -> Self {
        let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../..");
        let folder = folder.map(|folder| root.join(folder));
        if let Some(folder) = &folder {
            fs::create_dir_all(folder).unwrap();
        }
        Self { folder, wanted, page: HEAD.to_owned(), links: String::new(), has_gaps: false }
    }

    /// Measures the stores one after the other, and shows their table. A store that fails or takes
    /// too long gets a row that says so, and a new server for the next table.
    pub(crate) async fn add<const N: usize>(
        &mut self,
        subjects: &mut [(Start, Subject)],
        effort: Effort,
        measure: impl AsyncFn(&mut [Subject], Effort) -> Table<N>,
    ) {
        // Without a store, the table has its title and its columns. The futures are large, so they
        // are on the heap.
        let nothing: &mut [Subject] = &mut [];
        let mut table = measure(nothing, effort).boxed_local().await;
        if !self.wanted.is_empty() && !self.wanted.iter().any(|name| name == table.name) {
            return;
        }
        for (start, subject) in subjects {
            let name = subject.name;
            let measuring = measure(slice::from_mut(subject), effort).boxed_local();
            let gap = match timeout(LIMIT, AssertUnwindSafe(measuring).catch_unwind()).await {
                Ok(Ok(measured)) => {
                    table.rows.extend(measured.rows);
                    continue;
                }
                Ok(Err(_)) => "failed",
                Err(_) => TOO_LONG,
            };
            self.has_gaps = true;
            table.rows.push(array::from_fn(|column| match column {
                0 => name.into(),
                1 => gap.into(),
                _ => Cell::Figure(None),
            }));
            // The old server may be dead, or a raw driver may have stopped between two requests.
            let pairs = subject.pairs;
            *subject = start().await;
            subject.pairs = pairs;
        }
        self.show(&table);
    }

    /// Shows a table that starts its own servers.
    pub(crate) async fn add_alone<const N: usize>(
        &mut self,
        name: &str,
        measure: impl Future<Output = Table<N>>,
    ) {
        if self.wanted.is_empty() || self.wanted.iter().any(|wanted| wanted == name) {
            self.show(&measure.boxed_local().await);
        }
    }

    fn show<const N: usize>(&mut self, table: &Table<N>) {
        let Table { name, title, .. } = table;
        if table.rows.is_empty() {
            return;
        }
        let text = table.markdown();
        print!("\n{title}:\n\n{text}");
        let Some(folder) = &self.folder else { return };
        fs::write(folder.join(format!("{name}.csv")), table.csv()).unwrap();
        if let Some(plot) = &table.plot {
            let svg = plot::draw(table, plot).unwrap();
            fs::write(folder.join(format!("{name}.svg")), svg).unwrap();
        }
        let (part, added) = if SHOWN.contains(name) {
            (&mut self.page, format!("\n## {title}\n\n{text}\n[CSV]({name}.csv)\n"))
        } else {
            (&mut self.links, format!("- [{title}]({name}.csv)\n"))
        };
        part.push_str(&added);
        let page = format!("{}\n## More tables\n\n{}", self.page, self.links);
        fs::write(folder.join("figures.md"), page).unwrap();
    }
}
