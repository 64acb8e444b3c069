//! Writes a new private file, which has its name only when it is complete.

use std::fs::{self, File, OpenOptions};
use std::io::{self, ErrorKind, Write};
use std::path::{Path, PathBuf};

/// Writes `parts` to `path`. If that exists, the name gets a number, as in `saved-2.yaml`. Returns the path.
pub(super) fn write_new<'a>(path: &Path, parts: impl Iterator<Item = &'a str>) -> io::Result<PathBuf> {
    let partial = write_partial(path, parts)?;
    let linked = first_free(path, |path| link(&partial, path));
    let _ = fs::remove_file(&partial);
    let (path, ()) = linked?;
    sync_directory(&path);
    Ok(path)
}

/// Replaces the contents of `path` in one step. If that fails, the file stays as it was.
pub(super) fn replace<'a>(path: &Path, parts: impl Iterator<Item = &'a str>) -> io::Result<()> {
    let partial = write_partial(path, parts)?;
    fs::rename(&partial, path).inspect_err(|_| _ = fs::remove_file(&partial))?;
    sync_directory(path);
    Ok(())
}

/// Neither `-f DIRECTORY` nor `-f *.yaml` finds what a killed process leaves behind under the returned name.
fn write_partial<'a>(path: &Path, parts: impl Iterator<Item = &'a str>) -> io::Result<PathBuf> {
    let (partial, file) = first_free(&path.with_added_extension("partial"), create_private)?;
    fill(file, parts).inspect_err(|_| _ = fs::remove_file(&partial))?;
    Ok(partial)
}

/// Windows and some file systems cannot sync a directory.
fn sync_directory(file: &Path) {
    let directory = file.parent().filter(|it| !it.as_os_str().is_empty()).unwrap_or(Path::new("."));
    let _ = File::open(directory).and_then(|it| it.sync_all());
}

/// Creates a file that only the user can read. Fails if it exists.
pub(crate) fn create_private(path: &Path) -> io::Result<File> {
    let mut options = OpenOptions::new();
    #[cfg(unix)]
    std::os::unix::fs::OpenOptionsExt::mode(&mut options, 0o600);
    options.write(true).create_new(true).open(path)
}

fn fill<'a>(mut file: File, mut parts: impl Iterator<Item = &'a str>) -> io::Result<()> {
    parts.try_for_each(|part| file.write_all(part.as_bytes()))?;
    file.sync_all()
}

/// Gives the file `from` the name `to`. Unlike a rename, this fails if `to` exists.
///
/// tempfile's `persist_noclobber` fails on file systems that have neither links nor an exclusive rename, such as some
/// FUSE mounts. A user could then neither save nor delete.
fn link(from: &Path, to: &Path) -> io::Result<()> {
    match fs::hard_link(from, to) {
        // The file system has no links. Reserve the name, and replace the empty file.
        Err(error) if error.kind() != ErrorKind::AlreadyExists => {
            create_private(to).map(drop).and_then(|()| fs::rename(from, to))
        }
        linked => linked,
    }
}

/// Calls `create` for `path`, and then for names with a number, until the name is not taken.
fn first_free<T>(path: &Path, create: impl Fn(&Path) -> io::Result<T>) -> io::Result<(PathBuf, T)> {
    let (mut candidate, mut number) = (path.to_owned(), 1_u64);
    loop {
        match create(&candidate) {
            Err(error) if error.kind() == ErrorKind::AlreadyExists => number += 1,
            created => return created.map(|it| (candidate, it)),
        }
        let mut name = path.file_stem().unwrap_or_default().to_owned();
        name.push(format!("-{number}"));
        if let Some(extension) = path.extension() {
            name.push(".");
            name.push(extension);
        }
        candidate = path.with_file_name(name);
    }
}
