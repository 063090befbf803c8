//! The modules of a crate with their items, names and imports, without the tests.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use proc_macro2::{TokenStream, TokenTree};
use syn::ext::IdentExt as _;
use syn::visit::{self, Visit};

use super::root;

/// A path of modules below a crate: empty for the crate itself.
pub(crate) type ModulePath = Vec<String>;

/// The beginning of the name of another crate in a tree.
const GRAFT: &str = "leasehold_";

/// Whether a module belongs to [another crate](Tree::graft).
fn is_grafted(path: &ModulePath) -> bool {
    path.first().is_some_and(|first| first.starts_with(GRAFT))
}

pub(crate) struct Tree {
    /// The folder of the crate, as in `crates/core`.
    pub(crate) folder: String,
    pub(crate) modules: BTreeMap<ModulePath, Module>,
}

#[derive(Default)]
pub(crate) struct Module {
    /// The path of the module that has the text. A module in braces has none of its own.
    pub(crate) owner: ModulePath,
    pub(crate) items: Vec<syn::Item>,
    pub(crate) imports: Vec<Import>,
}

/// A name that a module takes from elsewhere.
pub(crate) struct Import {
    pub(crate) name: String,
    pub(crate) path: Vec<String>,
    pub(crate) is_public: bool,
    /// Whether it is visible outside of its module, so that it may be there only for others.
    is_passed_on: bool,
}

/// The module that defines a name, and the name. `None` stands for the module itself.
pub(crate) type Definition = (ModulePath, Option<String>);

impl Tree {
    /// Reads a crate: `crates/NAME`.
    pub(crate) fn read(name: &str) -> Self {
        let folder = format!("crates/{name}");
        let source = root().join(&folder).join("src");
        let first = ["lib.rs", "main.rs"].map(|file| source.join(file));
        let first = first.into_iter().find(|file| file.exists()).expect("a crate has a root");
        let mut tree = Self { folder, modules: BTreeMap::new() };
        tree.add_file(&Vec::new(), &first, &source);
        tree
    }

    /// Adds the library in `crates/NAME` as a private module, so that its re-exports are found.
    pub(crate) fn graft(&mut self, name: &str) {
        let source = root().join("crates").join(name).join("src");
        let module = format!("{GRAFT}{}", name.rsplit('/').next().unwrap_or(name));
        self.add_file(&vec![module], &source.join("lib.rs"), &source);
    }

    /// Adds a file, whose modules are in the folder `below`.
    fn add_file(&mut self, path: &ModulePath, file: &Path, below: &Path) {
        self.add(path.clone(), path, items_of(file), below);
    }

    fn add(&mut self, path: ModulePath, owner: &ModulePath, items: Vec<syn::Item>, below: &Path) {
        let mut module = Module { owner: owner.clone(), ..Module::default() };
        for item in items {
            match item {
                _ if is_for_tests(&item) => {}
                syn::Item::Mod(inner) => {
                    let name = plain(&inner.ident);
                    let folder = below.join(&name);
                    let child = [path.as_slice(), std::slice::from_ref(&name)].concat();
                    if let Some((_, items)) = inner.content.clone() {
                        self.add(child, owner, items, &folder);
                    } else {
                        let own = [below.join(format!("{name}.rs")), folder.join("mod.rs")];
                        let own = own.into_iter().chain(backends(&inner).map(|it| below.join(it)));
                        let files: Vec<_> = own.filter(|file| file.exists()).collect();
                        assert!(!files.is_empty(), "{name} has no file");
                        let items = files.iter().flat_map(|file| items_of(file)).collect();
                        self.add(child.clone(), &child, items, &folder);
                    }
                    module.items.push(syn::Item::Mod(syn::ItemMod { content: None, ..inner }));
                }
                syn::Item::Macro(called) if called.mac.path.is_ident("built_in") => {
                    module.imports.extend(built_in(&called.mac.tokens));
                }
                syn::Item::Use(import) => {
                    let is_public = matches!(import.vis, syn::Visibility::Public(_))
                        && !is_hidden(&import.attrs);
                    let is_passed_on = !matches!(import.vis, syn::Visibility::Inherited);
                    leaves(&import.tree, &[], &mut |name, path| {
                        module.imports.push(Import { name, path, is_public, is_passed_on });
                    });
                }
                item => module.items.push(item),
            }
        }
        self.modules.insert(path, module);
    }

