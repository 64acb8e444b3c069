//! Finds the commit that is built. Only this crate does so, because Cargo then rebuilds it and its users after each
//! commit.

use std::env;
use std::path::{Path, PathBuf};
use std::process::Command;

/// Names the commit where the source has no repository, as in the Dockerfile.
const VARIABLE: &str = "GC_COMMIT";
/// `git archive` replaces this text with the commit; see `.gitattributes`.
const ARCHIVED: &str = "$Format:%H$";
/// Enough digits to be unique.
const DIGITS: usize = 12;

fn main() {
    println!("cargo::rerun-if-changed=build.rs");
    println!("cargo::rerun-if-env-changed={VARIABLE}");
    let given = env::var(VARIABLE).unwrap_or_default();
    if !given.is_empty() && !is_commit(&given) {
        println!("cargo::error={VARIABLE}={given:?} is no commit; use the output of `git rev-parse HEAD`");
    }
    let named = [given, ARCHIVED.to_owned()].into_iter().find(|text| is_commit(text));
    let mut commit = named.or_else(|| checked_out(Path::new(".."))).unwrap_or_default();
    commit.truncate(DIGITS);
    let suffix = if commit.is_empty() { String::new() } else { format!(" (commit {commit})") };
    println!("cargo::rustc-env=GC_BUILD_COMMIT={commit}");
    println!("cargo::rustc-env=GC_BUILD_SUFFIX={suffix}");
}

fn is_commit(text: &str) -> bool {
    7 <= text.len() && text.bytes().all(|byte| byte.is_ascii_hexdigit())
}

/// The commit of the repository whose root is `workspace`. Tells Cargo which files change with it.
pub(crate) fn checked_out(workspace: &Path) -> Option<String> {
    let commit = git(workspace, &["rev-parse", "--verify", "HEAD"]).filter(|text| is_commit(text))?;
    let path_of = |name: &str| git(workspace, &["rev-parse", "--git-path", name]).map(PathBuf::from);
    let branch = git(workspace, &["symbolic-ref", "HEAD"]).and_then(|name| path_of(&name));
    // A packed branch has no file until its next commit, so its directory is watched.
    let branch = branch.and_then(|file| Some(file.ancestors().find(|it| it.exists())?.to_owned()));
    let reftable =
        git(workspace, &["rev-parse", "--git-common-dir"]).map(|it| Path::new(&it).join("reftable"));
    // Cargo would run this script at each build if a path were missing.
    for path in [path_of("HEAD"), branch, reftable].into_iter().flatten().filter(|it| it.exists()) {
        println!("cargo::rerun-if-changed={}", path.display());
    }
    Some(commit)
}

/// Without `--git-dir`, Git would search the parent directories, and find a repository that only contains a copy.
fn git(workspace: &Path, arguments: &[&str]) -> Option<String> {
    let output =
        Command::new("git").arg("--git-dir").arg(workspace.join(".git")).args(arguments).output().ok()?;
    output.status.success().then(|| String::from_utf8_lossy(&output.stdout).trim().to_owned())
}
