//! Selects the results from `figures.md` that other pages repeat or calculate with.

use std::collections::HashMap;

use crate::delay::{DELAYED_NETWORK, LOOPBACK};
use crate::processes::ADVISORY;
use crate::table::{Row, Table, markdown};
use crate::tables::{durable, gateway, load, rivals, server_time};

const RATIO: &str = "ours ÷ theirs";

/// A row's cells, keyed by column name.
type Cells<'a> = HashMap<&'static str, &'a str>;

/// Returns a table's section in `figures.md`, starting at its title.
pub(crate) fn section<'a>(figures: &'a str, table: &Table) -> Option<&'a str> {
    figures.split("\n## ").find(|part| part.lines().next() == Some(table.title))
}

/// Parses a table's rows, skipping failed measurements.
fn rows<'a>(figures: &'a str, table: &Table) -> Vec<Cells<'a>> {
    let lines = section(figures, table).unwrap_or_default().lines();
    let lines = lines.filter(|line| line.starts_with("| ") && !line.ends_with("– |")).skip(1);
    let rows = lines.map(|line| line.trim_matches(['|', ' ']).split(" | ").collect::<Vec<_>>());
    // Skip rows that were written with a different set of columns.
    let rows = rows.filter(|cells| cells.len() == table.columns.len());
    rows.map(|cells| table.columns.iter().copied().zip(cells).collect()).collect()
}

fn value(figure: &str) -> f64 {
    figure.replace(['≈', ','], "").parse().unwrap()
}

/// A row in the performance page's first table.
struct Line<'a> {
    load: String,
    cells: Cells<'a>,
    /// The ratio with added network latency, if it was measured.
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
    let near = all.iter().filter(|cells| cells["network"] == LOOPBACK);
    near.map(|cells| {
        let is_same = |other: &Cells| {
            ["from", "compared with", "callers"].iter().all(|it| other[it] == cells[it])
        };
        let far = all.iter().find(|other| other["network"] == DELAYED_NETWORK && is_same(other));
        let work = cells.get("load").unwrap_or(&"Redis, locks");
        let load = match cells["callers"] {
            "1" => format!("{work}, one caller"),
            callers => format!("{work}, {callers} callers"),
        };
        Line { load, cells: cells.clone(), far: far.map(|far| far[RATIO]) }
    })
    .collect()
}

fn lines_of_gateway(figures: &str) -> Vec<Line<'_>> {
    let mut all = rows(figures, &gateway::TABLE).into_iter();
    let busy = all.find(|cells| cells["requests"] == gateway::PLAIN && cells["callers"] == "64");
    let Some(busy) = busy else { return Vec::new() };
    let peers = [
        ("etcd's lock API", gateway::AGAINST_ETCD),
        ("two empty requests", gateway::AGAINST_EMPTY),
    ];
    Vec::from(peers.map(|(peer, column)| {
        let mut cells = busy.clone();
        cells.extend([("from", "HTTP"), ("compared with", peer), (RATIO, busy[column])]);
        Line { load: "gateway on Redis, 64 callers".to_owned(), cells, far: None }
    }))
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

