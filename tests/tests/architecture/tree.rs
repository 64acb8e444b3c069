//! Finds the crates and the files of this repository.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

pub fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).parent().unwrap().to_owned()
}

pub fn read(path: impl AsRef<Path>) -> String {
    let path = root().join(path);
    fs::read_to_string(&path).unwrap_or_else(|e| panic!("{}: {e}", path.display()))
}

/// The files and folders in `folder`, except hidden ones and build output. All paths are relative to the root.
pub fn entries(folder: &str) -> Vec<String> {
    let Ok(entries) = fs::read_dir(root().join(folder)) else { return Vec::new() };
    let names = entries.map(|entry| entry.unwrap().file_name().into_string().unwrap());
    let visible = names.filter(|name| !name.starts_with('.') && name != "target");
    let mut paths: Vec<String> =
        visible.map(|name| Path::new(folder).join(name).display().to_string()).collect();
    paths.sort();
    paths
}

/// The files in `folder` and its subfolders.
fn files(folder: &str) -> Vec<String> {
    let below = |path: String| if root().join(&path).is_dir() { files(&path) } else { vec![path] };
    entries(folder).into_iter().flat_map(below).collect()
}

/// The path and the contents of every Rust file in `folder` and its subfolders.
pub fn rust_files(folder: &str) -> Vec<(String, String)> {
    let mut paths = files(folder);
    paths.retain(|path| path.ends_with(".rs"));
    paths.sort();
    paths.into_iter().map(|path| (path.clone(), read(path))).collect()
}

/// The path and the contents of every Rust file in the repository.
pub fn all_rust_files() -> Vec<(String, String)> {
    rust_files("")
}

/// The dependencies in a section of a Cargo.toml file.
pub fn dependencies(manifest: &str, section: &str) -> BTreeSet<String> {
    manifest
        .split_once(&format!("\n[{section}]\n"))
        .map_or("", |(_, rest)| rest)
        .lines()
        .take_while(|line| !line.starts_with('['))
        .filter_map(|line| line.split(['.', '=', ' ']).next())
        .filter(|name| !name.is_empty() && !name.starts_with('#'))
        .map(Into::into)
        .collect()
}

/// A package of the workspace.
pub struct Crate {
    /// The name by which other crates depend on it.
    pub name: String,
    pub folder: String,
    pub manifest: String,
}

impl Crate {
    fn read(folder: &str) -> Crate {
        let manifest = read(format!("{folder}/Cargo.toml"));
        let package = manifest.split_once("\nname = \"").expect(folder).1.split('"').next().unwrap();
        let name = if package == "gc-decisions" { "gc-core" } else { package };
        Crate { name: name.to_owned(), folder: folder.to_owned(), manifest }
    }

    pub fn top_folder(&self) -> &str {
        self.folder.split('/').next().unwrap()
    }

    /// Whether users run or import the crate. The others test and build it.
    pub fn is_product(&self) -> bool {
        !["tests", "xtask"].contains(&self.top_folder())
    }

    /// Whether the crate only decides, and does no I/O.
    pub fn is_pure(&self) -> bool {
        match self.top_folder() {
            "gc-api" | "gc-core" | "gc-graph" => true,
            "gc-cli" => self.folder.starts_with("gc-cli/decide/"),
            "extras" => !self.name.ends_with("-run") && self.name != "gc-trash-store",
            _ => false,
        }
    }

    /// The crates of this repository that it depends on, except for its tests.
    pub fn own_dependencies(&self) -> BTreeSet<String> {
        let all = dependencies(&self.manifest, "dependencies");
        all.into_iter().filter(|name| name.starts_with("gc-")).collect()
    }

    /// The first file of its library and of its program, where they exist.
    pub fn root_files(&self) -> Vec<PathBuf> {
        let files = ["src/lib.rs", "src/main.rs"].map(|file| root().join(&self.folder).join(file));
        files.into_iter().filter(|file| file.exists()).collect()
    }
}

/// Every package in the repository.
pub fn crates() -> Vec<Crate> {
    let all = files("");
    let crates: Vec<Crate> =
        all.iter().filter_map(|path| path.strip_suffix("/Cargo.toml")).map(Crate::read).collect();
    assert!(20 < crates.len(), "the crates are not where this test looks for them");
    crates
}

/// The innermost crate whose folder contains `file`.
pub fn crate_of(file: &str) -> Crate {
    let around = crates().into_iter().filter(|package| Path::new(file).starts_with(&package.folder));
    around.max_by_key(|package| package.folder.len()).expect(file)
}
