//! Checks that ARCHITECTURE.md and docs/dev/audit.md lead an auditor to every write of gc-daemon.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::process::Command;

use crate::imports::{Import, Library};
use crate::product_lines::product_lines;
use crate::quoted;
use crate::tables::{section, table_of, tables};
use crate::tree::{Crate, crates, read, root};

const WRITES: &str = "Every write of gc-daemon";
const GUIDE: &str = "docs/dev/audit.md";
const ALL_FEATURES: &str = "--all-features";
const NO_FEATURES: &str = "--no-default-features";

/// A file that is compiled into gc-daemon.
struct Source {
    /// Relative to the root.
    path: PathBuf,
    imports: BTreeSet<Import>,
}

/// The crates of this repository in the output of [`dependency_tree`].
fn own_crates(tree: &str) -> Vec<Crate> {
    let mut linked = crates();
    linked.retain(|package| tree.contains(&format!("({})", root().join(&package.folder).display())));
    linked
}

fn sources_of(tree: &str) -> Vec<Source> {
    let mut sources: Vec<Source> = Vec::new();
    for first_file in own_crates(tree).iter().flat_map(|package| package.root_files()) {
        for (_, file, imports) in Library::read(&first_file).imports() {
            let path = file.strip_prefix(root()).unwrap().to_owned();
            // One file can have several modules.
            match sources.iter_mut().find(|source| source.path == path) {
                Some(source) => source.imports.extend(imports),
                None => sources.push(Source { path, imports: imports.into_iter().collect() }),
            }
        }
    }
    sources
}

/// The files under "Sent by", and those that only pass a `Writer` on.
fn listed_writers() -> BTreeSet<PathBuf> {
    let writes = table_of("ARCHITECTURE.md", WRITES);
    let passing_on = table_of(GUIDE, "Who has a Writer");
    let senders = writes.iter().flat_map(|row| quoted(&row[2])).map(PathBuf::from);
    let others = passing_on.iter().flat_map(|row| quoted(&row[0])).map(PathBuf::from);
    senders.chain(others).collect()
}

/// Whether a line names the type `Writer`, creates one, or takes that of the controllers' `Context`.
fn has_writer(code: &str) -> bool {
    // The trash has a module `writer`, for its files.
    let code = code.replace("mod writer", "").replace("::writer::", "");
    let outside_strings = code.split('"').step_by(2);
    let mut words = outside_strings.flat_map(|text| text.split(|c: char| !c.is_alphanumeric() && c != '_'));
    words.any(|word| ["Writer", "leader_writer", "writer"].contains(&word))
}

fn can_write(source: &Source) -> bool {
    let calls_send = source.path.starts_with("run/gc-controllers")
        && source.imports.contains(&Import::Module(vec!["send".to_owned()]));
    let imports_send = source.imports.iter().any(|import| match import {
        Import::External(path) => {
            matches!(&path[..], [from, name, ..] if from == "gc_controllers" && name.starts_with("send"))
        }
        Import::Module(_) => false,
    });
    calls_send || imports_send || product_lines(&read(&source.path)).iter().any(|line| has_writer(line.code))
}

#[test]
fn only_listed_files_of_gc_daemon_can_write() {
    let mut sources = sources_of(&dependency_tree(ALL_FEATURES));
    // gc-client defines the `Writer`, and the crates that do no I/O cannot name it.
    sources
        .retain(|source| ["extras", "gc-daemon", "run"].iter().any(|folder| source.path.starts_with(folder)));
    let writers: BTreeSet<PathBuf> =
        sources.into_iter().filter(can_write).map(|source| source.path).collect();
    let listed = listed_writers();
    let differences: Vec<&PathBuf> = writers.symmetric_difference(&listed).collect();
    assert!(
        differences.is_empty(),
        "\"{WRITES}\" in ARCHITECTURE.md or {GUIDE} is wrong about {differences:?}"
    );
}