/// Keeps the typical rows, followed by the worst of the rest.
fn choose(lines: Vec<Line<'_>>, is_usual: impl Fn(&Cells) -> bool) -> Vec<Line<'_>> {
    let (mut usual, others): (Vec<_>, Vec<_>) =
        lines.into_iter().partition(|line| is_usual(&line.cells));
    usual.extend(others.into_iter().min_by(|a, b| a.lowest_ratio().total_cmp(&b.lowest_ratio())));
    usual
}

/// The first table on the performance page. It includes the lowest ratio of all tables.
pub(crate) fn first_table(figures: &str) -> String {
    let mut lines = choose(lines_of_load(figures, &load::TABLE), |cells| {
        cells["callers"] != "1" && cells["from"] != load::OLD_NODE
    });
    lines.extend(lines_of_gateway(figures));
    lines.extend(choose(lines_of_load(figures, &durable::TABLE), |cells| {
        cells["callers"] != "1" && cells["compared with"] != durable::DURABLE_HOLDS
    }));
    lines.extend(choose(lines_of_rivals(figures), |cells| {
        cells["processes"] != "1" && cells["compared with"] == ADVISORY
    }));
    let columns = ["load", "from", "pairs a second", "compared with", RATIO, "the same over 1 ms"];
    markdown(&columns, &lines.iter().map(Line::row).collect::<Vec<_>>())
}

/// Rounds a figure to two significant digits, as in 14,000 and 0.50.
fn rounded(figure: &str) -> String {
    let scientific = format!("{:.1e}", value(figure));
    let exponent: i32 = scientific.split_once('e').unwrap().1.parse().unwrap();
    let decimals = usize::try_from(1 - exponent).unwrap_or(0);
    let mut text = format!("{:.decimals$}", value(&scientific));
    let whole = text.find('.').unwrap_or(text.len());
    for at in (1..whole).rev().filter(|at| (whole - at) % 3 == 0) {
        text.insert(at, ',');
    }
    text
}

/// Builds the README's table.
pub(crate) fn headline(figures: &str) -> String {
    let row = |workload: &str, cells: &Cells| {
        let [from, peer] = ["from", "compared with"].map(|column| cells[column].to_owned());
        vec![
            workload.to_owned(),
            from,
            rounded(cells["pairs/s"]),
            peer,
            rounded(cells[RATIO]) + "×",
        ]
    };
    let mut near = rows(figures, &load::TABLE);
    near.retain(|cells| cells["network"] == LOOPBACK);
    near.sort_by(|a, b| value(b[RATIO]).total_cmp(&value(a[RATIO])));
    let busy =
        near.iter().filter(|cells| cells["callers"] == "64" && cells["from"] != load::OLD_NODE);
    let mut lines: Vec<_> = busy.map(|cells| row("Redis, 64 callers", cells)).collect();
    let slowest = near.iter().rfind(|cells| cells["callers"] == "1");
    lines.extend(slowest.map(|cells| row("Redis, 1 caller", cells)));
    for cells in rows(figures, &rivals::TABLE) {
        if cells["processes"] == "8" && cells["compared with"] == ADVISORY {
            lines.push(row("PostgreSQL, 8 processes on one key", &cells));
        }
    }
    markdown(&["workload", "client", "locks per second", "compared with", "relative speed"], &lines)
}

/// Calculates the server cores that the fleet in `docs/large-fleets.md` needs. Its 100,000
/// processes each renew every 9 s, and each of its million keys is acquired once a minute.
pub(crate) fn fleet_load(figures: &str) -> Option<String> {
    let all = rows(figures, &server_time::TABLE);
    let cores = |store: &str| {
        let cells = all.iter().find(|cells| cells["store"] == store)?;
        let renewals = value(cells[server_time::RENEWAL]) * 100.0 / 9.0;
        let pairs = value(cells[server_time::PAIR]) * 1000.0 / 60.0;
        Some([renewals, pairs, renewals + pairs])
    };
    let (redis, postgres) = (cores("Redis")?, cores("PostgreSQL")?);
    let loads = [
        ("renewals (every 9 s per process, on average)", "11,100"),
        ("acquire and release pairs", "16,700"),
        ("together", "27,800"),
    ];
    let row = |(at, (load, rate)): (usize, (&str, &str))| {
        let [redis, postgres] = [redis[at], postgres[at]].map(|cores| format!("{cores:.1}"));
        vec![load.to_owned(), rate.to_owned(), redis, postgres]
    };
    let lines: Vec<Row> = loads.into_iter().enumerate().map(row).collect();
    let table = markdown(&["load", "per second", "Redis cores", "PostgreSQL cores"], &lines);
    Some(format!("{table}\nEach of the 16 Redis servers uses {:.1} of a core.\n", redis[2] / 16.0))
}
