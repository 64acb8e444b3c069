//! Finds out which module of a crate uses which other module, with re-exports resolved. Test code does not count.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

use syn::punctuated::Punctuated;
use syn::visit::{self, Visit};
use syn::{Attribute, Expr, Item, Token, UseTree, Visibility};

/// The segments of a path. The root module of a crate has none.
type Segments = Vec<String>;

/// What a path in the source refers to.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Import {
    /// The module of the same crate that defines the item.
    Module(Segments),
    /// A path that begins with the name of another crate, or with a name of the prelude.
    External(Segments),
}

#[derive(Default)]
struct Module {
    file: PathBuf,
    /// The items that the module defines.
    items: BTreeSet<String>,
    /// The names that `use` declares, with their paths.
    aliases: BTreeMap<String, Segments>,
    /// The paths of `use path::*`.
    globs: Vec<Segments>,
    /// Each path in the module's code.
    paths: BTreeSet<Segments>,
}

/// The modules of a library or a program.
pub struct Library(BTreeMap<Segments, Module>);

impl Library {
    /// Reads `file`, which is a `lib.rs` or a `main.rs`, and all modules that it declares.
    pub fn read(file: &Path) -> Library {
        let mut library = Library(BTreeMap::new());
        library.read_file(&[], file, file.parent().unwrap());
        library
    }

    fn read_file(&mut self, name: &[String], file: &Path, folder: &Path) {
        let text = fs::read_to_string(file).unwrap_or_else(|e| panic!("{}: {e}", file.display()));
        let parsed = syn::parse_file(&text).unwrap_or_else(|e| panic!("{}: {e}", file.display()));
        self.read_items(name, file, folder, &parsed.items);
    }

    fn read_items(&mut self, name: &[String], file: &Path, folder: &Path, items: &[Item]) {
        let mut module = Module { file: file.to_owned(), ..Module::default() };
        for item in items.iter().filter(|item| !is_test(item)) {
            match item {
                Item::Mod(child) => {
                    let last = child.ident.to_string();
                    let (name, folder) = ([name, std::slice::from_ref(&last)].concat(), folder.join(&last));
                    let beside = folder.with_extension("rs");
                    match &child.content {
                        Some((_, items)) => self.read_items(&name, file, &folder, items),
                        None if beside.exists() => self.read_file(&name, &beside, &folder),
                        None => self.read_file(&name, &folder.join("mod.rs"), &folder),
                    }
                }
                // The root re-exports the other modules, which is no use of them.
                Item::Use(it) if name.is_empty() && !matches!(it.vis, Visibility::Inherited) => {
                    module.declare(&it.tree, Vec::new());
                }
                _ => {
                    module.items.extend(name_of(item));
                    module.visit_item(item);
                }
            }
        }
        self.0.insert(name.to_owned(), module);
    }

    /// Each module's name and file, with everything that it uses.
    pub fn imports(&self) -> impl Iterator<Item = (&Segments, &Path, BTreeSet<Import>)> {
        self.0.iter().map(|(name, module)| {
            (name, &*module.file, module.paths.iter().map(|path| self.resolve(name, path, 0)).collect())
        })
    }

    fn resolve(&self, from: &[String], path: &[String], depth: usize) -> Import {
        let mut current = from.to_owned();
        for (place, segment) in path.iter().enumerate() {
            let (module, rest) = (&self.0[&current], &path[place + 1..]);
            let child = [&current, std::slice::from_ref(segment)].concat();
            match segment.as_str() {
                "crate" => current.clear(),
                "super" => _ = current.pop(),
                "self" => {}
                // A function may have the name of its module, but only a module can be followed by more segments.
                _ if self.0.contains_key(&child) && !rest.is_empty() => current = child,
                _ if module.items.contains(segment) => break,
                _ if self.0.contains_key(&child) => current = child,
                // The limit ends the resolution of `use name;`, where `name` is another crate.
                _ if 8 < depth => return Import::External(path[place..].to_owned()),
                _ => {
                    if let Some(target) = module.aliases.get(segment) {
                        return self.resolve(&current, &[target, rest].concat(), depth + 1);
                    }
                    let through_glob = |glob: &Segments| {
                        let is_local = !matches!(glob[0].as_str(), "crate" | "super" | "self");
                        let is_child = self.0.contains_key(&[&current, &glob[..1]].concat());
                        let path = [glob, &path[place..]].concat();
                        (!is_local || is_child).then(|| self.resolve(&current, &path, depth + 1))
                    };
                    let mut found = module.globs.iter().filter_map(through_glob);
                    return found
                        .find(|it| matches!(it, Import::Module(_)))
                        .unwrap_or_else(|| Import::External(path[place..].to_owned()));
                }
            }
        }
        Import::Module(current)
    }

