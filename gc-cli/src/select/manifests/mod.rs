//! Finds and reads the manifests of `-f` and `-k`, as kubectl does.

mod appended;
mod budget;
mod dialect;
mod document;
mod parse;

use std::ffi::{OsStr, OsString};
use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use gc_api::ObjectExt;
use gc_client::file_error;
use gc_restore::file;
use serde_json::Value;

use self::budget::Budget;
use self::document::Fields;
use crate::args::SelectorFlags;
use crate::input::{self, ReadError, decode};
use crate::output::failure::Failure;
use crate::output::report::Report;

/// The files of a directory that are manifests.
const EXTENSIONS: [&str; 3] = ["json", "yaml", "yml"];

/// An object in a file. It has an `apiVersion` and a `kind`, and its name and namespace, if present, are strings.
pub(crate) struct Manifest {
    /// The path of the file, `-` for the standard input, or the directory of `-k`.
    pub(crate) source: String,
    pub(crate) object: Value,
    /// Whether the plugin has written the file.
    pub(crate) is_saved: bool,
    /// When `delete` has saved it, together with its contents. `None` if the file is from another command.
    pub(crate) intact_at_s: Option<i64>,
}

impl Manifest {
    pub(crate) fn api_version(&self) -> &str {
        self.object["apiVersion"].as_str().unwrap_or_default()
    }

    pub(crate) fn kind(&self) -> &str {
        self.object["kind"].as_str().unwrap_or_default()
    }

    /// Empty if the manifest has no name, for example because it has a `generateName`.
    pub(crate) fn name(&self) -> &str {
        self.object.name()
    }

    /// Empty if the manifest has no namespace.
    pub(crate) fn namespace(&self) -> &str {
        self.object.namespace()
    }

    /// An error about this manifest.
    pub(crate) fn error(&self, cause: &str) -> Failure {
        error(&self.source, cause)
    }
}

/// Why the bytes of a manifest cannot be read.
#[derive(Debug, thiserror::Error)]
enum InputError {
    #[error("{}", file_error(.0, .1, "check the path"))]
    File(PathBuf, io::Error),
    #[error("{}; check that this is the right file, or split it into several files", ReadError::TooLarge)]
    TooLarge,
    #[error("-k needs kubectl in the PATH, but it cannot be run: {0}")]
    CannotRunKubectl(io::Error),
    /// With the message of `kubectl kustomize`.
    #[error("kubectl kustomize has failed: {0}")]
    Kustomize(String),
}

impl InputError {
    fn of_file(path: &Path, cause: ReadError) -> InputError {
        match cause {
            ReadError::Io(cause) => InputError::File(path.to_owned(), cause),
            ReadError::TooLarge => InputError::TooLarge,
        }
    }
}

/// Reads all objects of `-f` or `-k`, in the order in which kubectl reads them. Lists are replaced with their items.
/// The objects have only the fields of [`Fields::Identity`].
pub(crate) fn read(flags: &SelectorFlags, out: &mut Report<'_>) -> Result<Vec<Manifest>, Failure> {
    let arguments: Vec<&OsStr> = flags.filename.iter().flat_map(|it| split_at_commas(it)).collect();
    if let Some(directory) = flags.kustomize.as_ref().filter(|it| !it.is_empty()) {
        if !arguments.is_empty() || flags.recursive {
            return Err(Failure::new("-k cannot be combined with -f or -R"));
        }
        let source = directory.display().to_string();
        return manifests_in(&source, kustomize(directory), Fields::Identity, &mut Budget::new());
    }
    let mut files = find_files(&arguments, flags.recursive)?;
    // A saved file also has bystanders, such as the other claims of a namespace.
    let is_skipped = |file: &mut PathBuf| !arguments.contains(&file.as_os_str()) && is_saved_file(file);
    let skipped: Vec<String> =
        files.extract_if(.., is_skipped).map(|file| file.display().to_string()).collect();
    if !skipped.is_empty() {
        out.warn(format!(
            "skipped what {} has saved: {}; move such files away from your manifests, because kubectl reads them",
            out.style.program(),
            out.style.list(&skipped)
        ));
    }
    read_files(&files, Fields::Identity)
}

/// Like [`read`], with all fields, for the files of `kubectl gc restore`.
pub(crate) fn read_saved(files: &[OsString], is_recursive: bool) -> Result<Vec<Manifest>, Failure> {
    let arguments: Vec<&OsStr> = files.iter().flat_map(|it| split_at_commas(it)).collect();
    read_files(&find_files(&arguments, is_recursive)?, Fields::All)
}

/// The objects in a text that comes from `source`. `prepare` changes each document before a list is taken apart.
pub(crate) fn read_text(source: &str, text: &str, prepare: fn(&mut Value)) -> Result<Vec<Manifest>, Failure> {
    let mut budget = Budget::new();
    budget.add_text(text);
    let objects = parse::objects(text, Fields::All, &mut budget, prepare)
        .map_err(|cause| error(source, &cause.to_string()))?;
    Ok(objects
        .into_iter()
        .map(|object| Manifest { source: source.to_owned(), object, is_saved: false, intact_at_s: None })
        .collect())
}

/// The files that the arguments of `-f` stand for. The standard input stays `-`.
fn find_files(arguments: &[&OsStr], is_recursive: bool) -> Result<Vec<PathBuf>, Failure> {
    if 1 < arguments.iter().filter(|it| **it == "-").count() {
        return Err(Failure::new("the standard input (-) can be read only once"));
    }
    let mut files = Vec::new();
    for argument in arguments {
        if *argument == "-" {
            files.push(argument.into());
        } else {
            files.extend(files_of(argument, is_recursive)?);
        }
    }
    if let Some(directory) = arguments.first().filter(|_| files.is_empty()) {
        let advice = if is_recursive { "" } else { "; to read its subdirectories, add -R" };
        return Err(error(
            &directory.display().to_string(),
            &format!("it has no .json, .yaml or .yml file{advice}"),
        ));
    }
    Ok(files)
}

