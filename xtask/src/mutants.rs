//! `cargo xtask mutants`: runs cargo-mutants on the crates that decide what is deleted, and compares the surviving
//! mutants with the list in `docs/dev/mutants.md`.
//!
//! Each mutant is first tested with the fast tests of its own crate, which `.cargo/mutants.toml` selects. The surviving
//! mutants are tested again with all tests of the crate, of gc-tests (the simulation), and of gc-client and gc-cli,
//! which test `gc_api` and the plans of the plugin.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;
use std::process::Command;

use crate::workspace::{self, cargo};

/// `cargo xtask mutants`
#[derive(clap::Args, Debug)]
pub struct Mutants {
    /// Only this crate; may be given several times
    #[arg(long = "crate", value_name = "NAME")]
    only: Vec<String>,
    /// Arguments for `cargo mutants` itself, for example `--file gc-core/src/collect/delete.rs` or `--jobs 4`
    #[arg(last = true, value_name = "ARGUMENT")]
    args: Vec<String>,
}

/// The crates in which a bug can delete the wrong object or leave garbage behind, with their folders.
const CRATES: [(&str, &str); 22] = [
    ("gc-queue", "gc-queue"),
    ("gc-api", "gc-api"),
    ("gc-election", "gc-core/crates/gc-election"),
    ("gc-fair", "gc-core/crates/gc-fair"),
    ("gc-namespaces", "extras/namespaces/gc-namespaces"),
    ("gc-ttl", "gc-core/crates/gc-ttl"),
    ("gc-protection", "extras/protection/gc-protection"),
    ("gc-edit", "gc-cli/decide/gc-edit"),
    ("gc-assess", "gc-cli/decide/gc-assess"),
    ("gc-claims", "gc-cli/decide/gc-claims"),
    ("gc-print", "gc-cli/decide/gc-print"),
    ("gc-read", "gc-cli/decide/gc-read"),
    ("gc-fence", "gc-cli/decide/gc-fence"),
    ("gc-uninstall", "gc-cli/decide/gc-uninstall"),
    ("gc-restore", "gc-cli/decide/gc-restore"),
    ("gc-undo", "gc-cli/decide/gc-undo"),
    ("gc-loss", "gc-core/crates/gc-loss"),
    ("gc-volumes", "extras/shared/gc-volumes"),
    ("gc-trash", "extras/trash/gc-trash"),
    ("gc-retain", "extras/trash/gc-retain"),
    ("gc-core", "gc-core"),
    ("gc-graph", "gc-graph"),
];
/// The file that lists the known surviving mutants, each with a reason.
const LIST: &str = "docs/dev/mutants.md";
/// The minimum share of a crate's mutants that the tests must catch. Mutants that do not compile are not counted.
const CAUGHT_MIN: f64 = 0.95;
/// The timeout of a crate's fast tests. They take a second or two, unless a mutant causes an endless loop.
const FAST_TIMEOUT_S: &str = "20";
/// A mutant can put an endless loop into a constant, and the compiler then never ends.
const BUILD_TIMEOUT_S: &str = "600";
/// The timeout of the full test run for a mutant that has survived the fast tests. The simulation takes about half a
/// minute.
const SLOW_TIMEOUT_S: &str = "300";
/// The number of proptest cases in the fast tests. A few are enough, because most mutants are easy to detect.
const FAST_PROPTEST_CASES: &str = "32";

/// Runs cargo-mutants on each crate and prints the results. Returns whether the tests catch enough mutants and every
/// survivor is listed in `docs/dev/mutants.md`.
pub fn run(flags: &Mutants) -> Result<bool, String> {
    if !workspace::run(cargo(&["mutants", "--version"]))?.success() {
        return Err(
            "cargo-mutants is not installed; this does it: cargo install --locked cargo-mutants@27.1.0"
                .into(),
        );
    }
    let listed = listed(&lines(&workspace::root().join(LIST))?);
    let all = CRATES.map(|(name, _)| name.to_owned());
    let crates = if flags.only.is_empty() { all.to_vec() } else { flags.only.clone() };
    let mut is_good = true;
    for name in &crates {
        let (viable, missed) = test(name, &flags.args)?;
        let share = 1.0 - missed.len() as f64 / viable.max(1) as f64;
        println!("{name}: the tests detect {:.1} % of {viable} mutants", share * 100.0);
        let mut found: BTreeMap<String, Vec<String>> = BTreeMap::new();
        for mutant in missed {
            found.entry(without_place(&mutant)).or_default().push(mutant);
        }
        for (description, mutants) in &found {
            if listed.get(description).copied().unwrap_or_default() < mutants.len() {
                println!("not in {LIST}: {}", mutants.join("\n  or "));
                is_good = false;
            }
        }
        if flags.args.is_empty()
            && let Some((_, folder)) = CRATES.iter().find(|(known, _)| known == name)
        {
            let of_crate = listed.keys().filter(|description| description.starts_with(&format!("{folder}/")));
            for description in of_crate.filter(|description| !found.contains_key(*description)) {
                println!("the tests detect it now, so remove it from {LIST}: {description}");
            }
        }
        is_good &= CAUGHT_MIN <= share;
    }
    Ok(is_good)
}

