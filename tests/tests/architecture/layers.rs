//! Which crates and modules may use each other.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

use crate::imports::{Import, Library};
use crate::product_lines::product_lines;
use crate::quoted;
use crate::tables::{section, table_of};
use crate::tree::{Crate, crate_of, crates, read, root, rust_files};

pub fn library(folder: &str) -> Library {
    Library::read(&root().join(folder).join("src/lib.rs"))
}

#[test]
fn each_crate_is_on_the_map() {
    for package in crates().into_iter().filter(Crate::is_product) {
        let (page, link) = match package.folder.strip_prefix("gc-cli/") {
            Some(folder) => ("gc-cli/README.md", folder),
            None => ("ARCHITECTURE.md", package.folder.as_str()),
        };
        assert!(read(page).contains(&format!("]({link})")), "{page} does not link to {}", package.name);
    }
}

#[test]
fn lower_layers_do_not_know_the_daemon() {
    let crates = crates();
    let pure: Vec<&str> =
        crates.iter().filter(|package| package.is_pure()).map(|package| &*package.name).collect();
    for package in &crates {
        let name = package.name.as_str();
        let allowed = match name {
            "gc-graph" | "gc-queue" | "gc-owners" => Vec::new(),
            "gc-client" => vec!["gc-api"],
            "gc-fixtures" => vec!["gc-api", "gc-read"],
            "gc-tests" => {
                [&pure[..], &["gc-client", "gc-fixtures", "gc-queue", "gc-threads", "gc-workers"]].concat()
            }
            "playground" => vec!["gc-client", "gc-graph", "gc-tests"],
            _ if package.is_pure() => pure.clone(),
            _ if package.is_product() => continue,
            // The suites test the programs from outside. But no benchmark can wait a week for a trash to fill.
            "suites" => vec!["gc-client", "gc-tests", "gc-threads", "gc-trash", "gc-trash-store"],
            _ => vec!["gc-client", "gc-tests", "gc-threads"],
        };
        for dependency in package.own_dependencies() {
            assert!(allowed.contains(&dependency.as_str()), "{name} must not depend on {dependency}");
        }
    }
}

#[test]
fn modules_form_no_import_circle() {
    let mut circles = Vec::new();
    for package in crates() {
        for file in package.root_files() {
            circles.extend(
                Library::read(&file).circles().iter().map(|import| format!("{}: {import}", package.name)),
            );
        }
    }
    assert!(circles.is_empty(), "these imports form circles; move what is shared down: {circles:#?}");
}

#[test]
fn folders_of_gc_restore_import_only_downwards() {
    let readme = read("gc-cli/decide/gc-restore/README.md");
    let folders: Vec<&str> =
        readme.lines().filter_map(|row| row.strip_prefix("| `")?.split('`').next()).collect();
    assert!(4 < folders.len(), "the table of folders is not where this test looks for it");
    // The files beside the folders are below all of them.
    let level = |module: &[String]| folders.iter().position(|it| module.first().is_some_and(|own| own == it));
    for (from, file, imports) in library("gc-cli/decide/gc-restore").imports() {
        for import in imports {
            let Import::Module(to) = import else { continue };
            let is_upwards = level(&to).is_some_and(|target| target < level(from).unwrap_or(folders.len()));
            assert!(!is_upwards, "{} imports {}", file.display(), to.join("::"));
        }
    }
}

