//! Collects benchmark results and formats them as Markdown tables.

use std::panic::AssertUnwindSafe;
use std::time::Duration;

use futures::future::{FutureExt as _, LocalBoxFuture};
use tokio::time::timeout;

use crate::effort::Effort;
use crate::subject::Subject;

/// The timeout for measuring one store or one language.
const MEASUREMENT_TIMEOUT: Duration = Duration::from_mins(5);

/// Defines a table's columns and how to measure its rows.
pub(crate) struct Table {
    /// The name that selects the table on the command line.
    pub(crate) name: &'static str,
    pub(crate) title: &'static str,
    /// The text between the title and the table.
    pub(crate) about: &'static str,
    pub(crate) columns: &'static [&'static str],
    /// The command-line names of the stores to measure.
    pub(crate) stores: &'static [&'static str],
    /// Measures one store and adds its rows.
    pub(crate) measure: for<'a> fn(&'a mut Sheet, &'a Subject, Effort) -> LocalBoxFuture<'a, ()>,
}

pub(crate) type Row = Vec<String>;

/// The rows measured so far for a table.
pub(crate) struct Sheet {
    pub(crate) table: &'static Table,
    rows: Vec<Row>,
    has_gaps: bool,
}

impl Sheet {
    pub(crate) fn new(table: &'static Table) -> Self {
        Self { table, rows: Vec::new(), has_gaps: false }
    }

    /// Adds the measured rows, with `first` in the first column. If the measurement fails or times
    /// out, adds a row that says so.
    pub(crate) async fn add(&mut self, first: &str, measuring: impl Future<Output = Vec<Row>>) {
        // Box the future, because it is large.
        match timeout(MEASUREMENT_TIMEOUT, AssertUnwindSafe(Box::pin(measuring)).catch_unwind())
            .await
        {
            Ok(Ok(rows)) => rows.into_iter().for_each(|rest| self.push(first, rest)),
            Ok(Err(_)) => self.add_gap(first, "failed"),
            Err(_) => self.add_gap(first, "not within 5 minutes"),
        }
    }

    pub(crate) fn add_gap(&mut self, first: &str, why: &str) {
        let mut rest = vec![why.to_owned()];
        rest.resize(self.table.columns.len() - 1, "–".to_owned());
        self.push(first, rest);
        self.has_gaps = true;
    }

    fn push(&mut self, first: &str, mut row: Row) {
        row.insert(0, first.to_owned());
        assert_eq!(row.len(), self.table.columns.len(), "{row:?}");
        self.rows.push(row);
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.rows.is_empty()
    }

    pub(crate) fn has_gaps(&self) -> bool {
        self.has_gaps
    }

    pub(crate) fn markdown(&self) -> String {
        markdown(self.table.columns, &self.rows)
    }
}

pub(crate) fn markdown(columns: &[&str], rows: &[Row]) -> String {
    let mut lines =
        vec![format!("| {} |", columns.join(" | ")), format!("|{}", "---|".repeat(columns.len()))];
    lines.extend(rows.iter().map(|row| format!("| {} |", row.join(" | "))));
    lines.join("\n") + "\n"
}

/// The median of the per-round ratios of our rate to theirs. It is marked with `≈` if its
/// interquartile range exceeds its distance from 1.
pub(crate) fn ratio(ours: &[f64], theirs: &[f64]) -> String {
    let mut each: Vec<f64> = ours.iter().zip(theirs).map(|(ours, theirs)| ours / theirs).collect();
    each.sort_unstable_by(f64::total_cmp);
    let [low, ratio, high] = [1, 2, 3].map(|quarters| each[each.len() * quarters / 4]);
    let mark = if high - low > (ratio - 1.0).abs() { "≈" } else { "" };
    format!("{mark}{}", show(ratio))
}

/// Formats a number with three significant digits: 0.641, 36.2, 353,000.
pub(crate) fn show(figure: f64) -> String {
    let text = format!("{figure:.2e}").parse::<f64>().unwrap().to_string();
    if text.contains('.') {
        return text;
    }
    let groups = text.as_bytes().rchunks(3).rev().map(String::from_utf8_lossy);
    groups.collect::<Vec<_>>().join(",")
}
