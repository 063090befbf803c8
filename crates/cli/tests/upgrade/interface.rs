//! Today's verbs, flags, variables, exit codes, JSON fields, routes and clients have all that each
//! release had. The test `tidy` does the same for the API in Rust, and `tools/client-api.sh` for
//! Java and Go.

use std::path::Path;

use super::listing::{self, Lines};
use super::owed::run;
use super::{releases, text};
use crate::lab::{LEASEHOLD, Lab};

/// The differences that a caller of the release would notice.
fn breaks(released: &Lines, today: &Lines) -> Vec<String> {
    // A field that was null may have a type today.
    let is_there = |line: &String| {
        let typed = format!("{line}: ");
        today.contains(line) || today.iter().any(|now| now.starts_with(&typed))
    };
    let gone = released.iter().filter(|line| !is_there(line));
    // The callers of a release do not send a new field.
    let is_demanded = |line: &&String| {
        let Some((schema, _)) = line.split_once(" required = ") else { return false };
        let name = schema.split(' ').nth(1).unwrap_or_default();
        let sent = format!("/{name}\"");
        schema.starts_with("schema ")
            && released.iter().any(|line| line.contains(" requestBody ") && line.ends_with(&sent))
    };
    let demanded = today.difference(released).filter(is_demanded);
    gone.map(|line| format!("- {line}")).chain(demanded.map(|line| format!("+ {line}"))).collect()
}

/// Whether a flag that left the help is still accepted.
fn is_hidden_flag(gone: &str) -> bool {
    let Some(flag) = gone.strip_prefix("- flag ") else { return false };
    let flag = flag.replacen("* ", "", 1);
    match flag.strip_suffix(" VALUE") {
        Some(flag) => run(&Lab::new(), flag, None).stderr.contains("a value is required"),
        None => run(&Lab::new(), &format!("{flag} --help"), None).code == Some(0),
    }
}

fn lines(text: &str) -> Lines {
    text.lines().map(str::to_owned).collect()
}

#[test]
fn the_interface_has_all_that_each_release_had() {
    let checkout = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..");
    let today = listing::of(LEASEHOLD.as_ref(), &checkout);
    for release in releases() {
        let mut released = lines(&text(&release.join("interface.txt")));
        released.retain(|line| !line.starts_with("java ") && !line.starts_with("go "));
        assert!(released.len() > 100, "{release:?} has no listing");
        let known = std::fs::read_to_string(release.join("contradicted.txt")).unwrap_or_default();
        let mut breaks = breaks(&released, &today);
        breaks.retain(|line| !known.lines().any(|known| known == line) && !is_hidden_flag(line));
        let advice = "Released programs rely on this. Add and deprecate; do not rename or remove.";
        assert!(breaks.is_empty(), "{release:?}:\n{}\n{advice}", breaks.join("\n"));
    }
}

#[test]
fn a_removal_or_a_change_breaks_and_an_addition_does_not() {
    let route = "route /x post requestBody $ref = \"#/components/schemas/Ask\"";
    let released = format!("flag run --try\njson ls .key: string\njson ls .left\n{route}");
    let breaks = |today: String| breaks(&lines(&released), &lines(&today));
    assert!(breaks(format!("{released}\nflag run --new")).is_empty());
    assert!(breaks(format!("{released}\nschema Answer required = \"new\"")).is_empty());
    assert!(breaks(released.replace(".left", ".left: number")).is_empty());
    assert_eq!(breaks(released.replace("--try", "--try VALUE")), ["- flag run --try"]);
    assert_eq!(breaks(released.replace("string", "number")), ["- json ls .key: string"]);
    let demands = "schema Ask required = \"new\"";
    assert_eq!(breaks(format!("{released}\n{demands}")), [format!("+ {demands}")]);
}
