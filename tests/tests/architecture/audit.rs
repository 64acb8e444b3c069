//! Checks that ARCHITECTURE.md leads an auditor to every write of gc-daemon.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::process::Command;

use crate::imports::{Import, Library};
use crate::product_lines::product_lines;
use crate::quoted;
use crate::tables::{section, table, tables};
use crate::tree::{crates_of_daemon, read, root};

const WRITES: &str = "Every write of gc-daemon";
const ONE_DELETE: &str = "Auditing one DELETE";

/// A file that is compiled into gc-daemon.
struct Source {
    /// Relative to the root.
    path: PathBuf,
    imports: BTreeSet<Import>,
}

fn sources_of_daemon() -> Vec<Source> {
    let mut sources: Vec<Source> = Vec::new();
    for first_file in crates_of_daemon().iter().flat_map(|package| package.root_files()) {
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
    let tables = tables(&section("ARCHITECTURE.md", WRITES));
    let [writes, passing_on] = &tables[..] else { panic!("\"{WRITES}\" must have two tables") };
    let senders =
        writes.iter().flat_map(|row| quoted(&row[2])).map(|file| Path::new("crates/run").join(file));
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
    calls_send || product_lines(&read(&source.path)).iter().any(|line| has_writer(line.code))
}

#[test]
fn only_listed_files_of_gc_daemon_can_write() {
    let mut sources = sources_of_daemon();
    // gc-client defines the `Writer`, and the crates that do no I/O cannot name it.
    sources.retain(|source| source.path.starts_with("crates/run") || source.path.starts_with("gc-daemon"));
    let writers: BTreeSet<PathBuf> =
        sources.into_iter().filter(can_write).map(|source| source.path).collect();
    let listed = listed_writers();
    let differences: Vec<&PathBuf> = writers.symmetric_difference(&listed).collect();
    assert!(differences.is_empty(), "\"{WRITES}\" in ARCHITECTURE.md is wrong about {differences:?}");
}

/// The files and folders that the tables under a heading of ARCHITECTURE.md name.
fn audited_paths(heading: &str) -> BTreeSet<PathBuf> {
    let cells: Vec<String> = tables(&section("ARCHITECTURE.md", heading)).concat().concat();
    let paths = cells.iter().flat_map(|cell| quoted(cell)).filter(|text| text.contains("/src"));
    let mut found = BTreeSet::new();
    for path in paths {
        let places = [PathBuf::from(path), Path::new("crates/run").join(path)];
        let existing = places.into_iter().find(|place| root().join(place).exists());
        found.insert(existing.unwrap_or_else(|| panic!("ARCHITECTURE.md: there is no {path}")));
    }
    found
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
fn dependency_tree() -> String {
    let mut tree = Command::new(env!("CARGO"));
    tree.args(["tree", "--offline", "--package=gc-daemon", "--edges=normal,no-proc-macro"]);
    tree.args(["--prefix=depth", "--no-dedupe"]);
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
    let headings = [ONE_DELETE, WRITES, "How an Orphan deletion ends", "What the decisions rely on"];
    let all_writes = headings.into_iter().flat_map(audited_paths).collect();
    let everything = BTreeSet::from([PathBuf::new()]);
    let scopes = [audited_paths(ONE_DELETE), all_writes, everything];
    let rows = table("The size of an audit");
    assert_eq!(rows.len(), scopes.len());

    let sources = sources_of_daemon();
    let tree = dependency_tree();
    let mut outdated = Vec::new();
    for (row, scope) in rows.iter().zip(scopes) {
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
    assert!(outdated.is_empty(), "correct ARCHITECTURE.md: {outdated:#?}");
}
