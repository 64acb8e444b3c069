//! What stands where in this crate.

use std::fs;
use std::path::{Path, PathBuf};

/// Each line of code below `src`, except those of the module `other`.
fn code(directory: &Path, other: &str) -> Vec<(PathBuf, String)> {
    let paths =
        fs::read_dir(directory).unwrap().map(|it| it.unwrap().path()).filter(|it| !it.ends_with(other));
    let lines = |path: PathBuf| match fs::read_to_string(&path) {
        Ok(text) => text
            .lines()
            .filter(|it| !it.trim().starts_with("//"))
            .map(|it| (path.clone(), it.to_owned()))
            .collect(),
        Err(_) => code(&path, other),
    };
    paths.flat_map(lines).collect()
}

fn find(other: &str, words: &[&str]) -> Vec<(PathBuf, String)> {
    let mut lines = code(&Path::new(env!("CARGO_MANIFEST_DIR")).join("src"), other);
    assert!(1_000 < lines.len());
    lines.retain(|(_, line)| words.iter().any(|it| line.to_lowercase().contains(it)));
    lines
}

#[test]
fn only_the_table_names_products() {
    let products = [
        "argocd",
        "argoproj",
        "crossplane",
        "fluxcd",
        "karpenter",
        "keda",
        "kopf",
        "olm.",
        "strimzi",
        "x-k8s",
    ];
    assert_eq!(find("vendors", &products), []);
}

#[test]
fn only_the_wording_writes_rows_and_commands() {
    assert_eq!(
        find("wording", &["label::", "command::", "wording::evidence", ".describe()", ".to_text(style"]),
        []
    );
}