fn read_files(files: &[PathBuf], fields: Fields) -> Result<Vec<Manifest>, Failure> {
    let mut budget = Budget::new();
    let mut manifests = Vec::new();
    for file in files {
        let bytes = if file.as_os_str() == "-" {
            input::read(io::stdin().lock(), 0, is_saved_text)
        } else {
            input::read_file(file, is_saved_text)
        };
        let bytes = bytes.map_err(|cause| InputError::of_file(file, cause));
        manifests.extend(manifests_in(&file.display().to_string(), bytes, fields, &mut budget)?);
    }
    Ok(manifests)
}

fn is_saved_text(start: &str) -> bool {
    file::version(start).is_some()
}

fn is_saved_file(path: &Path) -> bool {
    // A pipe can be read only once.
    path.is_file()
        && File::open(path).and_then(input::read_start).is_ok_and(|start| is_saved_text(&decode(&start)))
}

/// Whether the name of a file says that it is a manifest.
pub(crate) fn has_extension(path: &Path) -> bool {
    path.extension().is_some_and(|extension| EXTENSIONS.iter().any(|it| extension == *it))
}

fn error(source: &str, cause: &str) -> Failure {
    let source = if source == "-" { "standard input" } else { source };
    Failure::new(source).because(cause)
}

fn manifests_in(
    source: &str,
    bytes: Result<Vec<u8>, InputError>,
    fields: Fields,
    budget: &mut Budget,
) -> Result<Vec<Manifest>, Failure> {
    let bytes = bytes.map_err(|cause| error(source, &cause.to_string()))?;
    let text = decode(&bytes);
    let version = file::version(&text);
    let intact_at_s = file::time_before_deletion(&text);
    if let Some(version) = version.filter(|it| file::VERSION < *it) {
        return Err(error(source, &format!("it has the format {version}, which needs a newer kubectl gc")));
    }
    if version.is_some() {
        budget.add_saved_text(&text);
    } else {
        budget.add_text(&text);
    }
    let mut objects =
        parse::objects(&text, fields, budget, |_| ()).map_err(|cause| error(source, &cause.to_string()))?;
    drop(text);
    drop(bytes);
    objects.iter_mut().filter(|_| version.is_some()).for_each(file::fill_in_managed_fields);
    Ok(objects
        .into_iter()
        .map(|object| Manifest {
            source: source.to_owned(),
            object,
            is_saved: version.is_some(),
            intact_at_s,
        })
        .collect())
}

/// `-f a.yaml,b.yaml` names two files, unless a file has this name.
fn split_at_commas(argument: &OsStr) -> Vec<&OsStr> {
    match argument.to_str().filter(|_| !Path::new(argument).exists()) {
        Some(text) => text.split(',').filter(|it| !it.is_empty()).map(OsStr::new).collect(),
        None => vec![argument],
    }
}

/// The files that a file name, a directory or a pattern such as `*.yaml` stands for.
fn files_of(argument: &OsStr, is_recursive: bool) -> Result<Vec<PathBuf>, Failure> {
    let text = argument.display().to_string();
    if text.starts_with("http://") || text.starts_with("https://") {
        return Err(error(&text, "URLs are not downloaded; download the file, or pipe it into -f -"));
    }
    let mut paths = Vec::new();
    if !Path::new(argument).exists() {
        // In kubectl, `**` is no more than `*`, and `[^a]` is the negation.
        let pattern = text.replace("**", "*").replace("[^", "[!");
        paths.extend(glob::glob(&pattern).into_iter().flatten().flatten());
    }
    if paths.is_empty() {
        paths.push(argument.into());
    }
    let mut files = Vec::new();
    for path in paths {
        if path.is_dir() { add_directory(&path, is_recursive, &mut files)? } else { files.push(path) }
    }
    Ok(files)
}

/// Adds the manifests in a directory, sorted by name. Links to directories are not followed, so there is no loop.
fn add_directory(directory: &Path, is_recursive: bool, files: &mut Vec<PathBuf>) -> Result<(), Failure> {
    let failed =
        |cause| error(&directory.display().to_string(), &file_error(directory, &cause, "check the path"));
    let mut entries =
        fs::read_dir(directory).and_then(Iterator::collect::<io::Result<Vec<_>>>).map_err(failed)?;
    entries.sort_by_key(fs::DirEntry::file_name);
    for entry in entries {
        let path = entry.path();
        match entry.file_type().map_err(failed)?.is_dir() {
            true if is_recursive => add_directory(&path, true, files)?,
            false if has_extension(&path) => files.push(path),
            _ => {}
        }
    }
    Ok(())
}

/// Runs `kubectl kustomize`, so that the result is exactly what `kubectl -k` would use.
fn kustomize(directory: &OsStr) -> Result<Vec<u8>, InputError> {
    let output =
        Command::new("kubectl").args(["kustomize", "--"]).arg(directory).stdin(Stdio::null()).output();
    let output = output.map_err(InputError::CannotRunKubectl)?;
    if !output.status.success() {
        let message = String::from_utf8_lossy(&output.stderr);
        // Warnings about deprecated fields begin with `#`.
        let lines: Vec<&str> = message.lines().map(str::trim).filter(|line| !line.starts_with('#')).collect();
        return Err(InputError::Kustomize(lines.join(" ").trim_start_matches("error: ").to_owned()));
    }
    input::check_size(output.stdout.len() as u64).map_err(|_| InputError::TooLarge)?;
    Ok(output.stdout)
}
