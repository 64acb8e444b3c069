//! Chooses the directory of a saved file. It has Secrets, so it never goes where the user happens to work.

use std::path::PathBuf;
use std::{env, fs, io};

/// The directory to use without `--save`.
pub(super) fn default_directory() -> PathBuf {
    // Deleted objects expire, so a missing or read-only home must not end the command.
    own_directory().unwrap_or_else(|_| env::temp_dir())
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
