//! A name has one meaning: it stands for one type in a crate.

use std::collections::{BTreeMap, BTreeSet};

use super::tree::{Tree, name_of};
use super::{assert_none, crates};

/// The names that stand for two types of a crate, and why.
const DOUBLES: &[(&str, &str)] = &[
    ("Fault", "public: `chaos::Fault` of a call, and `turmoil::Fault` of a fleet"),
    ("Hold", "public as `fence::etcd::Hold`; in the session, the hold of a task"),
];

/// The modules that define each type name of a crate.
fn types(tree: &Tree) -> BTreeMap<String, BTreeSet<String>> {
    let mut types: BTreeMap<_, BTreeSet<String>> = BTreeMap::new();
    // The blocking client has the same types as the async client.
    let modules =
        tree.modules.iter().filter(|(path, _)| path.first().is_none_or(|it| it != "blocking"));
    for (path, module) in modules {
        for item in &module.items {
            let is_type = matches!(
                item,
                syn::Item::Struct(_)
                    | syn::Item::Enum(_)
                    | syn::Item::Trait(_)
                    | syn::Item::Type(_)
            );
            if let Some(name) = name_of(item).filter(|_| is_type) {
                types.entry(name).or_default().insert(path.join("::"));
            }
        }
    }
    types
}

#[test]
fn a_type_name_stands_for_one_type() {
    let (mut breaches, mut known) = (Vec::new(), BTreeSet::new());
    for krate in crates::all() {
        let tree = Tree::read(&krate);
        for (name, modules) in types(&tree).into_iter().filter(|(_, found)| found.len() > 1) {
            if DOUBLES.iter().any(|(double, _)| *double == name) {
                known.insert(name);
            } else {
                let modules = modules.into_iter().collect::<Vec<_>>().join(", ");
                breaches.push(format!("crates/{krate}: {name} in {modules}"));
            }
        }
    }
    let idle = DOUBLES.iter().filter(|(name, _)| !known.contains(*name));
    breaches.extend(idle.map(|(name, _)| format!("{name} is in DOUBLES and stands for one type")));
    assert_none(
        &breaches,
        "Name each type after the thing that it is: `SessionState` and `LinkState`, not `State`.",
    );
}