    /// Finds the definition of `path`, as `module` sees it. `None` for a name of another crate.
    pub(crate) fn resolve(&self, module: &ModulePath, path: &[String]) -> Option<Definition> {
        self.find(module, path, 0)
    }

    fn find(&self, module: &ModulePath, path: &[String], depth: u8) -> Option<Definition> {
        let (first, mut rest) = path.split_first()?;
        let mut at = match first.as_str() {
            "crate" => module[..usize::from(is_grafted(module))].to_vec(),
            other if other.starts_with(GRAFT) && self.modules.contains_key(&path[..1]) => {
                path[..1].to_vec()
            }
            "self" => module.clone(),
            "super" => module.split_last()?.1.to_vec(),
            _ => {
                rest = path;
                module.clone()
            }
        };
        while let Some((next, after)) = rest.split_first() {
            if next == "super" {
                at.pop()?;
                rest = after;
                continue;
            }
            let child = [at.as_slice(), std::slice::from_ref(next)].concat();
            if self.modules.contains_key(&child) {
                (at, rest) = (child, after);
                continue;
            }
            let here = self.modules.get(&at)?;
            if here.items.iter().any(|item| name_of(item).is_some_and(|name| name == *next)) {
                return Some((at, Some(next.clone())));
            }
            let import = here.imports.iter().find(|import| import.name == *next)?;
            // Two names of other crates can import each other.
            let path = [import.path.as_slice(), after].concat();
            return if depth < 9 { self.find(&at, &path, depth + 1) } else { None };
        }
        Some((at, None))
    }

    /// The modules whose definitions a module uses, each with the path as it stands there.
    pub(crate) fn uses(&self, path: &ModulePath) -> BTreeSet<(ModulePath, String)> {
        let module = &self.modules[path];
        let mut names = Paths(Vec::new());
        module.items.iter().for_each(|item| names.visit_item(item));
        let imports = module.imports.iter().filter(|import| !import.is_passed_on);
        names.0.extend(imports.map(|import| import.path.clone()));
        let found = names.0.into_iter().filter_map(|used| {
            let definition = self.resolve(path, &used)?;
            // A single name that is a module is a variable with the same name.
            let is_variable = definition.1.is_none() && used.len() == 1;
            (!is_variable).then(|| (definition.0, used.join("::")))
        });
        found.collect()
    }
}

fn items_of(file: &Path) -> Vec<syn::Item> {
    let text = std::fs::read_to_string(file).expect("it can be read");
    syn::parse_file(&text).expect("the compiler reads it too").items
}

/// The files of a module that has one for each system: `#[cfg_attr(windows, path = "FILE")]`.
fn backends(module: &syn::ItemMod) -> impl Iterator<Item = String> {
    let lists = module.attrs.iter().filter_map(|attribute| attribute.meta.require_list().ok());
    lists.filter_map(|list| {
        Some(list.tokens.to_string().split_once("path = ")?.1.trim_matches('"').to_owned())
    })
}

/// The re-exports of the lines `"FEATURE": MODULE = CRATE::TYPE [in API];` in the list of stores.
fn built_in(lines: &TokenStream) -> Vec<Import> {
    let tokens: Vec<_> = lines.clone().into_iter().collect();
    let import = |name: &String, path: &[String]| Import {
        name: name.clone(),
        path: path.to_vec(),
        is_public: true,
        is_passed_on: true,
    };
    let mut imports = Vec::new();
    for line in tokens.split(|token| token.to_string() == ";").filter(|line| !line.is_empty()) {
        let names = line.iter().filter(|token| matches!(token, TokenTree::Ident(_)));
        let names: Vec<_> = names.map(ToString::to_string).collect();
        let module: Vec<_> = [&names[1]].into_iter().chain(names.get(4)).cloned().collect();
        imports.push(import(&names[0], &module));
        imports.push(import(&names[2], &[&module, &names[2..3]].concat()));
    }
    imports
}

pub(crate) fn is_hidden(attributes: &[syn::Attribute]) -> bool {
    attributes.iter().any(|one| {
        one.path().is_ident("doc")
            && one.parse_args::<syn::Path>().is_ok_and(|what| what.is_ident("hidden"))
    })
}