    /// Describes each import that is part of a circle among modules with the same parent. A module counts together with
    /// its submodules. A submodule may use the items of its parent, unless the parent is the root.
    pub fn circles(&self) -> Vec<String> {
        let mut edges: BTreeMap<(Segments, Segments), String> = BTreeMap::new();
        for (from, _, imports) in self.imports() {
            for import in imports {
                let Import::Module(to) = import else { continue };
                let shared = from.iter().zip(&to).take_while(|(a, b)| a == b).count();
                if *from != to && (shared == 0 || shared < from.len().min(to.len())) {
                    let sibling = |name: &Segments| name.iter().take(shared + 1).cloned().collect();
                    let text = || format!("{} uses {}", display(from), display(&to));
                    edges.entry((sibling(from), sibling(&to))).or_insert_with(text);
                }
            }
        }
        let leads_to = |start: &Segments, end: &Segments| {
            let (mut seen, mut open) = (BTreeSet::new(), vec![start]);
            while let Some(next) = open.pop() {
                let targets = edges.keys().filter(|(from, _)| from == next).map(|(_, to)| to);
                open.extend(targets.filter(|to| seen.insert(*to)));
            }
            seen.contains(end)
        };
        edges.iter().filter(|((from, to), _)| leads_to(to, from)).map(|(_, text)| text.clone()).collect()
    }
}

fn display(module: &[String]) -> String {
    if module.is_empty() { "the root".into() } else { module.join("::") }
}

impl Module {
    /// Records the names of a `use`, and returns their paths.
    fn declare(&mut self, tree: &UseTree, prefix: Segments) -> Vec<Segments> {
        let with = |ident: &syn::Ident| [prefix.clone(), vec![ident.to_string()]].concat();
        let (alias, path) = match tree {
            UseTree::Path(it) => return self.declare(&it.tree, with(&it.ident)),
            UseTree::Group(it) => {
                return it.items.iter().flat_map(|tree| self.declare(tree, prefix.clone())).collect();
            }
            UseTree::Glob(_) => {
                self.globs.push(prefix.clone());
                return vec![prefix];
            }
            UseTree::Name(it) if it.ident == "self" => (prefix.last().unwrap().clone(), prefix),
            UseTree::Name(it) => (it.ident.to_string(), with(&it.ident)),
            UseTree::Rename(it) => (it.rename.to_string(), with(&it.ident)),
        };
        self.aliases.insert(alias, path.clone());
        vec![path]
    }
}

impl<'ast> Visit<'ast> for Module {
    fn visit_item_use(&mut self, item: &'ast syn::ItemUse) {
        let paths = self.declare(&item.tree, Vec::new());
        self.paths.extend(paths);
    }

    fn visit_impl_item_fn(&mut self, item: &'ast syn::ImplItemFn) {
        if !item.attrs.iter().any(is_cfg_test) {
            visit::visit_impl_item_fn(self, item);
        }
    }

    fn visit_path(&mut self, path: &'ast syn::Path) {
        let segments: Segments = path.segments.iter().map(|segment| segment.ident.to_string()).collect();
        // A single word in lower case is a variable, or a function that a `use` has already named.
        if 1 < segments.len() || segments[0].starts_with(char::is_uppercase) {
            self.paths.insert(segments);
        }
        visit::visit_path(self, path);
    }

    fn visit_macro(&mut self, call: &'ast syn::Macro) {
        self.visit_path(&call.path);
        if let Ok(arguments) = call.parse_body_with(Punctuated::<Expr, Token![,]>::parse_terminated) {
            arguments.iter().for_each(|argument| self.visit_expr(argument));
        }
    }

    /// `pub(in crate::name)` and `pub(super)` use nothing.
    fn visit_visibility(&mut self, _: &'ast Visibility) {}
}

fn is_cfg_test(attribute: &Attribute) -> bool {
    let condition = attribute.meta.require_list().map(|list| list.tokens.to_string()).unwrap_or_default();
    attribute.path().is_ident("cfg") && matches!(condition.as_str(), "test" | "doctest")
}

fn is_test(item: &Item) -> bool {
    let attributes = match item {
        Item::Const(it) => &it.attrs,
        Item::Fn(it) => &it.attrs,
        Item::Impl(it) => &it.attrs,
        Item::Mod(it) => &it.attrs,
        Item::Struct(it) => &it.attrs,
        Item::Use(it) => &it.attrs,
        _ => return false,
    };
    attributes.iter().any(is_cfg_test)
}

fn name_of(item: &Item) -> Option<String> {
    let name = match item {
        Item::Const(it) => &it.ident,
        Item::Enum(it) => &it.ident,
        Item::Fn(it) => &it.sig.ident,
        Item::Static(it) => &it.ident,
        Item::Struct(it) => &it.ident,
        Item::Trait(it) => &it.ident,
        Item::Type(it) => &it.ident,
        _ => return None,
    };
    Some(name.to_string())
}
