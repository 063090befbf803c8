//! Chooses from `figures.md` the figures that the performance page and the README repeat.

use std::collections::HashMap;

use crate::delay::{FAR, NEAR};
use crate::processes::ADVISORY;
use crate::table::{Table, markdown};
use crate::tables::{durable, load, one_key, rivals};

const RATIO: &str = "ours ÷ theirs";

/// The cells of a row, by their columns.
type Cells<'a> = HashMap<&'static str, &'a str>;

/// The part of `figures.md` about a table, from its title on.
pub(crate) fn section<'a>(figures: &'a str, table: &Table) -> Option<&'a str> {
    figures.split("\n## ").find(|part| part.lines().next() == Some(table.title))
}

/// The rows of a table, without those of a measurement that failed.
fn rows<'a>(figures: &'a str, table: &Table) -> Vec<Cells<'a>> {
    let lines = section(figures, table).unwrap_or_default().lines();
    let lines = lines.filter(|line| line.starts_with("| ") && !line.ends_with("– |")).skip(1);
    let rows = lines.map(|line| line.trim_matches(['|', ' ']).split(" | ").collect::<Vec<_>>());
    // The page may have rows with other columns.
    let rows = rows.filter(|cells| cells.len() == table.columns.len());
    rows.map(|cells| table.columns.iter().copied().zip(cells).collect()).collect()
}

fn value(figure: &str) -> f64 {
    figure.replace(['≈', ','], "").parse().unwrap()
}

/// A row of the first table.
struct Line<'a> {
    load: String,
    cells: Cells<'a>,
    /// The ratio across a network, if that is measured.
    far: Option<&'a str>,
}

impl Line<'_> {
    fn lowest_ratio(&self) -> f64 {
        self.far.map_or(f64::INFINITY, value).min(value(self.cells[RATIO]))
    }

    fn row(&self) -> Vec<String> {
        let marked = |ratio: &str| {
            if value(ratio) < 1.0 { format!("**{ratio}**") } else { ratio.to_owned() }
        };
        let mut row = vec![self.load.clone()];
        row.extend(["from", "pairs/s", "compared with"].map(|it| self.cells[it].to_owned()));
        row.extend([marked(self.cells[RATIO]), self.far.map_or("–".to_owned(), marked)]);
        row
    }
}

fn lines_of_load<'a>(figures: &'a str, table: &Table) -> Vec<Line<'a>> {
    let all = rows(figures, table);
    let near = all.iter().filter(|cells| cells["network"] == NEAR);
    near.map(|cells| {
        let is_same = |other: &Cells| {
            ["from", "compared with", "callers"].iter().all(|it| other[it] == cells[it])
        };
        let far = all.iter().find(|other| other["network"] == FAR && is_same(other));
        let work = cells.get("load").unwrap_or(&"Redis, locks");
        let load = match cells["callers"] {
            "1" => format!("{work}, one caller"),
            callers => format!("{work}, {callers} callers"),
        };
        Line { load, cells: cells.clone(), far: far.map(|far| far[RATIO]) }
    })
    .collect()
}

fn lines_of_rivals(figures: &str) -> Vec<Line<'_>> {
    let all = rows(figures, &rivals::TABLE).into_iter();
    all.map(|cells| {
        let load = match cells["processes"] {
            "1" => format!("{}, one process, one key", cells["store"]),
            processes => format!("{}, {processes} processes, one key", cells["store"]),
        };
        Line { load, cells, far: None }
    })
    .collect()
}

/// The usual lines, and then the worst of the others.
fn choose(lines: Vec<Line<'_>>, is_usual: impl Fn(&Cells) -> bool) -> Vec<Line<'_>> {
    let (mut usual, others): (Vec<_>, Vec<_>) =
        lines.into_iter().partition(|line| is_usual(&line.cells));
    usual.extend(others.into_iter().min_by(|a, b| a.lowest_ratio().total_cmp(&b.lowest_ratio())));
    usual
}

/// The first table of the performance page. It has the lowest ratio of all tables.
pub(crate) fn first_table(figures: &str) -> String {
    let mut lines = Vec::new();
    for table in [&load::TABLE, &durable::TABLE] {
        lines.extend(choose(lines_of_load(figures, table), |cells| cells["callers"] != "1"));
    }
    lines.extend(choose(lines_of_rivals(figures), |cells| {
        cells["processes"] != "1" && cells["compared with"] == ADVISORY
    }));
    let columns = ["load", "from", "pairs a second", "compared with", RATIO, "the same over 1 ms"];
    markdown(&columns, &lines.iter().map(Line::row).collect::<Vec<_>>())
}

/// The list in the README.
pub(crate) fn headline(figures: &str) -> String {
    let mut lines = vec![
        "- 64 callers of one process each lock a new key and release it, again and again:"
            .to_owned(),
    ];
    let usual = lines_of_load(figures, &load::TABLE)
        .into_iter()
        .filter(|line| line.cells["callers"] == "64");
    for Line { cells, .. } in usual {
        let [from, pairs, ratio, peer] =
            ["from", "pairs/s", RATIO, "compared with"].map(|column| cells[column]);
        lines.push(format!(
            "  - {from}: **{pairs}** locks a second, or **{ratio}** times the speed of {peer}."
        ));
    }
    for cells in rows(figures, &one_key::TABLE).iter().filter(|cells| cells["store"] == "Redis") {
        lines.push(format!(
            "- 16 tasks that want one lock get **{}** grants a second, because the lock passes \
             between the tasks of a process.",
            cells["16 tasks of one process, grants/s"]
        ));
        lines.push(format!(
            "- A process that waits has the lock **{}** ms after another process released it.",
            cells["hand-off, median, ms"]
        ));
    }
    lines.join("\n") + "\n"
}