#[test]
fn circles_are_found_through_re_exports() {
    let source = Path::new(env!("CARGO_TARGET_TMPDIR")).join("import-circles");
    fs::create_dir_all(&source).unwrap();
    let text = "
        pub use a::A;
        pub use b::inner::B;
        mod a { use crate::B; pub struct A(B); }
        mod b { pub mod inner { pub struct B; fn f() { format!(\"{}\", crate::A); } } }
        mod c { use super::{A, d::D}; pub struct C; }
        mod d { pub struct D; #[cfg(test)] mod tests { use crate::c::C; } }";
    fs::write(source.join("lib.rs"), text).unwrap();
    assert_eq!(Library::read(&source.join("lib.rs")).circles(), ["a uses b::inner", "b::inner uses a"]);
}

/// The folders of each row of the drawing in ARCHITECTURE.md, from the top.
fn layers() -> Vec<Vec<String>> {
    let tree = section("ARCHITECTURE.md", "The tree");
    let drawing = tree.split("```").nth(1).expect("a drawing of the layers");
    let folders_of =
        |row: &str| row.split("   ").next().unwrap().split_whitespace().map(String::from).collect();
    drawing.lines().skip(1).map(folders_of).collect()
}

#[test]
fn folders_import_only_downwards() {
    let layers = layers();
    let row_of = |package: &Crate| {
        layers
            .iter()
            .position(|row| row.iter().any(|folder| folder == package.top_folder()))
            .expect(&package.folder)
    };
    let products: Vec<Crate> = crates().into_iter().filter(Crate::is_product).collect();
    for package in &products {
        for name in package.own_dependencies() {
            let dependency = products.iter().find(|it| it.name == name).expect(&name);
            let is_inside = package.top_folder() == dependency.top_folder();
            assert!(is_inside || row_of(package) < row_of(dependency), "{} depends on {name}", package.name);
        }
    }
}

#[test]
fn packages_are_named_like_their_folders() {
    for Crate { name, folder, .. } in crates().into_iter().filter(Crate::is_product) {
        assert!(Path::new(&folder).ends_with(&name), "{name} is in {folder}");
    }
}

fn is_attempt_step(import: &Import) -> bool {
    matches!(import, Import::Module(path) if path.first().is_some_and(|it| it == "attempt_step"))
}

#[test]
fn no_decision_depends_on_reported_steps() {
    for (module, file, imports) in library("gc-core").imports() {
        let is_exempt = module.first().is_none_or(|it| it == "attempt_step");
        assert!(is_exempt || !imports.iter().any(is_attempt_step), "{} uses attempt_step", file.display());
    }
}

#[test]
fn r15_one_file_names_the_optional_crates() {
    let optional: Vec<Crate> =
        crates().into_iter().filter(|package| package.top_folder() == "extras").collect();
    for (file, source) in rust_files("gc-daemon/src") {
        for package in &optional {
            let is_named = source.contains(&format!("{}::", package.name.replace('-', "_")));
            assert!(!is_named || file == "gc-daemon/src/extras.rs", "{file} uses {}", package.name);
        }
    }
}

/// Whether an item of another crate schedules work or reports it. The sender of a request may name how the request has
/// ended.
fn schedules_or_reports(path: &[String]) -> bool {
    match path.iter().map(String::as_str).collect::<Vec<_>>()[..] {
        ["gc_fair", "RequestEnd", ..] => false,
        ["gc_fair" | "gc_queue" | "gc_telemetry" | "gc_threads" | "log", ..] => true,
        ["gc_core", "AttemptStep", ..] => true,
        _ => false,
    }
}

#[test]
fn audited_files_neither_schedule_nor_report() {
    let rows = table_of("docs/dev/audit.md", "One DELETE");
    let files: Vec<&str> = rows.iter().flat_map(|row| quoted(&row[0])).collect();
    assert!(files.contains(&"gc-graph/src/verdict.rs"), "the list of files has moved");
    let mut libraries = BTreeMap::new();
    for file in files {
        let library = libraries.entry(crate_of(file).folder).or_insert_with_key(|folder| library(folder));
        let (.., imports) = library.imports().find(|(_, path, _)| path.ends_with(file)).expect(file);
        for import in imports {
            let is_external = matches!(&import, Import::External(path) if schedules_or_reports(path));
            assert!(!is_external && !is_attempt_step(&import), "{file} must not use {import:?}");
        }
    }
}

#[test]
fn pure_crates_do_no_io() {
    let forbidden = [
        "Instant::now",
        "SystemTime",
        "std::thread",
        "std::net",
        "std::fs",
        "std::process",
        "log::",
        "println!",
        "Mutex",
        "RwLock",
    ];
    for Crate { name, folder, .. } in crates().into_iter().filter(Crate::is_pure) {
        for (file, source) in rust_files(&format!("{folder}/src")) {
            // Tests may use clocks and files.
            if file.contains("/tests") {
                continue;
            }
            for line in product_lines(&source) {
                for word in forbidden {
                    assert!(
                        !line.code.contains(word),
                        "{file}:{}: {name} must not touch {word}",
                        line.number
                    );
                }
            }
        }
    }
}

#[test]
fn audited_plans_are_pure_and_mutated() {
    let rows = table_of("gc-cli/README.md", "Auditing one write");
    let mutated = read("xtask/src/mutants.rs");
    for file in rows.iter().flat_map(|row| quoted(&row[0])) {
        let package = crate_of(file);
        let is_checked = package.is_pure() && mutated.contains(&format!("\"{}\"", package.folder));
        assert!(root().join(file).is_file() && (is_checked || file.contains("/driver/")), "{file}");
    }
}