/// Calls `found` with the name and the path of each import in a `use`.
fn leaves(tree: &syn::UseTree, before: &[String], found: &mut impl FnMut(String, Vec<String>)) {
    let with = |name: &syn::Ident| [before, &[plain(name)]].concat();
    match tree {
        syn::UseTree::Path(path) => leaves(&path.tree, &with(&path.ident), found),
        syn::UseTree::Group(group) => group.items.iter().for_each(|one| leaves(one, before, found)),
        syn::UseTree::Name(name) if name.ident == "self" => {
            found(before.last().cloned().unwrap_or_default(), before.to_vec());
        }
        syn::UseTree::Name(name) => found(plain(&name.ident), with(&name.ident)),
        syn::UseTree::Rename(name) if name.ident == "self" => {
            found(name.rename.to_string(), before.to_vec());
        }
        syn::UseTree::Rename(name) => found(name.rename.to_string(), with(&name.ident)),
        syn::UseTree::Glob(_) => found("*".to_owned(), before.to_vec()),
    }
}

/// Collects the paths in the code, also those in calls of macros.
struct Paths(Vec<Vec<String>>);

impl Paths {
    fn scan(&mut self, tokens: TokenStream) {
        let mut path: Vec<String> = Vec::new();
        let mut colons = 0;
        for token in tokens {
            match token {
                TokenTree::Punct(mark) if mark.as_char() == ':' => colons += 1,
                TokenTree::Ident(name) if colons == 2 => {
                    path.push(plain(&name));
                    colons = 0;
                }
                other => {
                    self.0.push(std::mem::take(&mut path));
                    colons = 0;
                    match other {
                        TokenTree::Ident(name) => path.push(plain(&name)),
                        TokenTree::Group(group) => self.scan(group.stream()),
                        _ => {}
                    }
                }
            }
        }
        self.0.push(path);
    }
}

impl<'ast> Visit<'ast> for Paths {
    fn visit_path(&mut self, path: &'ast syn::Path) {
        self.0.push(path.segments.iter().map(|segment| plain(&segment.ident)).collect());
        visit::visit_path(self, path);
    }

    fn visit_macro(&mut self, called: &'ast syn::Macro) {
        self.scan(called.tokens.clone());
    }

    fn visit_attribute(&mut self, _: &'ast syn::Attribute) {}

    fn visit_visibility(&mut self, _: &'ast syn::Visibility) {}
}

/// A name without the mark of a keyword: `break` for `r#break`.
fn plain(name: &syn::Ident) -> String {
    name.unraw().to_string()
}

/// The attributes of an item.
pub(crate) fn attributes(item: &syn::Item) -> &[syn::Attribute] {
    match item {
        syn::Item::Const(item) => &item.attrs,
        syn::Item::Enum(item) => &item.attrs,
        syn::Item::Fn(item) => &item.attrs,
        syn::Item::Impl(item) => &item.attrs,
        syn::Item::Macro(item) => &item.attrs,
        syn::Item::Mod(item) => &item.attrs,
        syn::Item::Static(item) => &item.attrs,
        syn::Item::Struct(item) => &item.attrs,
        syn::Item::Trait(item) => &item.attrs,
        syn::Item::Type(item) => &item.attrs,
        syn::Item::Use(item) => &item.attrs,
        _ => &[],
    }
}

/// The name that an item defines.
pub(crate) fn name_of(item: &syn::Item) -> Option<String> {
    let name = match item {
        syn::Item::Const(item) => &item.ident,
        syn::Item::Enum(item) => &item.ident,
        syn::Item::Fn(item) => &item.sig.ident,
        syn::Item::Macro(item) => item.ident.as_ref()?,
        syn::Item::Static(item) => &item.ident,
        syn::Item::Struct(item) => &item.ident,
        syn::Item::Trait(item) => &item.ident,
        syn::Item::Type(item) => &item.ident,
        _ => return None,
    };
    Some(plain(name))
}

/// Whether an item exists only in tests: `#[cfg(test)]`, `#[cfg(doctest)]`.
fn is_for_tests(item: &syn::Item) -> bool {
    attributes(item).iter().any(|attribute| {
        let condition = attribute.path().is_ident("cfg").then(|| attribute.parse_args());
        let condition: Option<syn::Path> = condition.and_then(Result::ok);
        condition.is_some_and(|path| path.is_ident("test") || path.is_ident("doctest"))
    })
}
