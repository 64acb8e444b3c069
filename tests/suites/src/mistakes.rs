//! `cargo xtask simulate --mistakes`: checks that the simulation finds each known *mistake*, a bug that is injected on
//! purpose.
//!
//! Most mistakes are edits to the source code. This command applies all edits to a copy of the workspace and builds it
//! once. It then tests each mistake in a separate process, where an environment variable enables only that mistake.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::atomic::{AtomicUsize, Ordering};

use gc_tests::simulation::{KNOWN, RULES, VARIABLE, edited};

use crate::support::cargo::{self, cargo};
use crate::support::dirs;
use crate::support::failure::{Doing, Failure, Result, ensure};
use crate::support::interrupt;
use crate::support::threads;

/// Tests all known mistakes in parallel, with one process per CPU. Returns whether all were detected.
pub fn run() -> Result<bool> {
    let names = Vec::from_iter(RULES.iter().map(|it| it.name).chain(KNOWN.iter().map(|it| it.name)));
    eprintln!("building the simulation with {} mistakes", names.len());
    let program = build()?;
    let (next, missed) = (AtomicUsize::new(0), AtomicUsize::new(0));
    threads::on_each_cpu(|| {
        while let Some(name) = names.get(next.fetch_add(1, Ordering::Relaxed))
            && !interrupt::is_set()
        {
            let status = Command::new(&program).arg(name).env(VARIABLE, name).status();
            if !status.is_ok_and(|status| status.success()) {
                missed.fetch_add(1, Ordering::Relaxed);
            }
        }
    });
    interrupt::check()?;
    Ok(missed.load(Ordering::Relaxed) == 0)
}

/// Builds `find-mistake` from a copy of the workspace with all mistakes injected. The copy shares the workspace's
/// target directory, so that dependencies are built only once.
fn build() -> Result<PathBuf> {
    let root = dirs::workspace();
    let read = |file: &str| fs::read_to_string(root.join(file)).map_err(|error| format!("{file}: {error}"));
    let files = edited(read).map_err(Failure::new)?;
    let edited = files.into_iter().map(|(file, text)| (root.join(file), text.into_bytes())).collect();
    let target = root.join("target");
    let copy = target.join("mistakes");
    copy_tree(&root, &copy, &edited)?;
    let mut command =
        cargo(&["build", "--quiet", "--locked", "--profile", "simulation", "--package", "gc-tests"]);
    command.args(["--example", "find-mistake", "--target-dir"]).arg(&target).current_dir(&copy);
    // With a wrapper, cargo gives the workspace's crates other file names. Otherwise, the copy would replace the build of
    // the real sources, and cargo would miss later changes to them.
    command.env("RUSTC_WORKSPACE_WRAPPER", "env");
    ensure(cargo::run(command)?.success(), || format!("the copy in {} does not build", copy.display()))?;
    Ok(target.join("simulation/examples/find-mistake"))
}

/// Mirrors the directory `from` to `to`. Files that have an entry in `edited` get the contents of that entry.
/// Up-to-date files are not rewritten, so that cargo rebuilds only what has changed.
fn copy_tree(from: &Path, to: &Path, edited: &BTreeMap<PathBuf, Vec<u8>>) -> Result<()> {
    fs::create_dir_all(to).doing(|| format!("cannot create {}", to.display()))?;
    for old in entries(to)? {
        if !from.join(&old).exists() {
            let old = to.join(old);
            let removed = if old.is_dir() { fs::remove_dir_all(&old) } else { fs::remove_file(&old) };
            removed.doing(|| format!("cannot remove {}", old.display()))?;
        }
    }
    for name in entries(from)? {
        let (source, copy) = (from.join(&name), to.join(&name));
        if source.is_dir() {
            copy_tree(&source, &copy, edited)?;
            continue;
        }
        let text = match edited.get(&source) {
            Some(text) => text.clone(),
            None => fs::read(&source).doing(|| format!("cannot read {}", source.display()))?,
        };
        if fs::read(&copy).ok().as_ref() != Some(&text) {
            fs::write(&copy, text).doing(|| format!("cannot write {}", copy.display()))?;
        }
    }
    Ok(())
}

/// The entries of a directory, except hidden files and `target`.
fn entries(dir: &Path) -> Result<Vec<PathBuf>> {
    let cannot_read = || format!("cannot read {}", dir.display());
    let mut names = Vec::new();
    for entry in fs::read_dir(dir).doing(cannot_read)? {
        let name = entry.doing(cannot_read)?.file_name();
        if name != "target" && !name.as_encoded_bytes().starts_with(b".") {
            names.push(name.into());
        }
    }
    Ok(names)
}
