//! The links and the addresses in the pages.

use std::fs;
use std::process::Command;

use super::{assert_none, root, sources};

/// The tarball and the Debian package have the files that `tools/pages.sh` copies.
#[test]
fn each_link_in_the_packaged_pages_leads_to_a_file() {
    let to = tempfile::tempdir().expect("a folder can be made");
    let copied = Command::new(root().join("tools/pages.sh")).arg(to.path()).output();
    let copied = copied.expect("the script runs");
    assert!(copied.status.success(), "{}", String::from_utf8_lossy(&copied.stderr));
    let (mut links, mut breaches) = (0, Vec::new());
    for source in sources().iter().filter(|source| source.has_extension(&["md"])) {
        let page = to.path().join(&source.path);
        let Ok(text) = fs::read_to_string(&page) else { continue };
        let targets = text.split("](").skip(1).filter_map(|rest| rest.split([')', '#']).next());
        // The other targets are addresses, or paths in Rust.
        for target in targets.filter(|to| to.contains(['.', '/']) && !to.contains([':', ' '])) {
            links += 1;
            if !page.with_file_name(target).exists() {
                breaches.push(format!("{}: {target}", source.path));
            }
        }
    }
    assert!(links > 40, "only {links} links were found");
    assert_none(&breaches, "Link to a file of the repository.");
}

/// These names belong to others, or to nobody yet. `tools/release.sh` takes the project's address.
#[test]
fn no_file_names_an_address_that_is_not_ours() {
    let hosts = ["github.com/", "github:", "docs.rs/", "crates.io/crates/", "pypi.org/project/"];
    let addresses = hosts.map(|host| format!("{host}leasehold"));
    let mut breaches = Vec::new();
    for source in sources() {
        for (index, line) in source.text.lines().enumerate() {
            if addresses.iter().any(|address| line.contains(address)) {
                breaches.push(format!("{}:{}", source.path, index + 1));
            }
        }
    }
    assert_none(&breaches, "Name a file of the repository in its place.");
}

/// The benchmark writes the figures. The README repeats a few in bold.
#[test]
fn the_figures_of_the_readme_are_those_of_the_benchmark() {
    let read = |page| fs::read_to_string(root().join(page)).expect("it can be read");
    let (readme, figures) =
        (read("README.md"), read("docs/performance/figures.md").replace('≈', ""));
    let section =
        readme.split("\n## ").find(|part| part.starts_with("Speed\n")).expect("a section");
    let bold: Vec<_> = section.split("**").skip(1).step_by(2).collect();
    assert!(bold.len() >= 3, "{section}");
    let rows: Vec<_> = figures.lines().filter(|row| row.starts_with("| Redis |")).collect();
    let is_measured = |figure: &&str| rows.iter().any(|row| row.contains(&format!("| {figure} |")));
    let breaches: Vec<_> = bold.into_iter().filter(|it| !is_measured(it)).map(Into::into).collect();
    assert_none(&breaches, "Take the figures of README.md from docs/performance/figures.md.");
}

/// Each row of the first table about performance links to the files that have its figures. Java and
/// Go (`†`) have their own benchmarks, which write no file.
#[test]
fn the_overview_of_the_performance_has_measured_figures() {
    let folder = root().join("docs/performance");
    let read = |file: &str| fs::read_to_string(folder.join(file)).expect("it can be read");
    let page = read("README.md");
    let overview = page.split("\n## ").next().expect("a beginning");
    let (mut figures, mut breaches) = (0, Vec::new());
    for row in overview.lines().filter(|row| row.starts_with('|') && !row.contains('†')) {
        let files = row.split("](").skip(1).filter_map(|rest| rest.split(')').next());
        let measured: String = files.map(read).collect();
        let cells = row.split('|').map(|cell| cell.replace([' ', '*', '≈', ','], ""));
        for figure in cells.filter(|cell| cell.parse::<f64>().is_ok()) {
            figures += 1;
            if !measured.split([',', '\n']).any(|field| field == figure) {
                breaches.push(format!("{figure} in {row}"));
            }
        }
    }
    assert!(figures > 20, "{overview}");
    assert_none(&breaches, "Take the figures of a row from the CSV files that it links to.");
}