/// The files and folders that the tables under a heading name.
fn named_paths(file: &str, heading: &str) -> BTreeSet<PathBuf> {
    let cells: Vec<String> = tables(&section(file, heading)).concat().concat();
    cells
        .iter()
        .flat_map(|cell| quoted(cell))
        .filter(|text| text.contains("/src"))
        .map(PathBuf::from)
        .collect()
}

#[test]
fn named_paths_exist() {
    for (file, heading) in [
        ("ARCHITECTURE.md", "How an event leads to a deletion"),
        ("ARCHITECTURE.md", WRITES),
        (GUIDE, "One DELETE"),
        (GUIDE, "How an Orphan deletion ends"),
    ] {
        for path in named_paths(file, heading) {
            assert!(root().join(&path).exists(), "{file}: there is no {}", path.display());
        }
    }
}

#[test]
fn r15_collector_alone_links_no_optional_crate() {
    let linked = own_crates(&dependency_tree(NO_FEATURES));
    assert!(linked.iter().any(|package| package.name == "gc-core"));
    for package in linked {
        assert_ne!(package.top_folder(), "extras", "gc-daemon always links {}", package.name);
    }
}

/// The third-party crates that gc-daemon links on Linux because of the crates in `used`.
fn third_party_crates(used: &BTreeSet<String>, tree: &str) -> BTreeSet<String> {
    let mut crates = BTreeSet::new();
    // The depth of the used crate whose dependencies are being read.
    let mut used_depth = None;
    for line in tree.lines() {
        let (depth, rest) = line.split_at(line.find(|c: char| !c.is_ascii_digit()).unwrap());
        let depth: usize = depth.parse().unwrap();
        let name = rest.split(' ').next().unwrap().replace('-', "_");
        used_depth.take_if(|used_depth| depth <= *used_depth);
        if used_depth.is_none() && used.contains(&name) && !name.starts_with("gc_") {
            used_depth = Some(depth);
        }
        if used_depth.is_some() {
            crates.insert(name);
        }
    }
    crates
}

/// Each line has the depth and the name of a crate. Macros and build scripts are not linked.
fn dependency_tree(features: &str) -> String {
    let mut tree = Command::new(env!("CARGO"));
    tree.args(["tree", "--offline", "--package=gc-daemon", "--edges=normal,no-proc-macro"]);
    tree.args(["--prefix=depth", "--no-dedupe", features]);
    let output = tree.output().expect("cargo runs");
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).expect("cargo prints UTF-8")
}

fn first_segments(source: &Source) -> impl Iterator<Item = String> {
    source.imports.iter().filter_map(|import| match import {
        Import::External(path) => path.first().cloned(),
        Import::Module(_) => None,
    })
}

#[test]
fn size_of_an_audit_is_documented() {
    let everything = || BTreeSet::from([PathBuf::new()]);
    let scopes = [
        (named_paths(GUIDE, "One DELETE"), NO_FEATURES),
        (everything(), NO_FEATURES),
        (everything(), ALL_FEATURES),
    ];
    let rows = table_of(GUIDE, "The size of an audit");
    assert_eq!(rows.len(), scopes.len());

    let mut outdated = Vec::new();
    for (row, (scope, features)) in rows.iter().zip(scopes) {
        let tree = dependency_tree(features);
        let sources = sources_of(&tree);
        let files: Vec<&Source> =
            sources.iter().filter(|source| scope.iter().any(|path| source.path.starts_with(path))).collect();
        let lines: usize = files.iter().map(|source| product_lines(&read(&source.path)).len()).sum();
        let used = files.iter().copied().flat_map(first_segments).collect();
        let crates = Vec::from_iter(third_party_crates(&used, &tree));
        println!("{}: {lines} lines in {} files", row[0], files.len());
        println!("  {} third-party crates: {}", crates.len(), crates.join(" "));
        for (cell, measured) in [(&row[1], lines), (&row[2], crates.len())] {
            let documented: usize = cell.replace(',', "").parse().unwrap();
            if measured / 10 < documented.abs_diff(measured) {
                outdated.push(format!("{}: {measured}, not {cell}", row[0]));
            }
        }
    }
    assert!(outdated.is_empty(), "correct {GUIDE}: {outdated:#?}");
}
