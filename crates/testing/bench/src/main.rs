//! Benchmarks locking in each language and on each store, and compares it with other projects.
//!
//! After the build described in `docs/performance/README.md`, `cargo bench -p leasehold-bench`
//! prints the tables as Markdown. After `--`, pass store names (`redis etcd`) or table names
//! (`load rivals`) to select them, `--quick` for a smoke test, or `--write DIR` to also write the
//! tables into the pages in that directory. `cargo test --all-targets` is the same as `--quick`.
//!
//! Compare ratios rather than absolute numbers, because machines differ and a shared machine varies
//! from minute to minute. The competitors alternate in each round, and each ratio is the median
//! over all rounds. The benchmark starts its own servers, one store at a time.

mod built;
mod callers;
mod cpu;
mod delay;
mod effort;
mod gateway;
mod hand_off;
mod http;
mod overview;
mod pages;
mod partner;
mod peers;
mod processes;
mod subject;
mod table;
mod tables;
mod turn;
mod worker;

use std::panic::{AssertUnwindSafe, catch_unwind};

use self::effort::Effort;
use self::table::{Sheet, Table};

fn main() {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    if hand_off::is_waiter() {
        return runtime.block_on(hand_off::wait_and_tell());
    }
    if processes::is_member() {
        return runtime.block_on(processes::take_part());
    }
    let (mut is_bench, mut is_quick, mut folder, mut wanted) = (false, false, None, Vec::new());
    let mut arguments = std::env::args().skip(1);
    while let Some(argument) = arguments.next() {
        match argument.as_str() {
            // `cargo bench` adds this, and `cargo test` does not.
            "--bench" => is_bench = true,
            // cargo-nextest uses this to list tests, and there are none.
            "--list" => return,
            "--quick" => is_quick = true,
            "--write" => folder = Some(arguments.next().expect("--write needs a folder")),
            _ => wanted.push(argument),
        }
    }
    let effort = if is_bench && !is_quick { Effort::Full } else { Effort::Quick };
    if cfg!(debug_assertions) {
        eprintln!("This build is not optimised. For figures, run: cargo bench -p leasehold-bench");
    }
    let is_store = |word: &String| subject::ALL.iter().any(|(name, _)| name == word);
    let (stores, names): (Vec<_>, Vec<_>) = wanted.into_iter().partition(is_store);
    let chosen = tables::ALL.into_iter().filter(|table| is_wanted(&names, table.name));
    let mut sheets: Vec<Sheet> = chosen.map(Sheet::new).collect();
    for (name, start) in subject::ALL {
        let is_measured = |table: &Table| table.stores.contains(&name);
        if !is_wanted(&stores, name) || !sheets.iter().any(|sheet| is_measured(sheet.table)) {
            continue;
        }
        // One failing store must not lose the other stores' results.
        let subject = catch_unwind(start).ok();
        for sheet in sheets.iter_mut().filter(|sheet| is_measured(sheet.table)) {
            eprintln!("Measuring the table {} on {name}", sheet.table.name);
            let measure = sheet.table.measure;
            // A table may start more servers, which can fail too.
            let has_run = subject.as_ref().is_some_and(|subject| {
                let run = AssertUnwindSafe(|| runtime.block_on(measure(sheet, subject, effort)));
                catch_unwind(run).is_ok()
            });
            if !has_run {
                sheet.add_gap(name, "did not start");
            }
        }
    }
    sheets.retain(|sheet| !sheet.is_empty());
    for sheet in &sheets {
        print!("\n{}:\n\n{}", sheet.table.title, sheet.markdown());
    }
    if let Some(folder) = folder {
        pages::write(&folder, &sheets);
    }
    assert!(!sheets.iter().any(Sheet::has_gaps), "a measurement failed: see its row");
}

/// An empty filter matches everything.
fn is_wanted(names: &[String], name: &str) -> bool {
    names.is_empty() || names.iter().any(|wanted| wanted == name)
}
