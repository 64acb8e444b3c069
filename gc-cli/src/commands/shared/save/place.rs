//! Chooses the directory of a saved file. Among manifests, `kubectl delete -f .` would delete the objects in the file,
//! and in a Git work tree, `git add -A` would stage its Secrets.

use std::collections::VecDeque;
use std::path::{Path, PathBuf};
use std::{env, fs, io};

use crate::select::manifests::is_users_manifest;

/// The search must not delay the saving, even in a large directory.
const DEEPER_ENTRIES_MAX: usize = 2_000;

/// The directory to use without `--save`. Empty for the current one.
pub(super) fn default_directory() -> PathBuf {
    if env::current_dir()
        .is_ok_and(|current| !is_home(&current) && !is_in_work_tree(&current) && !has_manifests(&current))
    {
        return PathBuf::new();
    }
    // Deleted objects expire, so a missing or read-only home must not end the command.
    own_directory().unwrap_or_else(|_| env::temp_dir())
}

/// macOS asks for consent before a program reads Desktop, Documents or Downloads, and the history expires meanwhile.
fn is_home(directory: &Path) -> bool {
    let home = env::home_dir().and_then(|home| home.canonicalize().ok());
    home.is_some_and(|home| directory.canonicalize().is_ok_and(|directory| home == directory))
}

fn is_in_work_tree(directory: &Path) -> bool {
    directory.ancestors().any(|ancestor| ancestor.join(".git").exists())
}

/// Subdirectories count too, because of `kubectl -R`.
fn has_manifests(directory: &Path) -> bool {
    let mut open: VecDeque<PathBuf> = visible_entries(directory).collect();
    for _ in 0..open.len() + DEEPER_ENTRIES_MAX {
        let Some(path) = open.pop_front() else { break };
        if is_users_manifest(&path) {
            return true;
        }
        open.extend(visible_entries(&path).take(DEEPER_ENTRIES_MAX.saturating_sub(open.len())));
    }
    false
}

fn visible_entries(directory: &Path) -> impl Iterator<Item = PathBuf> + use<> {
    let entries = fs::read_dir(directory).into_iter().flatten().flatten();
    entries.filter(|entry| !entry.file_name().to_string_lossy().starts_with('.')).map(|entry| entry.path())
}

fn own_directory() -> io::Result<PathBuf> {
    let home = env::home_dir().filter(|home| home.is_absolute()).ok_or(io::ErrorKind::NotFound)?;
    let directory = home.join(".kube").join("gc");
    let mut builder = fs::DirBuilder::new();
    #[cfg(unix)]
    std::os::unix::fs::DirBuilderExt::mode(&mut builder, 0o700);
    builder.recursive(true).create(&directory)?;
    // Some people keep their home directory in Git.
    let ignore_file = directory.join(".gitignore");
    if !ignore_file.exists() {
        fs::write(ignore_file, "*\n")?;
    }
    Ok(directory)
}