/// Tests the mutants of one crate. Returns the number of mutants that compile, and the surviving mutants.
fn test(name: &str, args: &[String]) -> Result<(usize, Vec<String>), String> {
    let out = workspace::root().join("target/mutants").join(name);
    let mut fast = mutants(name, &out)?;
    fast.args(["--build-timeout", BUILD_TIMEOUT_S]);
    fast.args(["--timeout", FAST_TIMEOUT_S]).args(args).env("PROPTEST_CASES", FAST_PROPTEST_CASES);
    finish(fast)?;
    // A mutant that makes the tests time out counts as detected.
    let detected = |out: &Path| -> Result<Vec<String>, String> {
        let results = out.join("mutants.out");
        Ok([lines(&results.join("caught.txt"))?, lines(&results.join("timeout.txt"))?].concat())
    };
    let mut missed = lines(&out.join("mutants.out/missed.txt"))?;
    let viable = detected(&out)?.len() + missed.len();
    if !missed.is_empty() {
        let out = out.join("survivors");
        let mut slow = mutants(name, &out)?;
        slow.args(["--no-config", "--cap-lints", "true", "--timeout", SLOW_TIMEOUT_S]);
        slow.args(["--test-package", package(name), "--test-package", "gc-tests"]);
        slow.args([
            "--test-package",
            "gc-client",
            "--test-package",
            "gc-cli",
            "--test-package",
            "gc-decisions",
        ]);
        slow.args(["--cargo-arg=--lib", "--cargo-arg=--tests"]);
        slow.args(missed.iter().map(|mutant| format!("--re=^{}$", escaped(mutant))));
        finish(slow)?;
        let detected = detected(&out)?;
        missed.retain(|mutant| !detected.contains(mutant));
    }
    Ok((viable, missed))
}

/// The Cargo package name of a crate.
fn package(name: &str) -> &str {
    if name == "gc-core" { "gc-decisions" } else { name }
}

fn mutants(name: &str, out: &Path) -> Result<Command, String> {
    fs::create_dir_all(out).map_err(|error| format!("cannot create {}: {error}", out.display()))?;
    let mut command = cargo(&["mutants", "--package", package(name), "--output"]);
    // cargo-mutants builds a copy of the source tree, which needs its own target directory.
    command.arg(out).env_remove("CARGO_TARGET_DIR");
    // Each mutant changes one function, and nobody reads the smallest input that detects it.
    command.env("CARGO_INCREMENTAL", "1").env("PROPTEST_MAX_SHRINK_ITERS", "0");
    Ok(command)
}

fn finish(command: Command) -> Result<(), String> {
    let status = workspace::run(command)?;
    // cargo-mutants exits with 2 if some mutants survived, and with 3 if some tests timed out. Both are normal results
    // here.
    match status.code() {
        Some(0 | 2 | 3) => Ok(()),
        _ => Err(format!("cargo mutants ended with {status}")),
    }
}

fn lines(path: &Path) -> Result<Vec<String>, String> {
    let text =
        fs::read_to_string(path).map_err(|error| format!("cannot read {}: {error}", path.display()))?;
    Ok(text.lines().map(Into::into).collect())
}

/// Parses `docs/dev/mutants.md`, and returns the number of listed mutants per description. A list item has the form
/// ``- `FILE: DESCRIPTION`: reason``, or ``- 2 × `…`: reason`` if two mutants have the same description. Items have no
/// line numbers, so they stay valid when the code moves.
fn listed(lines: &[String]) -> BTreeMap<String, usize> {
    let item = |line: &String| {
        let (count, rest) = line.strip_prefix("- ")?.split_once('`')?;
        let (description, _) = rest.split_once("`: ")?;
        Some((description.to_owned(), count.trim_end_matches([' ', '×']).parse().unwrap_or(1)))
    };
    lines.iter().filter_map(item).collect()
}

/// Removes the line and column numbers from a mutant's name, such as `src/file.rs:47:20: replace …`.
fn without_place(mutant: &str) -> String {
    let Some((place, what)) = mutant.split_once(": ") else { return mutant.to_owned() };
    format!("{}: {what}", place.split(':').next().unwrap_or(place))
}

/// Escapes the regex metacharacters in `text`. Escaping all punctuation would be wrong: `\<` means the start of a word.
fn escaped(text: &str) -> String {
    let mut escaped = String::new();
    for character in text.chars() {
        if r"\.+*?()|[]{}^$#&-~".contains(character) {
            escaped.push('\\');
        }
        escaped.push(character);
    }
    escaped
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_crate_is_in_its_folder() {
        for (name, folder) in CRATES {
            let manifest = lines(&workspace::root().join(folder).join("Cargo.toml")).unwrap();
            assert!(manifest.contains(&format!("name = \"{}\"", package(name))), "{folder} is not {name}");
        }
    }

    #[test]
    fn undetected_mutants_are_compared_with_the_list() {
        let lines =
            ["- `a.rs: replace || with && in one`: why", "- 2 × `b.rs: delete ! in two`: why", "text"];
        let listed = listed(&lines.map(str::to_owned));
        assert_eq!(listed["a.rs: replace || with && in one"], 1);
        assert_eq!(listed[&without_place("b.rs:47:20: delete ! in two")], 2);
        assert_eq!(escaped("a.rs:1:2: x || y -> <Z>"), r"a\.rs:1:2: x \|\| y \-> <Z>");
    }
}
